/** Revokes credentials while their holders use the proxy of the manual. */
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { ownBinary, Scope, startFront } from "../support/index.ts";
import { KeyCluster, secured } from "./support/key-cluster.ts";

const scope = new Scope();
afterAll(() => scope.close());

const polling = { timeout: 30_000, interval: 200 };

test.skipIf(process.platform === "win32")(
  "a proxy ends revoked credentials, with users and after its restart, and serves the others",
  { timeout: 240_000 },
  async () => {
    const cluster = await KeyCluster.found(scope, ["quorate", "quorate"], ["--bcrypt-cost=4"]);
    const [, m2] = cluster.servers.members;
    const file = (name) => join(cluster.folder, name);
    const key = (verb, flags) => cluster.run(`quorateutl cluster-key ${verb} cluster.pem ${flags}`);
    await key("issue", "--member proxy --hosts 127.0.0.1 --out proxy");
    for (const user of ["ann", "bob", "eve"]) await key("issue", `--user ${user} --out ${user}`);
    const flags = [
      ...[`--credentials=${file("proxy")}`, `--trusted-ca-file=${file("proxy/ca.pem")}`],
      ...[`--cert-file=${file("proxy/cert.pem")}`, `--key-file=${file("proxy/key.pem")}`],
    ];
    const start = () =>
      startFront(scope, { program: "grpc-proxy", endpoints: cluster.servers.endpoints.map(secured), flags });
    let proxy = await start();
    const root = "quoratectl --cluster-key cluster.pem";
    const writes = async (folder, login = "") => {
      const line = `ETCDCTL_ENDPOINTS=${proxy.address} ETCDCTL_DIAL_TIMEOUT=3s ETCDCTL_COMMAND_TIMEOUT=3s quoratectl`;
      return (await cluster.attempt(`${line} --credentials=${folder} ${login} put other v`)).code === 0;
    };

    await cluster.run(`${root} put k public`);
    const [ofAnn, ofBob] = ["ann", "bob"].map((name) => {
      const args = [`--endpoints=${proxy.address}`, `--credentials=${file(name)}`, "watch", "k", "--rev=1"];
      return scope.spawn({ name, command: ownBinary("quoratectl"), args: ["--dial-timeout=30s", ...args] });
    });
    for (const watcher of [ofAnn, ofBob]) await watcher.waitForOutput(/public/);
    await key("revoke", "--user ann");
    await cluster.distribute([m2]);
    await proxy.process.waitForOutput(/closed the connection of a client.*is revoked/);
    await cluster.run(`${root} put k secret`);
    await ofBob.waitForOutput(/secret/);
    await key("issue", "--user ann --out renewed");
    expect([await writes("ann"), await writes("renewed"), ofAnn.output.includes("secret")]).toEqual([
      false,
      true,
      false,
    ]);

    await cluster.run(`${root} user add root:secret; ${root} auth enable`);
    const login = "--user=root:secret";
    expect(await writes("eve", login)).toBe(true);
    await key("revoke", "--cert eve/cert.pem");
    await cluster.distribute();
    await expect.poll(() => writes("eve", login), polling).toBe(false);

    await proxy.process.stop();
    proxy = await start();
    expect(await Promise.all(["ann", "eve", "bob"].map((name) => writes(name, login)))).toEqual([false, false, true]);
  },
);
