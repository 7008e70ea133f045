import { invariant, type LogIndex, type MemberId } from "@quorate/base";
import type { VirtualClock } from "@quorate/base/testing";
import { Member, silentMemberListener } from "@quorate/member";
import { openMember } from "@quorate/machine";
import { MessageType, newMessage, type Snapshot } from "@quorate/raft";
import { KeyValueModel } from "@quorate/sim";
import { encodeV2Store } from "@quorate/state";
import { CrashImage } from "./disk-image.ts";
import { LeaderLogs } from "./leader-logs.ts";
import type { LogCommand } from "./log-commands.ts";
import { hashKvOf, keptRowCount, rowOfChange, rowsAt } from "./model-rows.ts";
import { RecordingDisk } from "./recording-disk.ts";
import { leader, linkTo, runMemberOptions, portsOf, self, type RunSetting } from "./setting.ts";
import { checksumOf, oldestRevision, rowCount, stateDifference, stateFacts, type StateFacts } from "./state-facts.ts";

/** A snapshot that a leader sends. */
export interface SentSnapshot {
  readonly snapshot: Snapshot;
  readonly database: readonly Uint8Array[];
}

/**
 * The expected state after each entry. A member on a disk without faults applies the entries one by one, and a naive
 * model checks its key-value state.
 */
export class Reference {
  readonly leaderLogs: LeaderLogs;
  readonly #member: Member;
  readonly #clock: VirtualClock;
  readonly #states: StateFacts[] = [];
  readonly #rowCounts: number[] = [];
  readonly #model: KeyValueModel = new KeyValueModel();
  readonly #removed: Set<MemberId> = new Set();
  /** Every row that was ever written to the `key` bucket. */
  readonly rows: Map<string, string> = new Map();

  private constructor(leaderLogs: LeaderLogs, member: Member, clock: VirtualClock) {
    this.leaderLogs = leaderLogs;
    this.#member = member;
    this.#clock = clock;
  }

  /** Creates a new cluster of three members. */
  static async start(clock: VirtualClock): Promise<Reference> {
    const disk = (): RecordingDisk => new RecordingDisk(CrashImage.empty(), { record: false });
    const born = await clock.finish(openMember(runMemberOptions({}), portsOf({}, clock, disk())));
    const leaderLogs = new LeaderLogs(born.initial.entries);
    await clock.finish(born.close());
    // A joining member receives the first entries one by one, which shows the state after each.
    const setting: RunSetting = { joins: true };
    const options = runMemberOptions(setting);
    const ports = portsOf(setting, clock, disk());
    const storage = await clock.finish(openMember(options, ports));
    const member = new Member(
      options,
      ports,
      storage,
      linkTo(() => undefined),
      silentMemberListener,
    );
    const reference = new Reference(leaderLogs, member, clock);
    reference.#states.push(await stateFacts(storage, clock));
    member.start();
    await reference.commit(leaderLogs.lastIndex);
    return reference;
  }

  /** Commits and applies the entries of the newest leader up to `commit`. */
  async commit(commit: LogIndex): Promise<void> {
    const { leaderLogs } = this;
    for (let index = this.#states.length; index <= commit; index++) {
      const entry = leaderLogs.entry(index);
      this.#member.step({
        ...newMessage(MessageType.app, self, leader, leaderLogs.term),
        index: index - 1,
        logTerm: leaderLogs.termAt(leaderLogs.term, index - 1),
        entries: [entry],
        commit: index,
      });
      await this.#applied(index);
    }
  }

  /** Waits until an entry is applied, and records the state after it. */
  async #applied(index: LogIndex): Promise<void> {
    const { storage } = this.#member;
    await this.#clock.runUntil(() => this.#member.applied >= index, `entry ${index} is applied`);
    await this.#clock.finish(storage.whenCompacted());
    const facts = await stateFacts(storage, this.#clock);
    const entry = this.leaderLogs.entry(index);
    const command = this.leaderLogs.command(entry);
    const knownChanges = this.#model.changes.length;
    this.#model.commit(entry);
    const { revision, compactRevision } = this.#model;
    const expected = {
      revision,
      compactRevision,
      hash: hashKvOf(this.#model),
      past: checksumOf(rowsAt(this.#model, oldestRevision(compactRevision))),
      members: facts.members,
      tables: facts.tables,
    };
    const rows = rowCount(storage);
    const expectedRows = keptRowCount(this.#model);
    const difference =
      stateDifference(facts, expected) ?? (rows === expectedRows ? undefined : `${rows} rows, not ${expectedRows}`);
    invariant(difference === undefined, "the naive model disagrees with the reference", () => ({
      index,
      difference,
      command: command?.kind,
    }));
    this.#checkMembers(command);
    this.#rowCounts[index] = rows;
    for (const change of this.#model.changes.slice(knownChanges)) {
      const [key, row] = rowOfChange(change);
      this.rows.set(key.toHex(), row.toHex());
    }
    this.#states.push(facts);
  }

  /** Checks that no removed member returns. */
  #checkMembers(command: LogCommand | undefined): void {
    if (command?.kind === "remove") this.#removed.add(command.member);
    for (const { id } of this.#member.stateMachine.membership.list()) {
      invariant(!this.#removed.has(id), "a removed member is back", () => ({ id }));
    }
  }

  /** Whether the log has removed the recorded member. Its own log ends there. */
  get isRemoved(): boolean {
    return this.#member.stateMachine.membership.isRemoved(self);
  }

  get committed(): LogIndex {
    return this.#states.length - 1;
  }

  /** Returns the state after an entry, or undefined when it was never committed. */
  stateAt(index: LogIndex): StateFacts | undefined {
    return this.#states[index];
  }

  /** Returns the number of rows in the `key` bucket after an entry and all compactions. */
  rowCountAt(index: LogIndex): number | undefined {
    return this.#rowCounts[index];
  }

  /** Returns a snapshot of the committed state. */
  async snapshot(): Promise<SentSnapshot> {
    const { storage } = this.#member;
    await this.#clock.finish(storage.backend.commit());
    const { stateMachine } = storage;
    const { index, term } = stateMachine.appliedState;
    const confState = stateMachine.appliedState.confState ?? stateMachine.membership.confState();
    const opened = storage.backend.snapshot();
    const database = [...opened.chunks(16 * 1024)].map((chunk) => chunk.slice());
    opened.close();
    return {
      snapshot: { data: encodeV2Store(stateMachine.membership), metadata: { index, term, confState } },
      database,
    };
  }
}
