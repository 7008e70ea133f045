/** `--force-new-cluster` that a power cut ends. */
import { VirtualClock } from "@quorate/base/testing";
import { Member, type MemberOptions, silentMemberListener } from "@quorate/member";
import { openMember } from "@quorate/machine";
import { describe, expect, test } from "vitest";
import { longTailBaseline, stoppedBaseline } from "./baseline-directories.ts";
import { CrashPoints } from "./crash-points.ts";
import type { CrashImage } from "./disk-image.ts";
import { keptBy, lossPatternsAt } from "./loss-patterns.ts";
import { RecordingDisk } from "./recording-disk.ts";
import { linkTo, runMemberOptions, portsOf } from "./setting.ts";

const bounds = { pairs: 2, sectors: 2, random: 1 };
const lonely: MemberOptions = { ...runMemberOptions({}), electionMs: 1000, forceNewCluster: true };

/** Starts a member alone. Returns its keys after it has applied its log and leads. */
async function goOnAlone(disk: RecordingDisk, options: MemberOptions): Promise<{ members: number; keys: number }> {
  const clock = new VirtualClock();
  const ports = portsOf({}, clock, disk);
  const storage = await clock.finish(openMember(options, ports));
  const member = new Member(
    options,
    ports,
    storage,
    linkTo(() => undefined),
    { ...silentMemberListener, onStop: (reason) => expect.fail(`the member stopped: ${reason.kind}`) },
  );
  member.start();
  await clock.runUntil(() => member.isLeader, "the member leads", 20_000);
  await clock.runUntil(() => member.applied >= member.committed, "the log is applied", 20_000);
  const { stateMachine } = member;
  const members = stateMachine.membership.list();
  expect(members.map(({ id, isLearner }) => [id, isLearner])).toEqual([[storage.memberId, false]]);
  const keys = stateMachine.store.countOf(new Uint8Array([0]), new Uint8Array([0]));
  if (options.jumpRevision === true) {
    expect(stateMachine.store.compactRevision).toBeGreaterThan(1e9);
    expect(stateMachine.store.revision).toBe(stateMachine.store.compactRevision + 1);
    // A member that joins must get the raised revision with a snapshot, so the log must begin after the jump.
    expect(storage.initial.entries.filter(({ data }) => Buffer.from(data).includes("revision-jump"))).toEqual([]);
  }
  await clock.finish(member.stop());
  return { members: members.length, keys };
}

describe.each([
  ["a stopped member", stoppedBaseline, lonely],
  ["a killed member with unapplied entries", longTailBaseline, lonely],
  ["a killed member, with --jump-revision", longTailBaseline, { ...lonely, jumpRevision: true }],
])("--force-new-cluster on %s", (_what, baseline, options) => {
  test("a crash at any disk operation loses no key, and a second start with the flag completes the work", async () => {
    const { image: base } = await baseline();
    const disk = new RecordingDisk(base.fork());
    const { keys } = await goOnAlone(disk, options);
    expect(keys).toBeGreaterThan(10);
    const points = new CrashPoints(base, disk.journal);
    const seen = new Set<string>();
    const restart = async (image: CrashImage, where: string): Promise<void> => {
      const found = await goOnAlone(new RecordingDisk(image, { record: false }), options);
      expect(found, where).toEqual({ members: 1, keys });
    };
    do {
      for (const pattern of lossPatternsAt(points, bounds, 1)) {
        const kept = keptBy(pattern);
        const key = points.key(kept);
        if (seen.has(key)) continue;
        seen.add(key);
        await restart(points.image(kept), `${points.at}:${pattern}`);
      }
    } while (points.advance());
    expect(seen.size).toBeGreaterThan(20);
  });
});
