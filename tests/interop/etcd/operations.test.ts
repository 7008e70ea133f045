import { afterEach, describe, expect, test } from "vitest";
import { accepted, quoratectl, refused } from "../../e2e/support/advice.ts";
import { expectMembers, spawnCtl, startZones, succeeds } from "../../e2e/support/operations.ts";
import {
  etcdVersions,
  freePort,
  initialCluster,
  realBinary,
  Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../../support/index.ts";
import { waitUntilKnown } from "./support.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

type Three = [ServerMember, ServerMember, ServerMember];

function startAmong(member: ServerMember, others: readonly ServerMember[]): void {
  member.flags = member.flags.map((flag) =>
    flag.startsWith("--initial-cluster=") ? `--initial-cluster=${initialCluster([...others, member])}` : flag,
  );
  member.start();
}

describe.skipIf(etcdVersions.some((version) => realBinary(version) === undefined))(
  "changes of members next to real etcd",
  () => {
    test.each(etcdVersions)(
      "member replace swaps the leader of a cluster of %s in single steps, and quorate join replaces a dead member",
      async (program) => {
        const cluster = await ServerCluster.start(scope, { program });
        const old = await cluster.leader();
        const [staying, dying] = cluster.members.filter((member) => member !== old) as Three;
        await accepted(old, "put k v");
        const m4 = await cluster.join();
        const tool = spawnCtl(scope, old.clientUrl, `member replace ${old.name} m4=${m4.peerUrl} --yes`);
        await tool.waitForOutput(/add m4 as a learner: done/);
        await waitUntilKnown(m4, [old, staying, dying]);
        m4.start();
        await succeeds(tool);
        expect(tool.output).toMatch(
          /Missing guarantees:\n.*one at a time[^]*give m4 a vote: done\n.*hand over.*done\n.*remove .*done\nThe change succeeded/,
        );

        await dying.kill();
        const m5 = await cluster.join("m5", "quorate");
        m5.startJoining([staying.clientUrl], `--replace=${dying.name}`);
        await m5.process.waitForOutput(/The change succeeded/, 40_000);
        await expectMembers(staying, `${staying.name} m4 m5`);
        expect(await accepted(m5, "get k --print-value-only")).toBe("v\n");
      },
      120_000,
    );

    test("a mixed cluster shows the weaker moment, refuses what needs the cluster, and undoes an interrupted change", async () => {
      const cluster = await ServerCluster.create(scope, {
        program: "quorate",
        members: ["etcd-3.6", "quorate", "quorate"],
      });
      const [m1, m2, m3] = cluster.members as Three;
      m2.flags.push("--zone=b");
      m3.flags.push("--zone=c");
      cluster.startAll();
      await cluster.ready();
      await expectMembers(m2, "m1 m2 m3");
      const m4 = await cluster.join();
      const swap = `--add m4=${m4.peerUrl}@c --remove m3`;
      for (const at of [m1, m2]) {
        expect(await accepted(at, `member plan ${swap}`)).toMatch(
          /give m4 a vote .* 1 member, 0 zones[^]*WARNING: the cluster survives less than now after step 3/,
        );
        await refused(at, "member apply --demote m3 --yes", /cannot turn a voter into a learner/);
        for (const flag of ["--no-wait", "--id=x"])
          expect((await quoratectl(at, `member apply ${swap} --yes ${flag}`)).stderr).toMatch(/Leave out --/);
      }
      const typo = spawnCtl(
        scope,
        m2.clientUrl,
        `member apply --add-learner m9=http://127.0.0.1:${await freePort()} --yes`,
      );
      await typo.waitForOutput(/add m9 as a learner: done/);
      typo.signal("SIGINT");
      await typo.waitForOutput(/The change was cancelled/);

      const tool = spawnCtl(scope, m2.clientUrl, `member apply ${swap} --yes`);
      await tool.waitForOutput(/quorate join .* --learner/);
      m4.startJoining([m1.clientUrl], "--learner", "--zone=c");
      await succeeds(tool);
      await expectMembers(m2, "m1 m2 m4");
      expect(await accepted(m2, "member history")).toMatch(/add-learner[^]*promote m4[^]*remove m3/);
    }, 120_000);

    test.each(["etcd-3.6", "etcd-3.7"])(
      "%s joins after a joint change, opens a directory, and can be the new member of an operation",
      async (program) => {
        const cluster = await startZones(scope);
        const [m1, m2] = cluster.members as Three;
        await accepted(m1, "put k v");
        const m4 = await cluster.join();
        await m4.startJoining([m1.clientUrl], "--replace=m3", "--zone=c").waitForOutput(/Operation \w+ succeeded/);

        const m5 = await cluster.join("m5", program);
        const tool = spawnCtl(scope, m1.clientUrl, `member replace m4 m5=${m5.peerUrl} --yes`);
        await tool.waitForOutput(/add m5 as a learner: done/);
        await waitUntilKnown(m5, [m1, m2, m4]);
        startAmong(m5, [m1, m2, m4]);
        await succeeds(tool);
        expect(tool.output).toMatch(/Warning: m5 cannot apply a joint change/);

        await m2.stop();
        m2.program = program;
        m2.flags = m2.flags.filter((flag) => !flag.startsWith("--zone"));
        m2.start();
        await m2.ready();
        await accepted(m2, "put k w");
        const hashes = async (): Promise<true | undefined> => {
          const lines = await Promise.all([m1, m2, m5].map((at) => accepted(at, "endpoint hashkv")));
          return new Set(lines.map((line) => line.split(", ")[1]?.trim())).size === 1 || undefined;
        };
        await waitFor("equal hashes", hashes);
        await expectMembers(m1, "m1 m2 m5");
      },
      120_000,
    );
  },
);
