/** Who may talk to the console. */
import { request } from "node:http";
import { expect, test } from "vitest";
import { ownBinary, runProgram } from "../support/index.ts";
import { startCluster, startConsole } from "./support.ts";

const change = { kind: "save", key: btoa("a"), value: btoa("b"), modRevision: 0 };

function send(url: string, path: string, headers = {}, body = JSON.stringify({ change })) {
  const target = new URL(url);
  target.pathname = path;
  const method = path.startsWith("/api/") ? "POST" : "GET";
  return new Promise<number | undefined>((resolve, reject) => {
    request(target, { method, headers, agent: false }, (response) => resolve(response.resume().statusCode))
      .on("error", reject)
      .end(method === "POST" ? body : undefined);
  });
}

test("only its own page with the token reaches the console, and changes need the flag", {
  timeout: 60_000,
}, async () => {
  const { cluster, etcd } = await startCluster({ program: "quorate", members: 1 });
  const [{ url }, readOnly] = await Promise.all([startConsole(cluster, "--allow-changes"), startConsole(cluster)]);
  for (const path of ["/", "/backup", "/api/state", "/api/change"]) {
    expect(await send(`${url}x`, path)).toBe(401);
    expect(await send(new URL(url).origin, path)).toBe(401);
    expect(await send(url, path, { host: "localhost.example.com" })).toBe(403);
    expect(await send(url, path, { origin: "http://127.0.0.1:1" })).toBe(403);
    expect(await send(url, path, { origin: "null" })).toBe(403);
  }
  expect(await send(readOnly.url, "/api/state")).toBe(200);
  expect(await send(readOnly.url, "/api/change")).toBe(403);
  expect(await send(url, "/api/change", {}, "{")).toBe(400);
  expect(await etcd.keyspace("").count()).toBe(0);
  expect(await send(url, "/api/change", { origin: new URL(url).origin })).toBe(200);
  expect((await etcd.keyspace("").get("a"))?.value).toBe("b");

  const taken = await runProgram(ownBinary("quorate"), [
    "console",
    `--port=${new URL(url).port}`,
    `--endpoints=${cluster.endpoints[0]}`,
  ]);
  expect(taken).toMatchObject({ code: 1, stderr: expect.stringContaining("already in use") });
});
