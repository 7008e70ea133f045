/** A page of another origin calls a cluster from a Chromium that shows the certificate of root. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { encodePutRequest } from "@quorate/api";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { KeyCluster, secured } from "../e2e/support/key-cluster.ts";
import { freePort, ownBinary, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { hasBrowser, sharedBrowser } from "./support.ts";

const scope = new Scope();
afterAll(() => scope.close());

let cluster: KeyCluster;
let page: Page;
const urls = { "cluster key": "", "own certificates": "", "grpc-proxy": "", gateway: "" };

const fileOf = (name: string): string => join(cluster.folder, name);
const asRoot = (url: string, line: string) =>
  cluster.run(`ETCDCTL_ENDPOINTS=${url} quoratectl --credentials=root ${line}`);
const serverTls = (): string[] => [
  `--cert-file=${fileOf("server/cert.pem")}`,
  `--key-file=${fileOf("server/key.pem")}`,
  `--trusted-ca-file=${fileOf("server/ca.pem")}`,
];

async function startWithOwnCertificates(): Promise<string> {
  const [member] = (await ServerCluster.create(scope, { program: "quorate", members: 1 })).members;
  const own = member.flags.map((flag) => (flag.includes("client-urls") ? secured(flag) : flag));
  member.flags = [...own, ...serverTls(), "--client-cert-auth", "--enable-v2", "--cors=*"];
  member.start();
  return secured(member.clientUrl);
}

async function startProxy(name: string, ...flags: string[]): Promise<string> {
  const address = `127.0.0.1:${await freePort()}`;
  const args = [name, "start", `--listen-addr=${address}`, `--endpoints=${urls["cluster key"]}`, ...flags];
  scope.spawn({ name, command: ownBinary("quorate"), args });
  await waitFor(name, () => asRoot(`https://${address}`, "--user=root:secret put ready yes"), { timeoutMs: 60_000 });
  return `https://${address}`;
}

async function openForeignPage(): Promise<Page> {
  const site = createServer((_, response) => response.end("foreign")).listen(0, "127.0.0.1");
  scope.defer(() => void site.close());
  await once(site, "listening");
  const files = { certPath: fileOf("root/cert.pem"), keyPath: fileOf("root/key.pem") };
  const clientCertificates = Object.values(urls).map((origin) => ({ origin, ...files }));
  const opened = await (await sharedBrowser()).newPage({ ignoreHTTPSErrors: true, clientCertificates });
  await opened.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}`);
  return opened;
}

/** The page cannot read the response of gRPC, so only the key shows the result. */
function putOverGrpc(url: string, key: string, headers = {}): Promise<unknown> {
  const message = encodePutRequest({ key: Buffer.from(key) });
  return page.evaluate(
    (call) =>
      fetch(`${call.url}/etcdserverpb.KV/Put`, {
        method: "POST",
        headers: { "content-type": "application/grpc", ...call.headers },
        body: Uint8Array.from(call.body),
      }).catch(String),
    { url, headers, body: [0, 0, 0, 0, message.length, ...message] },
  );
}

const send = (url: string, method: string, body: object): Promise<{ status: number; text: string }> =>
  page.evaluate(
    async (call) => {
      const response = await fetch(call.url, call);
      return { status: response.status, text: await response.text() };
    },
    { url, method, body: JSON.stringify(body) },
  );

describe.skipIf(!hasBrowser)("a foreign web page", { timeout: 120_000 }, () => {
  beforeAll(async () => {
    cluster = await KeyCluster.found(scope, ["quorate"], ["--enable-v2", "--cors=*"]);
    await cluster.run(`
      quorateutl cluster-key issue cluster.pem --user root --out root
      quorateutl cluster-key issue cluster.pem --member server --hosts 127.0.0.1 --out server`);
    urls["cluster key"] = secured(cluster.servers.endpoints[0]);
    urls["own certificates"] = await startWithOwnCertificates();
    for (const url of [urls["cluster key"], urls["own certificates"]])
      for (const line of ["user add root:secret", "auth enable", "put byCertificate yes"]) await asRoot(url, line);
    urls["grpc-proxy"] = await startProxy("grpc-proxy", `--credentials=${fileOf("root")}`, ...serverTls());
    urls.gateway = await startProxy("gateway");
    page = await openForeignPage();
  }, 240_000);

  test.each(Object.keys(urls))("a page cannot write over gRPC as the certificate's user, with %s", async (way) => {
    await putOverGrpc(urls[way], way);
    expect(await asRoot(urls[way], `--user=root:secret get '${way}'`)).toBe("");
  });

  test("a page neither changes nor watches the keys of a member with default settings", async () => {
    const [url] = (await ServerCluster.start(scope, { program: "quorate", members: 1 })).endpoints;
    const body = JSON.stringify({ key: btoa("k") });
    const watch = await page.evaluate(
      async (call) => {
        await fetch(`${call.url}/v3/kv/put`, { method: "POST", mode: "no-cors", body: call.body });
        const socket = new WebSocket(`${call.url}/v3/watch`);
        return await new Promise((resolve) => {
          for (const event of ["open", "close"]) socket.addEventListener(event, () => resolve(event));
        });
      },
      { url, body },
    );
    const read = await (await fetch(`${url}/v3/kv/range`, { method: "POST", body })).json();
    expect([watch, read]).toEqual(["close", { header: expect.objectContaining({ revision: "1" }) }]);
  });

  test("a page that has logged in writes over gRPC", async () => {
    const url = urls["cluster key"];
    const { text } = await send(`${url}/v3/auth/authenticate`, "POST", { name: "root", password: "secret" });
    await putOverGrpc(url, "byToken", { authorization: JSON.parse(text).token });
    expect(await asRoot(url, "get byToken")).toContain("byToken");
  });

  test.each([
    ["cluster key", "user name is empty"],
    ["own certificates", "CommonName of client"],
  ])("a page gets no user from the JSON gateway or API version 2, with %s", async (way, refusal) => {
    expect((await send(`${urls[way]}/v3/kv/put`, "POST", { key: btoa("json") })).text).toContain(refusal);
    expect((await send(`${urls[way]}/v2/members/1234`, "DELETE", {})).status).toBe(401);
  });

  test("a page gets no user over a WebSocket", async () => {
    const answer = await page.evaluate(
      (url) =>
        new Promise((resolve) => {
          const socket = new WebSocket(`${url}/v3/watch`);
          socket.addEventListener("open", () => socket.send(JSON.stringify({ create_request: { key: btoa("k") } })));
          socket.addEventListener("message", ({ data }) => resolve(data));
          socket.addEventListener("close", () => resolve("closed"));
        }),
      urls["cluster key"],
    );
    expect(answer).toContain("user name is empty");
  });
});
