import { invariant, type LogIndex, type MemberId, type Term, utf8Encode } from "@quorate/base";
import type { VirtualClock } from "@quorate/base/testing";
import { Member, type MemberStopReason, silentMemberListener } from "@quorate/member";
import { openMember } from "@quorate/machine";
import { Storage } from "@quorate/datadir";
import { type Message, MessageType, newMessage } from "@quorate/raft";
import { GuaranteeLog, type Guarantees } from "./guarantees.ts";
import type { LogCommand } from "./log-commands.ts";
import type { RecordingDisk } from "./recording-disk.ts";
import type { Reference, SentSnapshot } from "./reference.ts";
import { leader, linkTo, runMemberOptions, portsOf, self, type RunSetting } from "./setting.ts";

/** Duration of an fsync on a recorded disk. */
export const syncMs = 1;

/**
 * Runs a production member on a recorded disk, and plays its leader. Records each guarantee that the member gives, with
 * the number of disk operations before it.
 */
export class MemberHarness {
  readonly disk: RecordingDisk;
  readonly clock: VirtualClock;
  readonly reference: Reference;
  readonly setting: RunSetting;
  readonly guaranteeLog: GuaranteeLog;
  stopped: MemberStopReason | undefined;
  #member: Member | undefined;
  /** Last index of the leader's log that was sent to the member. */
  #sent: LogIndex = 0;
  #acknowledged: LogIndex = 0;
  #votes: Term = 0;

  constructor(
    disk: RecordingDisk,
    clock: VirtualClock,
    reference: Reference,
    setting: RunSetting,
    guarantees?: Guarantees,
  ) {
    this.disk = disk;
    this.clock = clock;
    this.reference = reference;
    this.setting = setting;
    this.guaranteeLog = new GuaranteeLog(guarantees);
  }

  get member(): Member {
    invariant(this.#member !== undefined, "the member has not been booted");
    return this.#member;
  }

  #guarantee(more: Partial<Guarantees>): void {
    this.guaranteeLog.add(this.disk.journal.length, more);
  }

  /** Starts the member from its disk. */
  async boot(): Promise<void> {
    const options = runMemberOptions(this.setting);
    const ports = portsOf(this.setting, this.clock, this.disk);
    const storage = await this.clock.finish(openMember(options, ports));
    this.adopt(storage);
  }

  /** Starts the member with an open storage. */
  adopt(storage: Storage): void {
    const options = runMemberOptions(this.setting);
    const ports = portsOf(this.setting, this.clock, this.disk);
    const link = linkTo((message) => this.#onMessage(message));
    this.#member = new Member(options, ports, storage, link, {
      ...silentMemberListener,
      onStop: (reason) => void (this.stopped = reason),
    });
    // Every leader has the committed entries, but perhaps not the later ones.
    this.#sent = this.#member.committed;
    this.#acknowledged = 0;
    this.#member.start();
  }

  #onMessage(message: Message): void {
    const { type, term, index, reject, to } = message;
    switch (type) {
      case MessageType.appResp:
        if (reject) this.#guarantee({ term });
        else {
          this.#acknowledged = Math.max(this.#acknowledged, index);
          this.#guarantee({ term, log: { term: this.reference.leaderLogs.termAt(term, index), index } });
        }
        return;
      case MessageType.voteResp:
        if (reject) this.#guarantee({ term });
        else {
          this.#votes = Math.max(this.#votes, term);
          this.#guarantee({ term, vote: to });
        }
        return;
      case MessageType.vote:
        this.#guarantee({ term, vote: self });
        return;
      case MessageType.heartbeatResp:
        this.#guarantee({ term });
        return;
      default:
        return;
    }
  }

  /** Asks the member for its vote and waits for it. */
  async askVote(term: Term, candidate: MemberId = leader): Promise<void> {
    const { leaderLogs } = this.reference;
    this.member.step({
      ...newMessage(MessageType.vote, self, candidate, term),
      index: leaderLogs.lastIndex,
      logTerm: leaderLogs.termAt(leaderLogs.term, leaderLogs.lastIndex),
      // With this context, members vote even while they have a leader.
      context: utf8Encode("CampaignTransfer"),
    });
    await this.until(() => this.#votes >= term, `a vote in term ${term}`);
  }

  /** Makes `m2` the leader of the next term, with the member's vote. */
  async elect(term: Term, keep?: LogIndex): Promise<void> {
    await this.askVote(term);
    this.reference.leaderLogs.startTerm(term, keep);
    if (keep !== undefined) this.#sent = Math.min(this.#sent, keep);
    this.#acknowledged = Math.min(this.#acknowledged, this.#sent);
  }

  add(...commands: LogCommand[]): void {
    for (const command of commands) this.reference.leaderLogs.add(command);
  }

  /** Sends all new entries of the leader and the commit index, without waiting. */
  async send(commit: LogIndex): Promise<void> {
    const { leaderLogs } = this.reference;
    if (commit > this.reference.committed) await this.reference.commit(commit);
    const previous = this.#sent;
    this.#sent = leaderLogs.lastIndex;
    this.member.step({
      ...newMessage(MessageType.app, self, leader, leaderLogs.term),
      index: previous,
      logTerm: leaderLogs.termAt(leaderLogs.term, previous),
      entries: leaderLogs.entries(previous + 1, leaderLogs.lastIndex + 1),
      commit,
    });
    await this.clock.settle();
  }

  /** Sends all entries, and waits until the member has acknowledged and applied them. */
  async replicate(...commands: LogCommand[]): Promise<void> {
    this.add(...commands);
    const { lastIndex } = this.reference.leaderLogs;
    await this.send(lastIndex);
    await this.until(() => this.#acknowledged >= lastIndex, `entry ${lastIndex} is acknowledged`);
    await this.until(() => this.member.applied >= lastIndex, `entry ${lastIndex} is applied`);
  }

  /** Waits for a condition on the running member. */
  async until(condition: () => boolean, about: string): Promise<void> {
    await this.clock.runUntil(() => condition() || this.stopped !== undefined, about);
    if (condition() || this.stopped === undefined) return;
    const why = this.stopped.kind === "fatal" ? String(this.stopped.error) : this.stopped.kind;
    throw new Error(`the member stopped (${why}) before ${about}`);
  }

  /** Sends a snapshot, and waits until it is installed. The database comes first, as in the peer protocol. */
  async sendSnapshot({ snapshot, database }: SentSnapshot): Promise<void> {
    const { index } = snapshot.metadata;
    const sink = this.member.receiveDatabase(index);
    for (const chunk of database) await sink.write(chunk);
    await this.clock.finish(sink.commit());
    this.member.step({ ...newMessage(MessageType.snap, self, leader, this.reference.leaderLogs.term), snapshot });
    await this.until(() => this.#acknowledged >= index, `the snapshot at ${index} is acknowledged`);
    await this.until(() => this.member.applied >= index, `the snapshot at ${index} is installed`);
    this.#sent = Math.max(this.#sent, index);
  }

  /** Shuts the member down gracefully. */
  async stop(): Promise<void> {
    const { member } = this;
    await this.clock.finish(member.stop());
    this.#member = undefined;
  }

  /** Ends the process without any further work. */
  abandon(): void {
    this.#member?.abandon();
    this.#member = undefined;
  }
}
