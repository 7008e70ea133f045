import { renameSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import {
  ctlOk,
  initialCluster,
  ownBinary,
  runProgram,
  Scope,
  type ServerCluster,
  type ServerMember,
} from "../support/index.ts";
import {
  at,
  copyOf,
  expectKey,
  expectNoLeader,
  memberIds,
  put,
  startThree,
  stopsWith,
  valueAt,
  wipe,
} from "./support/lost-disks.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

/** Follows the advice, and checks that the member is a voter with all data afterwards. */
async function rejoin(member: ServerMember, key: string, movesAway = true): Promise<void> {
  if (movesAway) renameSync(member.dataDir, `${member.dataDir}.${key}`);
  member.flags.push("--rejoin");
  member.start();
  await member.ready();
  await expectKey(member, key);
  expect(await memberIds(member)).toHaveLength(3);
}

async function restore({ members }: ServerCluster, member: ServerMember, backup: string): Promise<void> {
  wipe(member);
  const restored = await runProgram(ownBinary("quorateutl"), [
    ...["snapshot", "restore", backup, `--name=${member.name}`, `--data-dir=${member.dataDir}`],
    `--initial-cluster=${initialCluster(members)}`,
    ...["--initial-cluster-token=quorate-test", `--initial-advertise-peer-urls=${member.peerUrl}`],
  ]);
  expect(restored.code, restored.stderr).toBe(0);
}

test("a wiped member and one that lacks a write elect no leader until the third one returns", async () => {
  const { m1, m2, m3 } = await startThree(scope);
  await m3.stop();
  await put(m1, "acknowledged");
  await Promise.all([m1.kill(), m2.kill()]);
  wipe(m2);
  m2.flags.push("--bootstrap-with-majority");
  await m2.start().waitForOutput(/serving peer traffic/);
  m3.start();
  await m2.process.waitForOutput(/The data of this member is lost: m3 .*--rejoin.*waiting for m1/);
  await m3.process.waitForOutput(/m2 \S+ has lost its data.*waiting for m1/);
  await expectNoLeader(m2, m3);
  m1.start();
  expect(await stopsWith(m2, 81)).toContain("--rejoin");
  await expectKey(m3, "acknowledged");
  // The directory holds no write, so the member discards it.
  await rejoin(m2, "acknowledged", false);
  await m1.kill();
  await put(m2, "with the new member");
}, 90_000);

test("a member that is repaired with a backup takes no entry, stops, and names the way out", async () => {
  const { cluster, m1, m3 } = await startThree(scope);
  const backup = join(scope.dir("backup"), "db");
  await ctlOk(["snapshot", "save", backup], at(m1));
  await put(m1, "after");
  await m3.kill();
  await restore(cluster, m3, backup);
  for (const flags of [[], ["--rejoin"]]) {
    m3.flags.push(...flags);
    m3.start();
    expect(await stopsWith(m3, 81)).toMatch(
      /restored backup.*move --data-dir away and keep it, and start this member with --rejoin/,
    );
    expect(m3.process.output).not.toContain("elected leader");
  }
  await rejoin(m3, "after");
}, 90_000);

test.each(["old", "restored"])(
  "a restored and an old member wait without a quorum, and the %s branch serves when the other one is stopped",
  async (wanted) => {
    const { cluster, m1, m2, m3 } = await startThree(scope);
    const backup = join(scope.dir("backup"), "db");
    await ctlOk(["snapshot", "save", backup], at(m1));
    await put(m1, "after");
    await cluster.stop();
    await restore(cluster, m1, backup);
    await Promise.all([m1, m2].map((member) => member.start().waitForOutput(/another disk.*There is no quorum/)));
    await expectNoLeader(m1, m2);
    const [kept, stopped] = wanted === "old" ? [m2, m1] : [m1, m2];
    await stopped.stop();
    if (wanted === "restored") await restore(cluster, m3, backup);
    m3.start();
    await put(kept, "goes on");
    expect([await valueAt(kept, "before"), await valueAt(kept, "after")]).toEqual([
      "before",
      wanted === "old" ? "after" : "",
    ]);
  },
  90_000,
);

test("the survivor of a wiped majority keeps its data, stays out, and names the way back", async () => {
  const { cluster, m1, m2, m3 } = await startThree(scope);
  await cluster.stop();
  for (const member of [m2, m3]) wipe(member);
  for (const member of [m2, m3]) {
    member.flags.push("--bootstrap-with-majority");
    member.start();
  }
  await put(m2, "new history");
  m1.start();
  expect(await stopsWith(m1, 81)).toMatch(/another timeline.*keys "before".*--rejoin.*--force-new-cluster/);
  expect(await valueAt(m2, "before")).toBe("");
  await put(m3, "goes on");
  expect(m2.process.output + m3.process.output).toMatch(/m1 \S+ belongs to an earlier timeline.*last copy/);
  await Promise.all([m2.stop(), m3.stop()]);
  m1.flags.push("--force-new-cluster");
  m1.start();
  await expectKey(m1, "before");
}, 90_000);

test.each(["replaced", "overwritten"] as const)(
  "a member whose directory was %s by an older copy waits for the one that holds the write",
  async (how) => {
    const { m1, m2, m3 } = await startThree(scope);
    await m2.stop();
    const putBack = copyOf(m2);
    m2.start();
    await m2.ready();
    await m3.stop();
    await put(m1, "acknowledged");
    await Promise.all([m1.stop(), m2.stop()]);
    putBack(how);
    m3.start();
    await m2.start().waitForOutput(/"awaited":"m1 .*--trust-copy/);
    // The fence survives a restart.
    await m2.kill();
    await m2.start().waitForOutput(/"awaited":"m1 /);
    await expectNoLeader(m2, m3);
    m1.start();
    for (const member of [m2, m3]) await expectKey(member, "acknowledged");
    await m1.kill();
    await put(m2, "votes again");
  },
  90_000,
);

test("after --trust-copy, the better informed member keeps its log, stops, and names the writes that only it holds", async () => {
  const { m1, m2, m3 } = await startThree(scope);
  await m2.stop();
  const putBack = copyOf(m2);
  m2.start();
  await m2.ready();
  await m3.stop();
  await put(m1, "only on m1");
  await Promise.all([m1.stop(), m2.stop()]);
  putBack();
  m2.flags.push("--trust-copy");
  for (const member of [m2, m3]) member.start();
  await put(m2, "fork");
  m1.start();
  expect(await stopsWith(m1, 81)).toContain('lacks the writes of the revisions 3 to 3 (keys "only on m1")');
  await put(m3, "goes on");
  await rejoin(m1, "goes on");
}, 90_000);

test("the old majority stops at its first contact with a forced cluster, and names the writes that it lacks", async () => {
  const { cluster, m1, m2, m3 } = await startThree(scope);
  m2.process.signal("SIGSTOP");
  await Promise.all([m1.kill(), m3.kill()]);
  m1.flags.push("--force-new-cluster");
  m1.start();
  expect(await stopsWith(m1, 1)).toMatch(/accepts connections.*--ignore-open-ports/);
  m1.flags.push("--ignore-open-ports");
  m1.start();
  await put(m1, "forced");
  await Promise.all([m1.kill(), m2.kill()]);
  m1.flags.splice(-2);
  for (const member of [m2, m3]) member.start();
  await put(m2, "old majority");
  await expectKey(m3, "old majority");
  m1.start();
  for (const member of [m2, m3]) {
    expect(await stopsWith(member, 80)).toMatch(/--force-new-cluster.*revisions 3 to \d+ \(keys "old majority"\)/);
  }
  await expectKey(m1, "forced");
  expect(cluster.running()).toEqual([m1]);
}, 90_000);

test("a wiped member whose flags name only itself stops, and says that its data is lost", async () => {
  const { m1, m3 } = await startThree(scope);
  const before = await memberIds(m1);
  await m3.kill();
  wipe(m3);
  m3.flags.push(`--initial-cluster=m3=${m3.peerUrl}`);
  m3.start();
  expect(await stopsWith(m3, 81)).toMatch(/^The data of this member is lost.*--rejoin/);
  m3.start();
  await stopsWith(m3, 81);
  expect(m3.process.output).not.toContain("elected leader");
  await rejoin(m3, "before", false);
  expect(await memberIds(m1)).not.toEqual(before);
}, 90_000);

test("with --rejoin from the first day, a wiped leader replaces itself twice, and a removed member stays out", async () => {
  const { cluster, m1 } = await startThree(scope, ["--rejoin"]);
  const victim = await cluster.leader();
  const other = cluster.members.find((member) => member !== victim) ?? m1;
  const seen = new Set(await memberIds(other));
  for (const key of ["first", "second"]) {
    await put(other, key);
    await victim.kill();
    wipe(victim);
    victim.start();
    await victim.ready();
    await expectKey(victim, key);
    for (const id of await memberIds(other)) seen.add(id);
  }
  expect(seen.size).toBe(5);
  const twin = await cluster.join("twin");
  twin.flags.push(`--name=${victim.name}`, `--initial-cluster=${victim.name}=${twin.peerUrl},other=${other.peerUrl}`);
  twin.start();
  expect(await stopsWith(twin, 1)).toContain("still runs");
  const last = [...seen].at(-1) ?? "";
  await victim.stop();
  await ctlOk(["member", "remove", last], at(other));
  victim.start();
  expect((await victim.process.waitForExit()).code).toBe(80);
  expect(await memberIds(other)).toHaveLength(2);
}, 90_000);
