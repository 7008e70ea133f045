import { type LogIndex, type MemberId, noMember, type Term } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { Storage } from "@quorate/datadir";
import { type ConfState, type HardState, type Message, MessageType } from "@quorate/raft";
import type { Host } from "../network/host.ts";
import { Amnesia } from "./amnesia.ts";
import { CommittedDurable } from "./committed-durable.ts";
import { ConfigLag } from "./config-lag.ts";
import { ConfigOverlap, type Electable } from "./config-overlap.ts";
import { ElectionSafety } from "./election-safety.ts";
import { LeaderCompleteness } from "./leader-completeness.ts";
import { LogMatching } from "./log-matching.ts";
import { MembershipAgreement } from "./membership-agreement.ts";
import { Monotonicity } from "./monotonicity.ts";
import { OneChange } from "./one-change.ts";
import { Order } from "./order.ts";
import { ProposalTerms } from "./proposal-terms.ts";
import { Reads } from "./reads.ts";
import { Resources } from "./resources.ts";
import { ReadQuorum } from "./read-quorum.ts";
import { StateMachineSafety } from "./state-machine-safety.ts";
import { DurablePromises } from "./durable-promises.ts";
import { isChange, type GlobalLog, type LoggedEntry } from "./global-log.ts";
import type { LogReader, MemberLog } from "../machine/member-log.ts";
import type { KeyValueModel } from "./key-value-model.ts";
import type { SimNode } from "../machine/node.ts";
import { check } from "./violation.ts";

/** Bound for the pending proposals of one member. The clients of a run never have that many. */
const waitingMax = 10_000;

/** State of a running member after its last event. */
class MemberView {
  readonly member: Member;
  stateMachine: Member["stateMachine"];
  term: Term;
  commit: LogIndex;
  applied: LogIndex;
  lead: MemberId = noMember;
  config: ConfState;
  /** Index of the last change of members that the member applied. */
  changeIndex: LogIndex;

  constructor(member: Member, config: ConfState, changeIndex: LogIndex) {
    this.member = member;
    this.stateMachine = member.stateMachine;
    this.term = member.term;
    this.commit = member.committed;
    this.applied = member.applied;
    this.config = config;
    this.changeIndex = changeIndex;
  }
}

/**
 * Runs the checks of all invariants: for each entry and hard state that is written, for each sync that ends, for each
 * message, and for each member after its events.
 */
export class InvariantChecks {
  readonly elections: ElectionSafety = new ElectionSafety();
  readonly reads: Reads;
  readonly amnesia: Amnesia;
  readonly proposals: ProposalTerms;
  /** The term that each member leads, according to its messages. */
  readonly #leading: Map<string, Term> = new Map();
  readonly #globalLog: GlobalLog;
  readonly #model: KeyValueModel;
  readonly #matching: LogMatching = new LogMatching();
  readonly #completeness: LeaderCompleteness;
  readonly #state: StateMachineSafety;
  readonly #durable: CommittedDurable = new CommittedDurable();
  readonly #monotonicity: Monotonicity = new Monotonicity();
  readonly #order: Order = new Order();
  readonly #lag: ConfigLag = new ConfigLag();
  readonly #overlap: ConfigOverlap = new ConfigOverlap();
  readonly #oneChange: OneChange;
  readonly #agreement: MembershipAgreement;
  readonly #resources: Resources = new Resources();
  readonly #promises: DurablePromises = new DurablePromises();
  readonly #readQuorum: ReadQuorum = new ReadQuorum();
  readonly #views: Map<string, MemberView> = new Map();
  readonly #ids: Map<string, MemberId> = new Map();
  readonly #logs: Map<MemberId, MemberLog> = new Map();

  constructor(globalLog: GlobalLog, model: KeyValueModel) {
    this.#globalLog = globalLog;
    this.#model = model;
    this.#completeness = new LeaderCompleteness(globalLog);
    this.#state = new StateMachineSafety(globalLog, model);
    this.#oneChange = new OneChange(globalLog);
    this.#agreement = new MembershipAgreement();
    this.reads = new Reads(model);
    this.proposals = new ProposalTerms(globalLog);
    this.amnesia = new Amnesia(globalLog);
  }

  readerOf(node: SimNode): LogReader {
    const { name } = node;
    return {
      onEntry: (entry, hash, previousTerm) => {
        this.#matching.onEntry(name, entry, hash, previousTerm);
        this.#oneChange.onEntry(name, node.log, entry);
        this.proposals.onEntry(name, entry);
      },
      onTruncate: (index) => {
        const leads = this.#leading.get(name) === node.member?.term && node.member?.isLeader === true;
        this.#monotonicity.onTruncate(name, leads, index);
      },
      onHardState: (state, before) => {
        this.#monotonicity.onHardState(name, state, before);
        this.#noticeCommit(node);
      },
      onDurable: () => {
        const id = this.#ids.get(name);
        const { term, vote } = node.log.durableState;
        if (id === undefined || vote === noMember) return;
        this.elections.onVote(id, term, vote);
        this.#monotonicity.onVote(name, id, term, vote);
      },
    };
  }

