/** Recorded runs in which the member receives a snapshot, joins a cluster, or sees changes of members. */
import type { LogCommand } from "./log-commands.ts";
import type { MemberHarness } from "./member-harness.ts";
import type { CrashRun } from "./recorder.ts";
import { prepared, put, fillerText } from "./run-steps.ts";
import { fourth, fourthUrl, self, third } from "./setting.ts";

/** Commits entries while the member is disconnected. */
async function missed(harness: MemberHarness): Promise<void> {
  const { reference } = harness;
  harness.add(
    ...Array.from({ length: 8 }, (_, i): LogCommand => put(`missed${i}`, fillerText(400, i))),
    { kind: "add", member: fourth, url: fourthUrl, learner: true },
    { kind: "grant", lease: 5n, ttl: 20_000 },
    { kind: "put", key: "leased", value: "1", lease: 5n },
    { kind: "compact", revision: 5 },
    { kind: "remove", member: fourth },
  );
  await reference.commit(reference.leaderLogs.lastIndex);
}

export const snapshotInstall: CrashRun = {
  name: "snapshot-install",
  about: "the member installs two snapshots of the leader, each followed by entries",
  setting: { backendBatchMs: 4, walSegmentBytes: 8192, walThreadBytesMin: 0 },
  prepare: prepared,
  act: async (harness) => {
    await harness.boot();
    await harness.elect(3);
    await harness.replicate(put("before"));
    await missed(harness);
    await harness.sendSnapshot(await harness.reference.snapshot());
    await harness.replicate(put("after", fillerText(700)));
    await harness.clock.advance(3);
    harness.add(...Array.from({ length: 6 }, (_, i): LogCommand => put(`again${i}`, fillerText(600, i))));
    await harness.reference.commit(harness.reference.leaderLogs.lastIndex);
    await harness.sendSnapshot(await harness.reference.snapshot());
    await harness.replicate(put("end"));
    await harness.stop();
  },
};

export const joinRun: CrashRun = {
  name: "join",
  about: "a member joins an existing cluster: an empty log, a snapshot, then entries",
  setting: { joins: true, backendBatchMs: 4 },
  act: async (harness) => {
    const { reference } = harness;
    reference.leaderLogs.startTerm(2);
    harness.add({ kind: "clusterVersion", text: "3.6.0" }, put("old", "1"), put("large", fillerText(3000)));
    await reference.commit(reference.leaderLogs.lastIndex);
    await harness.boot();
    await harness.sendSnapshot(await reference.snapshot());
    await harness.replicate({ kind: "publish", member: self, name: "m1" }, put("end"));
    await harness.stop();
  },
};

export const membership: CrashRun = {
  name: "membership",
  about:
    "a learner is added, promoted, updated and removed, with a snapshot in between; then the member itself is removed",
  setting: { backendBatchMs: 3, snapshotCount: 6 },
  prepare: prepared,
  act: async (harness) => {
    await harness.boot();
    await harness.elect(3);
    await harness.replicate({ kind: "add", member: fourth, url: fourthUrl, learner: true });
    await harness.clock.advance(4);
    await harness.replicate({ kind: "promote", member: fourth }, put("a"));
    await harness.clock.advance(5);
    await harness.replicate({ kind: "update", member: fourth, url: "http://moved:2380" });
    await harness.clock.advance(5);
    await harness.replicate({ kind: "remove", member: fourth });
    // Members refuse to add a removed ID again.
    await harness.replicate({ kind: "add", member: fourth, url: fourthUrl, learner: false }, put("b"));
    await harness.clock.advance(8);
    await harness.elect(5);
    await harness.replicate(put("c"), { kind: "remove", member: self });
    await harness.clock.advance(1500);
    await harness.stop();
  },
};

export const jointChange: CrashRun = {
  name: "joint-change",
  about: "one joint change replaces a member, and a second one demotes this member and reaches it in a snapshot",
  setting: { backendBatchMs: 3, snapshotCount: 5 },
  prepare: prepared,
  act: async (harness) => {
    const { reference } = harness;
    const leave: LogCommand = { kind: "joint", change: { kind: "leave", isForced: false } };
    const member = { id: fourth, peerUrls: [fourthUrl], isLearner: true, name: "", clientUrls: [] };
    await harness.boot();
    await harness.elect(3);
    await harness.replicate({ kind: "joint", change: { kind: "learner", member } }, put("a"));
    await harness.clock.advance(4);
    await harness.replicate({
      kind: "joint",
      change: { kind: "enter", promoted: [fourth], demoted: [], removed: [third] },
    });
    await harness.replicate(...Array.from({ length: 6 }, (_, i): LogCommand => put(`joint${i}`, fillerText(200, i))));
    await harness.clock.advance(5);
    await harness.replicate(leave, put("b"));
    await harness.clock.advance(5);
    harness.add(
      { kind: "joint", change: { kind: "enter", promoted: [], demoted: [self], removed: [] } },
      put("missed"),
    );
    await reference.commit(reference.leaderLogs.lastIndex);
    await harness.sendSnapshot(await reference.snapshot());
    await harness.replicate(leave, put("end"));
    await harness.clock.advance(5);
    await harness.stop();
  },
};

export const lostState: CrashRun = {
  name: "lost-state",
  about: "batches contain a new term and two changes of members, and the hard state after them can be lost",
  setting: { backendBatchMs: 3 },
  prepare: prepared,
  act: async (harness) => {
    const { leaderLogs } = harness.reference;
    await harness.boot();
    await harness.elect(3);
    await harness.replicate(put("before"));
    // The member learns of the new term only from the entries, because it did not vote.
    const known = leaderLogs.lastIndex;
    leaderLogs.startTerm(4);
    harness.add(put("large", fillerText(1500)));
    await harness.send(known);
    await harness.clock.advance(3);
    // The member receives both changes at once. The leader has applied the first one before it proposed the second.
    harness.add({ kind: "add", member: fourth, url: fourthUrl, learner: true });
    const first = leaderLogs.lastIndex;
    harness.add(put("between"), { kind: "promote", member: fourth }, put("behind", fillerText(1500)));
    await harness.send(first);
    await harness.replicate(put("end"));
    await harness.stop();
  },
};
