/** Bitnami's variables for authentication, which a member must not ignore. */
import { afterEach, expect, test } from "vitest";
import { Scope, ServerCluster } from "../support/index.ts";
import { addUsers, app, cheapHashes, clientAs } from "./support/users.ts";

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
