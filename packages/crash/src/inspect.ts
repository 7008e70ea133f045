/** Starts a member from a disk image, and checks what it recovers. */
import type { LogEnd } from "@quorate/api";
import { checkDatabase } from "@quorate/backend";
import { emptyBytes, equalBytes, errorText, noMember, utf8Encode } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import type { Member } from "@quorate/member";
import { openMember } from "@quorate/machine";
import { Storage, storedMember } from "@quorate/datadir";
import { EntryType, type HardState } from "@quorate/raft";
import type { CrashImage } from "./disk-image.ts";
import { type Guarantees, isLogBehind } from "./guarantees.ts";
import { MemberHarness } from "./member-harness.ts";
import { RecordingDisk } from "./recording-disk.ts";
import type { Reference } from "./reference.ts";
import { databasePath, runMemberOptions, portsOf, self, type RunSetting } from "./setting.ts";
import { rowCount, stateDifference, stateFacts } from "./state-facts.ts";

/** The result of a start. */
export interface RestartOutcome {
  /** Error message of a member that refused to start. */
  readonly refused: string | undefined;
  /** An error that no guarantee of the member is needed to detect. */
  readonly fault: string | undefined;
  readonly log: LogEnd;
  readonly hardState: HardState;
  /** Applied index of the database. */
  readonly applied: number;
  readonly snapshotIndex: number;
}

export const noHardState: HardState = { term: 0, vote: noMember, commit: 0 };
const nothing = { log: { term: 0, index: 0 }, hardState: noHardState, applied: 0, snapshotIndex: 0 };

class Fault extends Error {}

/**
 * Starts a member from an image. Changes the image. @param goOn also lets the member apply its log and receive all
 * missing entries.
 */
export async function inspect(
  image: CrashImage,
  reference: Reference,
  setting: RunSetting,
  goOn: boolean,
): Promise<RestartOutcome> {
  const disk = new RecordingDisk(image, { record: false });
  const clock = new VirtualClock();
  let storage: Storage;
  try {
    expectIntactDatabase(disk, "before the start");
    // `quorate start` first reads its name and its address from the files.
    await clock.finish(storedMember(runMemberOptions(setting), portsOf(setting, clock, disk)));
    storage = await clock.finish(openMember(runMemberOptions(setting), portsOf(setting, clock, disk)));
  } catch (error) {
    if (error instanceof Fault) return { refused: undefined, fault: error.message, ...nothing };
    return { refused: errorText(error), fault: undefined, ...nothing };
  }
  const { initial } = storage;
  const last = initial.entries.at(-1);
  const log = {
    term: last?.term ?? initial.snapshotTerm,
    index: last?.index ?? initial.snapshotIndex,
  };
  const facts = {
    refused: undefined,
    log,
    hardState: initial.hardState,
    applied: storage.stateMachine.appliedState.index,
    snapshotIndex: initial.snapshotIndex,
  };
  let fault: string | undefined;
  try {
    checkLog(storage, reference, log);
    await checkState(storage, reference, clock);
    if (goOn) await replay(new MemberHarness(disk, clock, reference, setting), storage);
    await clock.finish(storage.close());
    expectIntactDatabase(disk, "after the start");
  } catch (error) {
    fault = error instanceof Fault ? error.message : `it broke: ${String(error)}`;
  }
  return { ...facts, fault };
}

function expect(condition: boolean, fault: () => string): void {
  if (!condition) throw new Fault(fault());
}

function expectIntactDatabase(disk: RecordingDisk, when: string): void {
  const info = disk.info(databasePath);
  if (info === undefined || info.size === 0) return;
  const [problem] = checkDatabase(disk, databasePath);
  expect(problem === undefined, () => `the database is damaged ${when}: ${problem?.message ?? ""}`);
}

/** Checks that the log is a prefix of a leader's log, and that its indexes are in order. */
function checkLog(storage: Storage, reference: Reference, log: LogEnd): void {
  const { entries, snapshotIndex, hardState } = storage.initial;
  const applied = storage.stateMachine.appliedState.index;
  const text = (): string =>
    `snapshot ${snapshotIndex}, database ${applied}, commit ${hardState.commit}, end ${log.index}`;
  expect(snapshotIndex <= applied, () => `the database is behind the snapshot: ${text()}`);
  expect(applied <= log.index, () => `the database is ahead of the log: ${text()}`);
  expect(snapshotIndex <= hardState.commit, () => `the commit index is behind the snapshot: ${text()}`);
  expect(hardState.commit <= log.index, () => `the commit index is ahead of the log: ${text()}`);
  if (log.index === 0) return;
  const expected = reference.leaderLogs.logEndingIn(log.term, log.index);
  expect(expected !== undefined, () => `no leader had a log that ends in term ${log.term} at index ${log.index}`);
  for (const entry of entries) {
    const meant = expected?.[entry.index - 1];
    const same = meant?.term === entry.term && meant.type === entry.type && equalBytes(meant.data, entry.data);
    expect(same, () => `entry ${entry.index} of term ${entry.term} is not what the leader wrote`);
  }
}

