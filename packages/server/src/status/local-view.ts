/** The status of the cluster from the evidence of this member. */
import { resolve } from "node:path";
import {
  actionOf,
  type ClusterStatusResponse,
  countVoters,
  type Fence,
  fenceOfRow,
  halvesOf,
  hasQuorum,
  isAddition,
  type MemberEdit,
  type MemberHealth,
  type MemberRole,
  type Slowness,
  transferText,
  waitsForDisks,
  writeStallText,
} from "@quorate/api";
import { hexId, type LogIndex, type MemberId, noMember } from "@quorate/base";
import { handshakeFence, type Member, type MemberOptions } from "@quorate/member";
import { isPendingVoter, isSpare, isStandby, type RemoteMember, zoneOf } from "@quorate/datadir";
import type { ProgressStatus } from "@quorate/raft";
import type { DiskState } from "../disk/stall-detector.ts";
import { runsUnderUnit } from "./advised-flags.ts";
import { type HealthFacts, judge } from "./member-state.ts";
import { PeerRecords } from "./peer-records.ts";
import type { PeerViewAnswer } from "./peer-views.ts";
import { waitingSuccessor } from "./successors.ts";

export type PeerViewAnswers = ReadonlyMap<MemberId, PeerViewAnswer>;

type KnownMember = RemoteMember & { readonly zone?: string };

/** The evidence about one member, with the facts that its row shows. */
interface Findings extends Pick<HealthFacts, "silence" | "stall"> {
  readonly fence: Fence | undefined;
  readonly outdatedKey: string;
  readonly isDiskSlow: boolean;
  readonly slowness: readonly Slowness[];
  readonly index: LogIndex | undefined;
  readonly zone: string | undefined;
  readonly isForeign: boolean;
  readonly holds: Pick<MemberHealth, "lastTerm" | "lastIndex" | "revision">;
  readonly commandLine: Partial<
    Pick<MemberOptions, "accessFlags" | "startFlags" | "dataDir"> & {
      contacts: string | undefined;
      isUnderUnit: boolean;
    }
  >;
}

/** Voters that answer count as a quorum for this many election timeouts without a leader. */
const electionTimeouts = 4;
/** Writes stand still when no entry was committed for both of these times. */
const stalledAfter = { electionTimeouts: 3, ms: 3000 } as const;

export const viewIn = (answer: PeerViewAnswer | undefined): ClusterStatusResponse | undefined =>
  answer?.kind === "answer" && answer.value !== "unimplemented" ? answer.value : undefined;

const rowIn = (answer: PeerViewAnswer | undefined, id: MemberId): MemberHealth | undefined =>
  viewIn(answer)?.members.find((row) => row.id === id);

/** Fills in a member's name, client URLs and zone from the peers' answers. An empty directory does not know them. */
function withAttributes(one: RemoteMember, answers: PeerViewAnswers): KnownMember {
  if (one.clientUrls.length > 0) return one;
  const told = [...answers.values()].map((answer) => rowIn(answer, one.id)).find((row) => row?.clientUrls.length);
  return told === undefined ? one : { ...one, name: told.name, clientUrls: told.clientUrls, zone: told.zone };
}

function missingGuarantees(rows: readonly MemberHealth[]): string[] {
  const names = rows.filter(({ isForeign }) => isForeign).map(({ name, id }) => name || id.toString(16));
  if (names.length === 0) return [];
  return [
    `These members run etcd: ${names.join(", ")}. Each counts as a zone of its own.`,
    "They are not fenced after a wiped disk or an older copy, and they fence nobody.",
    "While one of them is a voter, a new voter counts for the quorum as soon as it is added.",
  ];
}

/**
 * Names the voters without an answer if they may complete a quorum. Otherwise the text is empty. It is empty too if a voter
 * has no leader, because that is the verdict of Raft, and not of a question.
 */
