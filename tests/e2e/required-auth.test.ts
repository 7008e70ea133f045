/** Bitnami's variables for authentication, which a member must not ignore. */
import { rmSync } from "node:fs";
import { afterEach, expect, test } from "vitest";
import { ctlOk, ownBinary, runProgram, Scope, ServerCluster } from "../support/index.ts";
import { addUsers, app, cheapHashes, clientAs, root } from "./support/users.ts";

const scope = new Scope();
afterEach(() => scope.close());

const own = { key: Buffer.from("app/k") };

test("a member with ETCD_ROOT_PASSWORD starts only after authentication was turned on", async () => {
  const { members } = await ServerCluster.create(scope, { program: "quorate", members: 1, flags: [cheapHashes] });
  const [m1] = members;
  const startWith = (password: string) => {
    m1.env["ETCD_ROOT_PASSWORD"] = password;
    return m1.start();
  };
  for (const prepare of [(client) => client.put(own), addUsers]) {
    const refused = startWith("unused");
    expect((await refused.waitForExit()).code).toBe(1);
    expect(refused.output).toContain("ETCD_ROOT_PASSWORD asks for authentication");
    await startWith("").waitForOutput(/ready to serve client requests/);
    await prepare(clientAs(scope, [m1.clientUrl]));
    await m1.stop();
  }
  await startWith("unused").waitForOutput(/ready to serve client requests/);
  expect((await clientAs(scope, [m1.clientUrl], app).range(own)).count).toBe(1);
});

test("ETCD_ROOT_PASSWORD counts a change of authentication that a crash has left in the log only", async () => {
  const flags = [cheapHashes, "--backend-batch-interval=10m"];
  const [m1] = (await ServerCluster.start(scope, { program: "quorate", members: 1, flags })).members;
  await addUsers(clientAs(scope, [m1.clientUrl]));
  await m1.kill();
  m1.env["ETCD_ROOT_PASSWORD"] = "unused";
  await m1.start().waitForOutput(/ready to serve client requests/);
  await m1.stop();
  await m1.start().waitForOutput(/ready to serve client requests/);
  await ctlOk(["--user", `${root.name}:${root.password}`, "auth", "disable"], { endpoints: [m1.clientUrl] });
  await m1.kill();
  const refused = m1.start();
  expect((await refused.waitForExit()).code).toBe(1);
  expect(refused.output).toContain("ETCD_ROOT_PASSWORD asks for authentication");
  expect(refused.output).not.toContain("ready to serve client requests");
});

test.each(["nothing else", "a restart of its process", "the deletion of its files"])(
  "a removed member with ETCD_ROOT_PASSWORD joins when it is added again, after %s",
  { timeout: 120_000 },
  async (meanwhile) => {
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: 2 });
    const [m1, m2] = cluster.members;
    const line = ["--insecure", `--peers=${m1.peerUrl},${m2.peerUrl}`];
    for (const one of cluster.members) {
      const urls = [`--listen-peer-urls=${one.peerUrl}`, `--listen-client-urls=${one.clientUrl}`];
      one.flags = ["start", ...line, cheapHashes, `--name=${one.name}`, `--data-dir=${one.dataDir}`, ...urls];
      one.start();
    }
    expect(await runProgram(ownBinary("quorate"), ["init", ...line], { timeoutMs: 60_000 })).toMatchObject({ code: 0 });
    await addUsers(clientAs(scope, [m1.clientUrl]));
    await clientAs(scope, [m2.clientUrl], app).range(own);
    await m2.stop();
    m2.env["ETCD_ROOT_PASSWORD"] = "unused";
    await m2.start().waitForOutput(/ready to serve client requests/);

    const apply = (...edits: string[]) =>
      ctlOk(["--user", `${root.name}:${root.password}`, "member", "apply", ...edits, "--yes"], {
        program: ownBinary("quoratectl"),
        endpoints: [m1.clientUrl],
      });
    await apply("--remove=m2", "--allow-lower-tolerance");
    await m2.process.waitForOutput(/stays out/, 60_000);
    if (meanwhile === "a restart of its process") {
      await m2.stop();
      await m2.start().waitForOutput(/stays out/, 60_000);
    } else if (meanwhile === "the deletion of its files") {
      rmSync(m2.dataDir, { recursive: true });
      await m2.process.waitForOutput(/stays out.*it is empty/, 60_000);
    }
    await apply(`--add=m2=${m2.peerUrl}`, "--no-wait");
    await m2.process.waitForOutput(/joining the running cluster[^]*ready to serve client requests/, 60_000);
    expect((await clientAs(scope, [m2.clientUrl], app).range(own)).count).toBe(0);
  },
);
