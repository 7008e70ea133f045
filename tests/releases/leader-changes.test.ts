/** A member repeats a write only because each other program ignores a proposal of an earlier term. */
import { expect, onTestFinished, test } from "vitest";
import { leaderFaults, noHarm, steadyCalls } from "../e2e/support/steady-calls.ts";
import { haveCtl, transferLeadership } from "../interop/etcd/support.ts";
import { etcdVersions, realBinary, Scope, ServerCluster } from "../support/index.ts";
import { buildRelease, hasRelease, previousRelease } from "./program.ts";

for (const name of [...etcdVersions, previousRelease]) {
  const isRelease = name === previousRelease;
  const isPresent = haveCtl && (isRelease ? hasRelease(name) : realBinary(name) !== undefined);

  test.skipIf(!isPresent)(
    `a change of the leader from or to ${name} fails no call at Quorate, and doubles no write`,
    { timeout: 240_000 },
    async () => {
      const scope = new Scope();
      onTestFinished(() => scope.close());
      const program = isRelease ? await buildRelease(scope, name) : name;
      const cluster = await ServerCluster.start(scope, { program, members: [program, "quorate", "quorate"] });
      const [other, first, second] = cluster.members;
      for (const [how, fault] of Object.entries(leaderFaults)) {
        await transferLeadership(cluster, other);
        const atFollowers = await steadyCalls([first.clientUrl, second.clientUrl], () => fault(other), 20);
        expect(atFollowers, `${name} is ${how}`).toMatchObject(noHarm);

        await transferLeadership(cluster, first);
        let atOurs;
        const atOther = await steadyCalls(
          [other.clientUrl],
          async () => {
            atOurs = await steadyCalls([second.clientUrl], () => fault(first), 20);
          },
          20,
        );
        expect(atOurs, `Quorate is ${how}`).toMatchObject(noHarm);
        expect(atOther, `Quorate is ${how}`).toMatchObject({ twice: [], missing: [] });
      }
      await transferLeadership(cluster, first);
      expect(
        await steadyCalls([first.clientUrl, second.clientUrl], () => transferLeadership(cluster, other)),
      ).toMatchObject(noHarm);
    },
  );
}
