/** A restore presets the revision. `packages/member/src/large-numbers.test.ts` also presets the index and the term. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Operator, put, revisionOf } from "../backup/support.ts";
import { clientOf } from "../e2e/support/operations.ts";
import { clientOfTest, scopeOfTest, take } from "../library/support.ts";
import { ownBinary, runProgram, ServerCluster, type ServerMember, startFront } from "../support/index.ts";

async function restore(member: ServerMember, file: string, ...flags: string[]): Promise<void> {
  await member.kill();
  rmSync(member.dataDir, { recursive: true });
  const own = member.flags.filter((flag) =>
    /^--(name|data-dir|initial-(cluster(-token)?|advertise-peer-urls))=/.test(flag),
  );
  const { code, stderr } = await runProgram(ownBinary("quorateutl"), ["snapshot", "restore", file, ...own, ...flags]);
  expect(code, stderr).toBe(0);
  member.start();
  await member.ready();
}

test.each([31, 32])("watches, JSON, a compaction, undo and a backup work across the revision 2^%i", async (bits) => {
  const scope = scopeOfTest();
  const { members, endpoints } = await ServerCluster.start(scope, { program: "quorate", members: 1 });
  const operator = new Operator(scope, endpoints);
  const file = join(scope.dir(), "saved.db");
  const border = 2 ** bits;
  await operator.ctl("put k first");
  await operator.ctl(`snapshot save ${file}`);
  await restore(members[0], file, `--bump-revision=${border - 6}`, "--mark-compacted");
  const client = clientOf(scope, members);
  expect(await revisionOf(client)).toBe(border - 4);
  const agent = operator.startAgent();
  await agent.waitForOutput(/following the cluster/);
  const proxy = await startFront(scope, { program: "grpc-proxy", endpoints });

  const revisions = [-3, -2, -1, 0, 1, 2, 3].map((offset) => border + offset);
  const watches = () =>
    [endpoints, [proxy.address]].map((at) =>
      clientOfTest({ endpoints: at })
        .keyspace("k")
        .watch({ from: border - 3 }),
    );
  const early = watches();
  await Promise.all(early.map(({ ready }) => ready));
  for (const revision of revisions) expect(await put(client, "k", `${revision}`)).toBe(revision);
  for (const watch of [...early, ...watches()]) {
    const expected = revisions.map((modRevision) => ({ changes: [{ modRevision, value: `${modRevision}` }] }));
    expect(await take(watch, revisions.length)).toMatchObject(expected);
  }

  const jsonAt = async (revision: number) => {
    const body = JSON.stringify({ key: btoa("k"), revision });
    return await (await fetch(`${endpoints[0]}/v3/kv/range`, { method: "POST", body })).json();
  };
  await operator.ctl(`undo k --yes --to-revision ${border - 1}`);
  expect(await operator.ctl("get k")).toBe(`k\n${border - 1}\n`);
  await operator.shipped(client);
  await operator.ctl(`compaction --physical ${border + 1}`);
  await members[0].kill();
  members[0].start();
  await members[0].ready();
  expect(await jsonAt(border - 1)).toMatchObject({ message: expect.stringContaining("compacted") });
  expect(await jsonAt(border + 1)).toMatchObject({
    header: { revision: `${border + 4}` },
    kvs: [{ mod_revision: `${border + 1}` }],
  });
  await operator.ctl(`undo k --yes --to-revision ${border} --from TARGET`);
  expect(await operator.ctl("get k")).toBe(`k\n${border}\n`);

  await operator.shipped(client);
  await operator.ctl("backup verify TARGET");
  await agent.stop();
  await operator.ctl(`backup export TARGET ${file}.exported --to-revision ${border + 2}`);
  await restore(members[0], `${file}.exported`);
  expect(await jsonAt(0)).toMatchObject({ kvs: [{ mod_revision: `${border + 2}`, value: btoa(`${border + 2}`) }] });
});
