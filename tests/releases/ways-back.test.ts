/** Follows the rollback of docs/upgrade.md and docs/reference/downgrade.md, from `quorate start` with a key and users. */
import { afterAll, expect, test } from "vitest";
import { blocksOf, canPlayMachines, forMember, Machines, names } from "../e2e/support/machines.ts";
import { ownBinary, realBinary, Scope, waitFor } from "../support/index.ts";
import { buildRelease, hasRelease, previousRelease } from "./program.ts";

const scope = new Scope();
afterAll(() => scope.close());

const [etcd35 = "", etcd36 = "", etcdctl = "", curl = ""] = ["etcd-3.5", "etcd-3.6", "etcdctl-3.6", "curl"].map(
  (name) => realBinary(name),
);
const patient = { timeoutMs: 120_000, intervalMs: 500 };

test.skipIf(!canPlayMachines || !hasRelease(previousRelease) || [etcd35, etcd36, etcdctl, curl].includes(""))(
  "a cluster with a key goes back to the previous release, returns, and goes back to etcd, with its writes and credentials",
  { timeout: 600_000 },
  async () => {
    const [credentials, leave, comeBack] = blocksOf("reference/downgrade.md", "Switch to etcd's flags");
    const [version, health, downgrade] = blocksOf("reference/downgrade.md", "Back to etcd");
    const last = await buildRelease(scope, previousRelease);
    const rpc = await Machines.found(scope, 1000);
    const run = (block: string): Promise<string> => rpc.run(block.replaceAll(/\betcdctl /g, `'${etcdctl}' `));
    const until = (block: string, wanted = /^/): Promise<boolean> =>
      waitFor(block, async () => wanted.test(await run(block)), patient);
    await run(`
      quorateutl cluster-key issue cluster.pem --user app --out app
      quoratectl user add root --no-password
      ${credentials}
      etcdctl user add app --no-password; etcdctl role add app; etcdctl user grant-role app app
      etcdctl role grant-permission app --prefix readwrite app/; etcdctl auth enable`);
    const asApp = "ETCDCTL_ENDPOINTS=10.0.0.1:2379 ETCDCTL_CERT=app/cert.pem ETCDCTL_KEY=app/key.pem etcdctl";

    let writes = 0;
    /** Replaces the program of one member, which must then take a write, have all earlier ones, and check rights. */
    async function replace(name: string, program?: string): Promise<void> {
      if (program === undefined) rpc.programs.delete(name);
      else rpc.programs.set(name, program);
      await rpc.run(program === undefined ? comeBack : "systemctl restart quorate", name);
      await until(health);
      const app = forMember(asApp, name);
      writes += 1;
      await until(`${app} put app/${writes} v`);
      await until(`${app} get --prefix app/ --print-value-only`, new RegExp(`^(v\\n){${writes}}$`));
      await until(`! ${app} get other 2>&1`, /permission denied/);
    }

    for (const name of names) await replace(name, last);
    await rpc.healthy();
    for (const name of names) await replace(name, ownBinary("quorate"));

    await rpc.onEach(leave);
    expect(await run(version)).toContain('"etcdcluster":"3.6.0"');
    await replace("m1", etcd36);
    await replace("m1");
    await rpc.run(leave);
    await run(downgrade);
    await until(downgrade.trim().split("\n").at(-1) ?? "", /("3\.5\.0".*){3}/s);
    for (const name of names) await replace(name, etcd35);
    expect(await run(version)).toMatch(/"etcdserver":"3\.5\..*"etcdcluster":"3\.5\.0"/);
  },
);
