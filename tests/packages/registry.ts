/** A registry for npm on the loopback device. It keeps one version of each package. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Scope } from "../support/index.ts";
import { run } from "./install.ts";

/** Returns the flags that make npm use only this registry. */
export async function startRegistry(scope: Scope): Promise<string[]> {
  const files = new Map<string, string | Buffer>();
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const path = decodeURIComponent(request.url ?? "");
    if (request.method === "PUT") {
      const { _attachments: archives, ...manifest } = JSON.parse(await text(request));
      files.set(path, JSON.stringify(manifest));
      for (const [name, { data }] of Object.entries<{ data: string }>(archives))
        files.set(`${path}/-/${name}`, Buffer.from(data, "base64"));
    }
    response.writeHead(files.has(path) ? 200 : 404).end(files.get(path) ?? "{}");
  };
  // oxlint-disable-next-line typescript/no-floating-promises -- a rejection fails the test run
  const server = createServer((request, response) => void answer(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  scope.defer(() => server[Symbol.asyncDispose]());
  const address = `//127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const settings = join(scope.dir(), "npmrc");
  writeFileSync(settings, `${address}:_authToken=test\n`);
  return [
    `--registry=http:${address}`,
    `--userconfig=${settings}`,
    `--cache=${scope.dir()}`,
    "--noproxy=127.0.0.1",
    "--no-audit",
  ];
}

/** Publishes a packed file under another name, and changes nothing else in it. */
export async function publishAs(
  scope: Scope,
  registry: readonly string[],
  archive: string,
  name: string,
): Promise<void> {
  const folder = scope.dir("renamed");
  await run(folder, "tar", "-xzf", archive);
  await run(join(folder, "package"), "npm", "pkg", "set", `name=${name}`);
  await run(folder, "tar", "-czf", "renamed.tgz", "package");
  await run(folder, "npm", "publish", ...registry, "--access", "public", "./renamed.tgz");
}
