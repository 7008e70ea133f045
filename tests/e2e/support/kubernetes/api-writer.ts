/**
 * A program that writes to API servers until it is stopped: `node api-writer.ts NAMESPACE ADDRESS…`.
 *
 * One writer for each address creates a ConfigMap, updates it, reads it, and deletes every second one. It never retries
 * a call, and prints one line of JSON for each. It runs on a host, because the test cannot reach their network.
 */
import { readFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import { parse } from "yaml";

const [namespace, ...addresses] = process.argv.slice(2);
const { clusters, users } = parse(readFileSync("/etc/kubernetes/super-admin.conf", "utf8"));
const agent = new Agent({
  keepAlive: true,
  ca: Buffer.from(clusters[0].cluster["certificate-authority-data"], "base64"),
  cert: Buffer.from(users[0].user["client-certificate-data"], "base64"),
  key: Buffer.from(users[0].user["client-key-data"], "base64"),
});
const stopping = new AbortController();
process.once("SIGTERM", () => stopping.abort());

async function call(address: string, method: string, name: string, body?: object): Promise<void> {
  const startedMs = performance.now();
  const path = `/api/v1/namespaces/${namespace}/configmaps${method === "POST" ? "" : `/${name}`}`;
  const headers = { "content-type": "application/json" };
  const error = await new Promise<string | undefined>((resolve) => {
    request({ host: address, port: 6443, method, path, headers, agent, signal: AbortSignal.timeout(70_000) })
      .on("response", (response) => {
        const { statusCode = 0 } = response;
        text(response).then(
          (answer) => resolve(statusCode < 300 ? undefined : `${statusCode} ${answer.trim()}`),
          (cause: unknown) => resolve(String(cause)),
        );
      })
      .on("error", (cause) => resolve(String(cause)))
      .end(body && JSON.stringify(body));
  });
  console.log(JSON.stringify({ address, method, name, error, durationMs: Math.round(performance.now() - startedMs) }));
  await pause(100);
}

async function write(address: string): Promise<void> {
  for (let i = 0; !stopping.signal.aborted; i++) {
    const name = `load-${process.pid}-${address}-${i}`;
    await call(address, "POST", name, { metadata: { name }, data: { state: "created" } });
    await call(address, "PUT", name, { metadata: { name }, data: { state: "updated" } });
    await call(address, "GET", name);
    if (i % 2 === 1) await call(address, "DELETE", name);
  }
}

await Promise.all(addresses.map(write));
agent.destroy();
