import { afterAll, describe, expect, test } from "vitest";
import { Scope, ServerCluster, serverCommand, type ServerMember } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const clusterOf = (member: ServerMember): string =>
  String(member.process.logLines().find((line) => "local-member-cluster-id" in line)?.["local-member-cluster-id"]);

describe.each([
  ["quorate", "quorate"],
  ["etcd-3.6", "quorate"],
])("%s and %s", (first, second) => {
  test.skipIf(serverCommand(first) === undefined)(
    `${first} and quorate with different cluster tokens both log the IDs of both clusters`,
    async () => {
      const cluster = await ServerCluster.create(scope, { program: "quorate", members: [first, second] });
      const [one, other] = cluster.members as [ServerMember, ServerMember];
      other.flags.push("--initial-cluster-token=another");
      cluster.startAll();
      for (const member of [one, other]) {
        await member.process.waitForOutput(/request cluster ID mismatch/);
        // The first pattern has to be etcd's sentence, because it matches the log of real etcd.
        const isEtcd = member === one && first !== "quorate";
        await member.process.waitForOutput(
          isEtcd
            ? /request sent was ignored by remote peer due to cluster ID mismatch/
            : /a peer refuses this member: cluster ID mismatch/,
        );
      }
      const clusters = [one, other].map(clusterOf);
      expect(new Set(clusters).size).toBe(2);
      for (const member of [one, other]) for (const id of clusters) expect(member.process.output).toContain(id);
    },
  );
});
