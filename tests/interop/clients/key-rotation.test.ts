/** etcd's Go library reads its certificate for each connection, but `ca.pem` only once. `etcdctl watch` uses it so. */
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { KeyCluster, secured } from "../../e2e/support/key-cluster.ts";
import { realBinary, Scope, waitFor } from "../../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const names = ["3.4", "3.5", "3.6", "3.7"].map((version) => `etcdctl-${version}`);
const timeoutMs = 90_000;

test.runIf(names.every((name) => realBinary(name) !== undefined))(
  "Go programs that keep their first ca.pem reconnect after each of two rotations of the cluster key",
  { timeout: 400_000 },
  async () => {
    const cluster = await KeyCluster.found(scope, ["quorate"]);
    const [member] = cluster.servers.members;
    const issue = () => cluster.run("quorateutl cluster-key issue cluster.pem --user=app --out=app");
    await issue();
    await cluster.run("cp -r app first");
    const file = (name: string): string => join(cluster.folder, "app", `${name}.pem`);
    const tls = [`--cacert=${file("ca")}`, `--cert=${file("cert")}`, `--key=${file("key")}`];
    const args = [`--endpoints=${secured(member.clientUrl)}`, ...tls, "--dial-timeout=60s", "watch", "k", "--rev=1"];
    const env = { ETCDCTL_API: "3" };
    const watchers = names.map((name) => scope.spawn({ name, command: realBinary(name), args, env }));
    const expectWatched = async (value: string): Promise<void> => {
      await waitFor("a write", () => cluster.run(`quoratectl --credentials=app put k ${value}`), { timeoutMs });
      await Promise.all(watchers.map((one) => one.waitForOutput(new RegExp(value), timeoutMs)));
    };
    await expectWatched("before");

    for (const round of [1, 2]) {
      for (const step of ["trust", "sign", "drop"]) {
        await cluster.run(`quorateutl cluster-key rotate cluster.pem --step=${step}`);
        await cluster.distribute();
        if (step === "trust") await issue();
      }
      await member.stop();
      member.start();
      await expectWatched(`rotation-${round}`);
    }
    const old = await cluster.attempt(
      "ETCDCTL_DIAL_TIMEOUT=3s ETCDCTL_COMMAND_TIMEOUT=3s quoratectl --credentials=first get k",
    );
    expect([old.code === 0, old.stdout]).toEqual([false, ""]);
  },
);
