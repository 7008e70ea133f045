import { describe, expect, test } from "vitest";
import { drive } from "../time/drive.ts";
import type { FaultKind } from "../plan.ts";
import { SeedRun } from "../seed-run.ts";

async function play(kinds: readonly FaultKind[], seed: number, members: number, events = 4000): Promise<SeedRun> {
  const run = new SeedRun({ seed, kinds, members, events });
  await drive(run);
  return run;
}

const story = (run: SeedRun): string => run.world.notes.map(({ text }) => text).join("\n");

/** Notes in the timeline that show that a fault had its effect. */
const effects: readonly { readonly kinds: readonly FaultKind[]; readonly members: number; readonly tells: RegExp }[] = [
  { kinds: ["stop"], members: 3, tells: /m\d has stopped\n/ },
  { kinds: ["crashAtSend"], members: 3, tells: /m\d (loses power|is killed)/ },
  { kinds: ["crashAtSyncEnd"], members: 3, tells: /m\d (loses power|is killed)/ },
  { kinds: ["readError"], members: 3, tells: /does not start: .*cannot read .*: EIO/ },
  {
    kinds: ["bitFlip"],
    members: 3,
    tells: /does not start: \/data\/member\/.* (at offset|page) \d+: [^]*is put right/,
  },
  {
    kinds: ["misdirect"],
    members: 4,
    tells: /does not start: \/data\/member\/.* (at offset|page) \d+: [^]*is put right/,
  },
  { kinds: ["bitFlip"], members: 5, tells: /does not start: [^]*is put right/ },
  { kinds: ["wipe"], members: 3, tells: /is wiped[^]*whose disk is gone/ },
  { kinds: ["wipe"], members: 3, tells: /is wiped; flags: \w+, --rejoin[^]*discards its directory/ },
  { kinds: ["wipe"], members: 3, tells: /is wiped; flags: alone[^]*stops serving/ },
  { kinds: ["wipe"], members: 3, tells: /may be lost: m\d was wiped, and has not met/ },
  { kinds: ["olderCopy"], members: 3, tells: /falls back to its copy \(files\)/ },
  { kinds: ["olderCopy"], members: 5, tells: /falls back to its copy \(blocks, --restored\)/ },
  { kinds: ["rollBack"], members: 3, tells: /may be lost: m\d was rolled back[^]*stops serving/ },
  { kinds: ["restoreOne"], members: 3, tells: /is restored from a backup[^]*stops serving/ },
  { kinds: ["restoreAll"], members: 3, tells: /(is restored from a backup[^]*){3}/ },
  { kinds: ["force"], members: 3, tells: /gets --force-new-cluster[^]*stops serving/ },
  { kinds: ["wrongAdd"], members: 1, tells: /add http:..typo[^]*recovery: remove/ },
  { kinds: ["wrongUpdate"], members: 3, tells: /update m\d to http:..typo[^]*recovery: update/ },
  {
    kinds: ["lyingSync", "kill"],
    members: 3,
    tells: /lies about its log[^]*(has forgotten|acknowledged entries are lost)/,
  },
];

describe("no invariant breaks, and the fault has its effect:", () => {
  test.each(effects)("$kinds in a cluster of $members", async ({ kinds, members, tells }) => {
    let told = false;
    // The rarest effect needs a dropped sync, a kill, and a member that notices the loss. It occurs in one of
    // eighteen seeds.
    for (let seed = 1; seed <= 120 && !told; seed++) {
      const run = await play(kinds, seed, members);
      expect(run.result().failure, `seed ${seed}`).toBeUndefined();
      told = tells.test(story(run));
    }
    expect(told).toBe(true);
  });

  test("a member restarts with other options", async () => {
    const run = await play(["options"], 5, 3);
    expect(run.result().failure).toBeUndefined();
    const changed = run.world.nodes.filter(({ overrides }) => overrides.snapshotCount !== undefined);
    expect(changed.length).toBeGreaterThan(0);
    for (const { member, overrides } of changed) expect(member?.options).toMatchObject(overrides);
  });

  test("a slow member has its normal speed again after the fault", async () => {
    const run = await play(["slowNode"], 4, 3);
    expect(run.result().failure).toBeUndefined();
    expect(story(run)).toMatch(/slowNode m\d, \d+ ms a turn/);
    for (const { speed } of run.world.nodes) expect(speed.turnUs).toBe(run.world.plan.turnUs);
  });
});
