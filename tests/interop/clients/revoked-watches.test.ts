/** etcd's Go client has two watches on one stream, and loses the permission for one. `etcdctl watch -i` is that client. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, expect, test } from "vitest";
import { addUsers, app, cheapHashes, clientAs, root } from "../../e2e/support/users.ts";
import { scopeOfTest } from "../../library/support.ts";
import { cleanEnvironment, pause, realBinary, ServerCluster, startFront } from "../../support/index.ts";

const tools = ["etcdctl-3.4", "etcdctl-3.5", "etcdctl-3.6", "etcdctl-3.7"];
const news = { key: Buffer.from("news/"), rangeEnd: Buffer.from("news0") };
const polling = { timeout: 15_000 };

function interactive(tool, endpoint) {
  const args = [`--endpoints=${endpoint}`, "--dial-timeout=30s", `--user=${app.name}:${app.password}`, "watch", "-i"];
  const child = spawn(realBinary(tool), args, { env: cleanEnvironment() });
  const client = { tool, output: "", type: (lines) => child.stdin.write(lines) };
  // The process has ended. Its output says why.
  child.stdin.on("error", () => undefined);
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (client.output += text));
  const closed = once(child, "close");
  scopeOfTest().defer(async () => {
    child.kill("SIGKILL");
    await closed;
  });
  return client;
}

/** Each version of the client watches `app/k` and `news/k`, and has had one event of each. */
async function watching(via) {
  const scope = scopeOfTest();
  const { endpoints } = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: [cheapHashes] });
  await addUsers(clientAs(scope, endpoints));
  const admin = clientAs(scope, endpoints, root);
  await admin.auth.roleGrantPermission(app.name, { permType: 0, ...news });
  const endpoint =
    via === "proxy" ? (await startFront(scope, { program: "grpc-proxy", endpoints })).address : endpoints[0];
  const clients = tools.map((tool) => interactive(tool, endpoint));
  const put = (key, value) => admin.put({ key: Buffer.from(key), value: Buffer.from(value) });
  /** Waits until the output of each client has the text. */
  const untilAllHave = (text) =>
    expect.poll(() => clients.filter(({ output }) => !output.includes(text)), polling).toEqual([]);
  for (const key of ["app/k", "news/k"]) {
    const { header } = await put(key, `first of ${key}`);
    for (const client of clients) client.type(`watch --rev=${header.revision} ${key}\n`);
    await untilAllHave(`first of ${key}`);
  }
  /** Takes the permission for `news/` away, and expects the other watch to get its next event exactly once. */
  const revoke = async (error) => {
    await admin.auth.roleRevokePermission(app.name, news);
    await put("news/k", "secret");
    await put("app/k", "second");
    await untilAllHave(error);
    await put("app/k", "third");
    await untilAllHave("third");
    for (const { tool, output } of clients)
      expect(output.match(/first of app|second|third|secret|panic/g), tool).toEqual([
        "first of app",
        "second",
        "third",
      ]);
  };
  return { admin, clients, put, revoke };
}

describe.skipIf(tools.some((tool) => realBinary(tool) === undefined)).each(["member", "proxy"])("at a %s", (via) => {
  test("a revoked watch of Go's client reports the denial, and the other one resumes", async () => {
    const { clients, revoke } = await watching(via);
    await revoke("permission denied");
    for (const { output } of clients) expect(output).not.toContain("progress notify");
  });

  test("Go's client survives a revocation while it keeps requesting progress", async () => {
    const { clients, revoke } = await watching(via);
    const timer = setInterval(() => {
      for (const client of clients) client.type("progress\n".repeat(5));
    }, 5);
    scopeOfTest().defer(() => clearInterval(timer));
    await pause(300);
    await revoke("permission denied");
  });

  test("a quiet watch of Go's client outlasts a compaction and the revocation of another one", async () => {
    const { admin, clients, put, revoke } = await watching(via);
    await put("other", "v");
    await admin.compact({ revision: (await put("other", "v")).header.revision });
    await revoke("required revision has been compacted");
    // This is what a program does after a compaction.
    for (const client of clients) client.type("watch news/k\n");
    await expect.poll(() => clients.filter(({ output }) => !output.includes("permission denied")), polling).toEqual([]);
    for (const { output } of clients) expect(output).not.toContain("progress notify");
  });
});