export function quorumDoubt(
  rows: readonly MemberHealth[],
  answers: PeerViewAnswers,
  own: { id: MemberId; leader: MemberId },
): string {
  const voters = rows.filter(({ role, state }) => role === "voter" && state !== "fenced");
  if (voters.some(({ id }) => (id === own.id ? own : viewIn(answers.get(id)))?.leader === noMember)) return "";
  const mayVote = (row: MemberHealth) => ({
    zone: "",
    isHealthy: voters.includes(row) && answers.get(row.id)?.kind !== "closed",
  });
  if (!hasQuorum(halvesOf(rows).map((half) => half.map(mayVote)))) return "";
  const texts = voters.flatMap(({ id, name }) => {
    const answer = answers.get(id);
    return answer?.kind === "unknown" ? `${name || hexId(id)}: ${answer.why}` : [];
  });
  return texts.sort().join("; ");
}

export interface ViewParts {
  /** Returns the start of the connection to a member, or 0. */
  activeSince(id: MemberId): number;
  readonly dialError: (id: MemberId) => string | undefined;
  readonly diskState: () => DiskState;
  readonly slowness?: () => readonly Slowness[];
  /** Why this member refuses clients, if its cluster key is the cause. */
  readonly outdatedKey?: () => string | undefined;
}

export class LocalView {
  readonly records: PeerRecords = new PeerRecords();
  readonly #member: Member;
  readonly #parts: ViewParts;
  readonly #isUnderUnit: boolean = runsUnderUnit();
  /** The commit index at the last two rounds. A member that lacks the older one is behind. */
  #commits: readonly [older: LogIndex, newer: LogIndex] = [0, 0];
  #leaderSeenMs: number = Number.NEGATIVE_INFINITY;
  /** For how long entries have waited at this commit index. It counts ticks, so a pause of this process adds nothing. */
  #uncommitted = { commit: 0, ms: 0 };

  constructor(member: Member, parts: ViewParts) {
    this.#member = member;
    this.#parts = parts;
  }

  /** The members. One that joins knows them from its start before its log contains them. */
  get members(): readonly RemoteMember[] {
    const { stateMachine, storage, id, options } = this.#member;
    const applied = stateMachine.membership.list();
    if (storage.remotes.length === 0 || stateMachine.membership.get(id) !== undefined) return applied;
    const self = { id, name: options.name, peerUrls: options.advertisePeerUrls, clientUrls: [], isLearner: true };
    return [...storage.remotes, self];
  }

  /** The leader, if it is in contact with this member. Raft forgets it only at the election timeout. */
  get leader(): MemberId {
    const { lead, id } = this.#member;
    return lead === noMember || lead === id || this.#isHeard(lead) ? lead : noMember;
  }

  /** Tells whether this member leads, and is to give the learner `id` a vote as soon as that is ready. */
  awaitsVote(id: MemberId): boolean {
    const { isLeader, operations, stateMachine } = this.#member;
    if (!isLeader || stateMachine.membership.get(id)?.isLearner !== true) return false;
    const gains = (edit: MemberEdit): boolean => edit.id === id && ["add", "promote"].includes(actionOf(edit));
    return isPendingVoter(stateMachine, id) || operations.running?.plan?.edits.some(gains) === true;
  }

  /** Call this about once a second. */
  onRound(): void {
    this.#commits = [this.#commits[1], this.#member.committed];
  }

  /** Call this at each heartbeat. */
  onTick(): void {
    const { committed, lastIndex, lead, options } = this.#member;
    const isWaiting = lead !== noMember && committed < lastIndex && committed === this.#uncommitted.commit;
    this.#uncommitted = { commit: committed, ms: isWaiting ? this.#uncommitted.ms + options.heartbeatMs : 0 };
  }

  /** Whether entries have waited so long for their commit that the status may report a write stall. */
  get isCommitLate(): boolean {
    const { committed, options } = this.#member;
    const limitMs = Math.max(stalledAfter.ms, stalledAfter.electionTimeouts * options.electionMs);
    return this.#uncommitted.commit === committed && this.#uncommitted.ms >= limitMs;
  }

