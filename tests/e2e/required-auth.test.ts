/** Bitnami's variables for authentication, which a member must not ignore. */
import { afterEach, expect, test } from "vitest";
import { ctlOk, Scope, ServerCluster } from "../support/index.ts";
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