/** Checks that the state belongs to the applied index of the database. */
async function checkState(storage: Storage, reference: Reference, clock: VirtualClock): Promise<void> {
  const index = storage.stateMachine.appliedState.index;
  const expected = reference.stateAt(index);
  if (expected === undefined) throw new Fault(`the database is at entry ${index}, which was never committed by itself`);
  const difference = stateDifference(await stateFacts(storage, clock), expected);
  expect(difference === undefined, () => `the database says that it is at entry ${index}, but has ${difference ?? ""}`);
  const { backend } = storage;
  backend.batch.range(backend.bucket(utf8Encode("key")), emptyBytes, undefined, (key, row) => {
    const hex = key.toHex();
    expect(reference.rows.get(hex) === row.toHex(), () => `row ${hex} was never written`);
  });
}

/** Checks that the member knows everything that its log proves, even if its hard state was lost. */
function checkRecovered(member: Member, { initial }: Storage): void {
  const { committed, applied, term } = member;
  expect(committed >= applied, () => `commit ${committed} is behind the applied ${applied}`);
  const last = initial.entries.at(-1)?.term ?? 0;
  expect(term >= last, () => `it starts in term ${term}, though its log has an entry of term ${last}`);
  // A leader proposes a change of members only after it has applied the one before.
  const changes = initial.entries.filter(({ type }) => type !== EntryType.normal);
  const proven = changes.at(-2)?.index ?? 0;
  expect(
    committed >= proven,
    () => `it starts with commit ${committed}, though a later change proves ${proven} committed`,
  );
}

/** Lets the member apply all committed entries, and receive the rest from its leader. */
async function replay(harness: MemberHarness, storage: Storage): Promise<void> {
  const { clock, reference } = harness;
  harness.adopt(storage);
  const { member } = harness;
  checkRecovered(member, storage);
  const compare = async (when: string): Promise<void> => {
    await clock.finish(storage.whenCompacted());
    const expected = reference.stateAt(member.applied);
    if (expected === undefined) throw new Fault(`${when} it is at entry ${member.applied}, which was never committed`);
    const difference = stateDifference(await stateFacts(storage, clock), expected);
    expect(difference === undefined, () => `${when} it has ${difference ?? ""} at entry ${member.applied}`);
    const rows = rowCount(storage);
    const meant = reference.rowCountAt(member.applied);
    expect(
      rows === (meant ?? rows),
      () => `${when} ${rows} rows are left at entry ${member.applied}, not ${meant ?? 0}`,
    );
  };
  await clock.runUntil(() => member.applied >= member.committed, "the log is replayed", 2000);
  await compare("after the replay");
  if (!member.stateMachine.membership.isRemoved(self)) {
    await harness.replicate();
    expect(harness.stopped === undefined, () => `it stopped: ${String(harness.stopped?.kind)}`);
    await compare("when it had everything");
  }
  await harness.stop();
}

/** Compares a start with the guarantees that the member had given. Returns what is wrong, or undefined. */
export function judgeRestart(facts: RestartOutcome, guarantees: Guarantees): string | undefined {
  if (facts.refused !== undefined) return `it refuses to start: ${facts.refused}`;
  if (facts.fault !== undefined) return facts.fault;
  const { log, hardState } = facts;
  if (isLogBehind(log, guarantees.log)) {
    return (
      `entries up to ${guarantees.log.index} of term ${guarantees.log.term} were acknowledged, ` +
      `but the log ends at ${log.index} of term ${log.term}`
    );
  }
  if (hardState.term < guarantees.term)
    return `term ${guarantees.term} was answered, but it wakes up in ${hardState.term}`;
  if (hardState.term > guarantees.term || guarantees.vote === noMember) return undefined;
  if (hardState.vote !== guarantees.vote) return `its vote in term ${guarantees.term} is forgotten`;
  return undefined;
}