  /**
   * Describes a write stall, or returns an empty text. Only the leader knows which voters lack its entries. A follower
   * relies on the members' states, because its own slow disk can hold its commit index back too.
   */
  #writeStall(rows: readonly MemberHealth[], progress: readonly ProgressStatus[]): string {
    if (!this.isCommitLate) return "";
    const { committed, isLeader } = this.#member;
    const isAwaited = ({ id, state }: MemberHealth): boolean =>
      isLeader
        ? progress.some((one) => one.id === id && one.match <= committed)
        : state !== "healthy" && waitsForDisks(rows);
    return writeStallText(rows.filter((row) => row.role === "voter" && isAwaited(row)));
  }

  #heardMs(id: MemberId): number {
    return this.#member.identity.peer(id).heardMs || Number.NEGATIVE_INFINITY;
  }

  /**
   * Tells whether a peer was heard recently. Use it only between the leader and the others, which exchange heartbeats.
   * The limit is shorter without a connection, because a process that exits closes its connections.
   */
  #isHeard(id: MemberId): boolean {
    const { clock, options } = this.#member;
    const limitMs =
      this.#parts.activeSince(id) > 0 ? Math.max(1500, 1.5 * options.electionMs) : 2 * options.heartbeatMs;
    return clock.nowMs() - this.#heardMs(id) <= limitMs;
  }

  /** @param answers what the other members have just said. The leader needs none. */
  status(answers: PeerViewAnswers = new Map()): ClusterStatusResponse {
    const member = this.#member;
    const nowMs = member.clock.nowMs();
    const raft = member.raftStatus();
    const { leader } = this;
    const members = this.members.map((one) => withAttributes(one, answers));
    if (leader !== noMember) this.#leaderSeenMs = nowMs;
    const findings = members.map(({ id }) =>
      id === member.id
        ? this.#ofSelf(raft.lastIndex, answers)
        : this.#ofPeer(
            id,
            raft.progress.find((progress) => progress.id === id),
            answers,
          ),
    );
    // Without a leader, the longest log shows which member is the best one to keep.
    const compared = findings.filter(
      ({ fence }) => leader === noMember && (fence === undefined || fence.kind === "copy"),
    );
    const indexes = compared.map(({ index }) => index ?? 0);
    const commitIndex = Math.max(raft.commit, ...indexes);
    const rows = members.map((one, at) => this.#row(one, findings[at] as Findings, commitIndex));
    const counted = (half: readonly MemberHealth[]) =>
      half.map(({ id }) => {
        const found = findings[members.findIndex((one) => one.id === id)];
        return { zone: "", isHealthy: found !== undefined && found.fence === undefined && found.silence === undefined };
      });
    const isLed = nowMs - this.#leaderSeenMs <= electionTimeouts * member.options.electionMs;
    const isQuorate = isLed && hasQuorum(halvesOf(rows).map(counted));
    return {
      header: { clusterId: member.clusterId, memberId: member.id, revision: 0, raftTerm: raft.term },
      leader: isQuorate || leader !== member.id ? leader : noMember,
      ...countVoters(rows, isQuorate),
      quorumDoubt:
        isQuorate || member.identity.branches.isStopped ? "" : quorumDoubt(rows, answers, { id: member.id, leader }),
      writeStall: isQuorate ? this.#writeStall(rows, raft.progress) : "",
      choice: member.identity.branches.choice ?? "",
      alarms: [...member.stateMachine.alarms.list()],
      listsAlarms: true,
      leaderLosses: [],
      refusedClients: [],
      expiringCertificates: [],
      members: rows,
      commitIndex,
      missingGuarantees: missingGuarantees(rows),
      operation: member.operations.running?.id ?? "",
      connections: [],
      clusterKey: undefined,
      policy: isQuorate ? member.policy.status() : undefined,
    };
  }

  /** Returns why another member has fenced `id`. The word of a member that is fenced here does not count. */
  #fenceIn(answers: PeerViewAnswers, id: MemberId): Fence | undefined {
    const trusted = [...answers].filter(([from]) => from === id || this.#fenceOf(from) === undefined);
    const row = trusted.map(([, answer]) => rowIn(answer, id)).find((one) => one?.state === "fenced");
    return row && fenceOfRow(row);
  }

  #fenceOf(id: MemberId): Fence | undefined {
    const { identity } = this.#member;
    const { hasConflict, fence, handshake } = identity.peer(id);
    if (fence?.kind === "outdated") return fence;
    // A wiped member is in conflict with all others, but the fault is its own.
    if (hasConflict && identity.fence === undefined) return fence;
    // A copy that has stopped is only unreachable.
    return this.#isHeard(id) && handshake !== undefined ? handshakeFence(handshake) : undefined;
  }

  #ofSelf(index: LogIndex, answers: PeerViewAnswers): Findings {
    const { id, options, clock, identity, lastTerm, stateMachine } = this.#member;
    this.records.of(id).contactMs = clock.nowMs();
    const fence = identity.fence ?? this.#fenceIn(answers, id);
    const holds = { lastTerm, lastIndex: index, revision: stateMachine.store.revision };
    const disk = this.#parts.diskState();
    const ofDisk = { stall: disk.kind === "stalled" ? disk.reason : undefined, isDiskSlow: disk.kind !== "working" };
    return {
      fence,
      silence: undefined,
      ...ofDisk,
      index,
      slowness: this.#parts.slowness?.() ?? [],
      zone: options.zone ?? "",
      isForeign: false,
      holds,
      commandLine: {
        ...options,
        contacts: options.seedPeers,
        dataDir: resolve(options.dataDir),
        isUnderUnit: this.#isUnderUnit,
      },
      outdatedKey: this.#parts.outdatedKey?.() ?? "",
    };
  }

  /** @param progress defined while this member leads. */
  #ofPeer(id: MemberId, progress: ProgressStatus | undefined, answers: PeerViewAnswers): Findings {
    const record = this.records.of(id);
    const answer = answers.get(id);
    const view = viewIn(answer);
    const own = rowIn(answer, id);
    const { leader } = this;
    // Any program can answer 404. Only a member has Raft's connections.
    const hasAnswered = view !== undefined || (answer?.kind === "answer" && this.#parts.activeSince(id) > 0);
    record.contactMs = Math.max(record.contactMs, hasAnswered ? this.#member.clock.nowMs() : this.#heardMs(id));
    let silence: string | undefined;
    if (progress !== undefined || id === leader)
      silence = this.#isHeard(id) ? undefined : "it does not answer the leader";
    else if (answer?.kind === "unknown" && answer.isLate) silence = answer.why;
    else if (!hasAnswered) silence = `it does not answer ${this.#member.options.name}`;
    else if (leader !== noMember && view?.leader === noMember) {
      silence = "it runs, but it has no contact with the leader";
    }
    const { trust, handshake, hasConflict } = this.#member.identity.peer(id);
    const isForeign = trust === "etcd";
    let index = isForeign && silence === undefined ? undefined : record.index;
    if (trust === "fenced" && own === undefined) index = hasConflict ? undefined : handshake?.lastIndex;
    // A new leader knows no position until the member has answered.
    else if (progress !== undefined && progress.match > 0) index = progress.match;
    else if (id === leader) index = this.#member.committed;
    else if (view !== undefined && own !== undefined) index = view.commitIndex - own.lagEntries;
    const fence = this.#fenceOf(id) ?? this.#fenceIn(answers, id);
    // The log of a fenced member does not grow, so its handshake stays right.
    const { lastTerm = 0, lastIndex = 0 } = own ?? (fence === undefined ? undefined : handshake) ?? {};
    const holds = { lastTerm, lastIndex, revision: own?.revision || (handshake?.revision ?? 0) };
    const ofDisk = { stall: record.stallAt(this.#member.clock.nowMs()), isDiskSlow: own?.isDiskSlow ?? false };
    return {
      fence,
      silence,
      ...ofDisk,
      index,
      slowness: own?.slowness ?? record.slownessAt(this.#member.clock.nowMs()),
      zone: own?.zone ?? handshake?.zone,
      isForeign,
      holds,
      commandLine: own ?? {},
      outdatedKey: silence === undefined ? (own ?? record).outdatedKey : "",
    };
  }

  /**
   * Returns how long a member has lacked a committed entry. Only the leader knows what is committed. A follower counts
   * from the leader's last status, unless the leader runs etcd and gives none.
   */
  #lagMs(id: MemberId, { index, silence }: Findings): number {
    const { clock, commitTimes, identity, isLeader } = this.#member;
    const nowMs = clock.nowMs();
    const { currentMs = nowMs } = this.records.of(id);
    const isInformed = isLeader || identity.peer(this.leader).trust === "etcd";
    if (!isInformed || (index === undefined && silence !== undefined)) return nowMs - currentMs;
    const missing = index === undefined ? undefined : commitTimes.after(index);
    if (missing === undefined) return 0;
    return nowMs - (missing.isEarlier ? Math.min(missing.atMs, currentMs) : missing.atMs);
  }

  #row(one: KnownMember, found: Findings, commitIndex: LogIndex): MemberHealth {
    const member = this.#member;
    const { id } = one;
    const nowMs = member.clock.nowMs();
    const record = this.records.of(id);
    record.onConnection(this.#parts.activeSince(id));
    const { trust, startsMs, handshake } = member.identity.peer(id);
    // Members of etcd do not name their processes, so each new connection counts.
    const restartsMs = trust === "etcd" ? record.reconnectedMs : startsMs.slice(1);
    const isMet = Number.isFinite(record.contactMs);
    const asLearner = isPendingVoter(member.stateMachine, id) ? "pending-voter" : "learner";
    const role: MemberRole = one.isLearner ? asLearner : "voter";
    const isLed = this.leader !== noMember;
    const planned = member.operations.running?.plan?.edits.find((edit) => edit.id === id && isAddition(edit));
    const sent = member.transferTo(id);
    // A new member with open streams has started, even if its handshake does not pass.
    const isBlocked = one.name === "" && this.#parts.activeSince(id) > 0 && sent?.obstacle === "blocked";
    const { state, reason } = judge({
      ...found,
      fence: found.fence?.reason,
      silence: isBlocked ? undefined : found.silence,
      dialError: this.#parts.dialError(id),
      // The first members have their names from the flags.
      isNew: one.name === "" || (one.clientUrls.length === 0 && !isMet),
      isBehind: isLed && (found.index ?? (member.isLeader ? 0 : commitIndex)) < this.#commits[0],
      restartsAgoMs: restartsMs.map((ms) => nowMs - ms),
    });
    const transfer = state === "catching-up" ? sent : undefined;
    return {
      id,
      name: one.name || (id === member.id ? member.options.name : (planned?.member ?? handshake?.name ?? "")),
      role,
      half: member.stateMachine.membership.halfOf(id),
      zone: found.zone || zoneOf(member.stateMachine, id) || (one.zone ?? ""),
      state,
      reason: transfer === undefined ? reason : transferText(transfer),
      fenceKind: state === "fenced" ? (found.fence?.kind ?? "") : "",
      transfer,
      lagEntries: Math.max(0, commitIndex - (found.index ?? 0)),
      lagMs: Math.round(this.#lagMs(id, found)),
      isSpare: isSpare(member.stateMachine, id),
      isStandby: isStandby(member.stateMachine, id),
      cutFrom: member.links.cutFrom(id),
      isLagUnknown: found.index === undefined,
      lastContactMs: isMet ? Math.max(0, Math.round(nowMs - record.contactMs)) : -1,
      reconnections: Math.max(record.reconnections, restartsMs.length),
      starts: trust === "etcd" ? 0 : startsMs.length,
      peerUrls: [...one.peerUrls],
      clientUrls: [...one.clientUrls],
      isForeign: found.isForeign,
      isDiskSlow: found.isDiskSlow,
      slowness: [...found.slowness],
      ...found.holds,
      accessFlags: [...(found.commandLine.accessFlags ?? [])],
      startFlags: [...(found.commandLine.startFlags ?? [])],
      contacts: found.commandLine.contacts ?? "",
      dataDir: found.commandLine.dataDir ?? "",
      outdatedKey: found.outdatedKey,
      isUnderUnit: found.commandLine.isUnderUnit ?? false,
      callError: state === "healthy" && this.awaitsVote(id) ? record.callError : "",
      successor: state === "unreachable" ? waitingSuccessor(member, id) : undefined,
    };
  }
}