  onBoot(node: SimNode, storage: Storage, durableBefore: HardState): void {
    const { member, name, log } = node;
    if (member === undefined) return;
    this.#ids.set(name, member.id);
    this.#logs.set(member.id, log);
    this.#leading.delete(name);
    const { initial } = storage;
    this.#monotonicity.onBoot(name, durableBefore, initial.hardState);
    this.#order.onProgress(name, {
      snapshot: initial.snapshotIndex,
      applied: member.applied,
      commit: member.committed,
    });
    const config = member.raftStatus().config;
    this.#lag.onBoot(name, log, member.term, member.committed);
    const view = new MemberView(member, config, this.#lastChange(log, member.applied));
    this.#views.set(name, view);
    this.#onCommit(node, view.commit, config);
    this.#state.onCommitted(name, log, 0, view.applied);
    if (view.applied <= this.#model.index) this.#state.checkAll(name, member.stateMachine.store, view.applied);
    const { membership, appliedState } = member.stateMachine;
    if (view.changeIndex > 0)
      this.#agreement.onConfig(name, view.changeIndex, membership, appliedState.confState ?? config);
  }

  /** A sole voter can answer its clients before it has sent or stored the commit. */
  onEnding(node: SimNode): void {
    this.#noticeCommit(node, this.#views.get(node.name)?.config);
  }

  onDown(node: SimNode): void {
    this.#views.delete(node.name);
    this.#leading.delete(node.name);
  }

  /** Returns the ID of the member on a node, or undefined before its first start. */
  idOf(node: SimNode): MemberId | undefined {
    return this.#ids.get(node.name);
  }

  /** A fault has taken data from a disk. Later checks do not expect the old votes and entries there. */
  onDataLoss(node: SimNode): void {
    const id = this.#ids.get(node.name);
    if (id === undefined) return;
    this.amnesia.forget(id);
    this.#monotonicity.forget(id);
  }

  #lastChange(log: MemberLog, upTo: LogIndex): LogIndex {
    for (let index = upTo; index > 0; index--) {
      const entry = this.#globalLog.committed(index) ?? log.entryAt(index);
      if (entry !== undefined && isChange(entry)) return index;
    }
    return 0;
  }

  onSend(from: Host, message: Message): void {
    const node = from as SimNode;
    const { log } = node;
    this.#noticeCommit(node);
    switch (message.type) {
      case MessageType.heartbeat:
        this.#readQuorum.onHeartbeat(message.from, message.term, message.context);
        this.#onLeads(node, message.from, message.term);
        this.#promises.onHeartbeat(node.name, message.to, message.commit);
        return;
      case MessageType.app:
      case MessageType.snap:
        this.#onLeads(node, message.from, message.term);
        return;
      case MessageType.heartbeatResp:
        this.#readQuorum.onEcho(message.from, message.to, message.term, message.context);
        return;
      case MessageType.appResp:
        if (!message.reject) this.#onAcknowledge(node, message);
        return;
      case MessageType.preVote:
      case MessageType.vote:
        this.#onCampaign(node, message);
        return;
      case MessageType.voteResp:
        if (message.reject) return;
        this.elections.onVote(message.from, message.term, message.to);
        this.#monotonicity.onVote(node.name, message.from, message.term, message.to);
        this.amnesia.onVote(node.name, message.from, log);
        this.#promises.onVote(node.name, log, message.term, message.to);
        return;
      case MessageType.prop:
        this.proposals.onForwarded(node.name, node.member?.term ?? 0, message);
        return;
      case MessageType.readIndex:
        for (const { data } of message.entries) this.#readQuorum.onAsk(data, this.#globalLog.commit);
        return;
      case MessageType.readIndexResp:
        this.#onConfirm(node, message);
        return;
      default:
    }
  }

  #onAcknowledge(node: SimNode, message: Message): void {
    const { from, term, index } = message;
    const { log, name } = node;
    this.amnesia.onAcknowledge(from, index, log.termAt(index));
    this.#promises.onAcknowledge(name, from, log, { term, index });
  }

  #onCampaign(node: SimNode, message: Message): void {
    const { member, log, name } = node;
    if (member === undefined) return;
    const { role, term, applied, commit } = member.raftStatus();
    const isVote = message.type === MessageType.vote;
    // The candidate's own vote counts only when it is durable. This message need not wait for that.
    if (isVote) this.#lag.onCandidate(name, log, member.applied, message.index);
    // The sender may have given up while the message waited.
    const goesOn = isVote ? role === "candidate" && message.term === term : role === "preCandidate";
    if (goesOn) this.#lag.onCampaign(name, log, applied, commit);
  }

  #onConfirm(node: SimNode, message: Message): void {
    const { member } = node;
    const [entry] = message.entries;
    if (member === undefined || entry === undefined) return;
    const read = { context: entry.data, index: message.index };
    this.#readQuorum.onConfirm(message.from, message.term, read, member.raftStatus().config);
  }

  #onLeads(node: SimNode, id: MemberId, term: Term): void {
    if (this.#leading.get(node.name) === term) return;
    this.#leading.set(node.name, term);
    this.elections.onLeader(id, term);
    this.proposals.onLeader(node.name, term);
    if (node.member !== undefined) this.elections.onElected(id, term, node.member.raftStatus().config);
    this.#completeness.onLeader(node.name, node.log, term);
  }

  /** A leader commits in the event in which it sends and stores that commit. Its process may not live to the end of it. */
  #noticeCommit(node: SimNode, config?: ConfState): void {
    const { member, name, log } = node;
    if (member?.isLeader !== true || member.committed <= this.#globalLog.commit) return;
    this.#completeness.onLeaderCommits(name, log, member.term, member.committed);
    this.#onCommit(node, member.committed, config ?? member.raftStatus().config);
  }

  /** Adds newly committed entries to the global log and the model. */
  #onCommit(node: SimNode, commit: LogIndex, config: ConfState): void {
    if (commit <= this.#globalLog.commit) return;
    const { member, log } = node;
    check(
      member?.isLeader === true || log.termAt(commit) === 1,
      "I5",
      () => `${node.name} takes entry ${commit} for committed, and leaders have committed ${this.#globalLog.commit}`,
    );
    let last: LoggedEntry | undefined;
    for (let index = this.#globalLog.commit + 1; index <= commit; index++) {
      // Followers may have written an entry before the leader has. Then it is of the leader's term.
      const entry = index <= log.last ? log.entryAt(index) : this.#globalLog.find(index, member?.term ?? 0);
      check(entry !== undefined, "I7", () => `${node.name} commits entry ${index}, which its log does not hold`);
      this.#globalLog.commitNext(entry);
      this.#model.commit(entry);
      this.proposals.onCommitted(entry);
      last = entry;
    }
    // The first entries of a new cluster are committed from the start.
    if (last !== undefined && last.term > 1) this.#durable.onCommit(last, config, this.#logs);
  }

  /** Checks what an event has changed on a member. */
  afterEvent(node: SimNode): void {
    const { member } = node;
    if (member === undefined) return;
    const view = this.#views.get(node.name);
    if (view === undefined || view.member !== member) return;
    const { committed, applied, term, lead } = member;
    if (committed === view.commit && applied === view.applied && term === view.term && lead === view.lead) return;
    const { name, log } = node;
    this.#monotonicity.onProgress(name, "term", view.term, term);
    this.#monotonicity.onProgress(name, "commit index", view.commit, committed);
    this.#monotonicity.onProgress(name, "applied index", view.applied, applied);
    view.term = term;
    view.lead = lead;
    const leads = lead === member.id && member.raftStatus().role === "leader";
    if (leads) this.#onLeads(node, lead, term);
    if (committed !== view.commit) {
      if (leads) this.#completeness.onLeaderCommits(name, log, term, committed);
      // A turn commits before it applies, so a change of this event does not count yet.
      this.#onCommit(node, committed, view.config);
      view.commit = committed;
    }
    if (applied !== view.applied) this.#onApplied(node, member, view, applied);
    this.#order.onProgress(name, { snapshot: 0, applied, commit: committed });
  }

  #onApplied(node: SimNode, member: Member, view: MemberView, applied: LogIndex): void {
    const { name, log } = node;
    const { store, membership } = member.stateMachine;
    this.#state.onCommitted(name, log, view.applied, applied);
    node.disk.withoutReadFaults(() => {
      if (member.stateMachine === view.stateMachine) this.#state.onApplied(name, store, view.applied, applied);
      else this.#state.checkAll(name, store, applied);
    });
    this.#order.onApplied(name, log, applied);
    const changeIndex = this.#lastChange(log, applied);
    if (changeIndex !== view.changeIndex || member.stateMachine !== view.stateMachine) {
      view.config = member.raftStatus().config;
      // While another snapshot waits for its installation, raft is ahead of the state. The stored configuration
      // belongs to the state.
      const isInstalling = member.counters().snapshotsInstalling > 0 || member.raftStatus().firstIndex > applied + 1;
      const stored = isInstalling ? (member.stateMachine.appliedState.confState ?? view.config) : view.config;
      this.#agreement.onConfig(name, changeIndex, membership, stored);
      view.changeIndex = changeIndex;
      this.#checkOverlap();
    }
    view.stateMachine = member.stateMachine;
    view.applied = applied;
    this.#resources.onSample(name, "proposals", member.counters().proposalsPending, waitingMax);
    this.#resources.onApplied(name, member);
  }

  /** Compares the configurations of all members that could be elected now. */
  #checkOverlap(): void {
    const { commit } = this.#globalLog;
    const last = this.#globalLog.committed(commit);
    const electable: Electable[] = [];
    for (const [name, view] of this.#views) {
      const log = this.#logs.get(view.member.id);
      // A member does not campaign while it knows of a committed change that it has not applied.
      if (log === undefined || last === undefined || log.termAt(commit) !== last.term) continue;
      if (this.#lastChange(log, view.commit) !== view.changeIndex) continue;
      electable.push({ name, config: view.config });
    }
    this.#overlap.onConfigs(electable);
  }
}
