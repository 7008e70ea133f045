/**
 * Keeps the status of the cluster current at this member.
 *
 * The leader hears every member, so its view counts, and the others fetch it once a second, or less often in a
 * healthy cluster without writes. Without a leader, or under one of etcd, a member asks all others and judges
 * by their answers.
 */
import {
  type ClusterStatusResponse,
  type ConnectionCheck,
  countVoters,
  decodeMemberHealth,
  encodeClusterStatusResponse,
  encodeMemberHealth,
  type MemberHealth,
  ProtoError,
  runsOldRelease,
} from "@quorate/api";
import { deadlinesFor, errorText, type Logger, type LogIndex, type MemberId, noMember, TaskGroup } from "@quorate/base";
import type { RemoteMember } from "@quorate/datadir";
import type { Member } from "@quorate/member";
import { LocalView, viewIn, type ViewParts } from "./local-view.ts";
import { type PeerViewAnswer, PeerViews, type PostStatus } from "./peer-views.ts";
import { ToleranceLog } from "./tolerance-log.ts";

const roundMs = 1000;
/** A follower of an idle cluster asks in one of this many rounds. After a longer pause, it would need a new connection. */
const idleRoundsPerPoll = 4;

export interface MonitorParts extends ViewParts {
  readonly logger: Logger;
  readonly post: PostStatus;
  /** Opens a new connection, and returns its error or an empty text. */
  readonly checkConnection: (peerUrl: string, timeoutMs: number) => Promise<string>;
}

export class StatusMonitor {
  readonly #member: Member;
  readonly #parts: MonitorParts;
  readonly #view: LocalView;
  readonly #peers: PeerViews;
  readonly #tasks: TaskGroup;
  #latest: ClusterStatusResponse | undefined;
  #running: Promise<ClusterStatusResponse> | undefined;
  #checking: Promise<ConnectionCheck[]> | undefined;
  #idleRounds = 0;
  /** The leader, term, commit index and connections in the last round, as one text for comparison. */
  #evidence = "";

  constructor(member: Member, parts: MonitorParts) {
    this.#member = member;
    this.#parts = parts;
    this.#peers = new PeerViews(member, parts.post);
    this.#view = new LocalView(member, parts);
    this.#tasks = new TaskGroup(member.clock, (error) => {
      if (!this.#tasks.isStopped) this.#warn(error);
    });
  }

  start(): void {
    const { clock } = this.#member;
    const { logger } = this.#parts;
    const log = new ToleranceLog(logger, clock.nowMs());
    const calls = this.#tasks.job<MemberId>();
    this.#tasks.repeat(roundMs, async () => {
      this.#view.onRound();
      for (const one of this.#view.members) if (one.isLearner) calls.run(() => this.#callLearner(one), one.id);
      if (this.#maySkipRound()) return;
      const status = await this.read();
      if (!this.#tasks.isStopped && status.quorumDoubt === "") log.onStatus(status, clock.nowMs());
    });
  }

  /**
   * Finds out whether the peer port of a future voter is closed. It catches up over the connections that it has opened
   * itself, so it looks healthy meanwhile.
   */
  async #callLearner({ id, peerUrls }: RemoteMember): Promise<void> {
    const timeoutMs = deadlinesFor(this.#member.options).lastMs / 2;
    // An error from before its start would be outdated when it has caught up.
    const isRunning = this.#latest?.members.some((row) => row.id === id && row.state === "healthy") === true;
    const urls = isRunning && this.#view.awaitsVote(id) ? peerUrls : [];
    const errors = await Promise.all(urls.map((url) => this.#parts.checkConnection(url, timeoutMs)));
    this.#view.records.of(id).callError = errors.includes("") ? "" : (errors[0] ?? "");
  }

  /**
   * Tells whether a follower of an idle, healthy cluster may skip this poll. It sees most changes locally. But it still
   * polls in some rounds, because only the leader knows that another member hangs or is partitioned from it.
   */
  #maySkipRound(): boolean {
    const { leader, members } = this.#view;
    const { id, term, committed, lastIndex } = this.#member;
    const before = this.#evidence;
    this.#evidence = [leader, term, committed, ...members.map((one) => this.#parts.activeSince(one.id))].join();
    const isHealthy =
      committed === lastIndex &&
      this.#latest?.hasQuorum === true &&
      !this.#latest.writeStall &&
      this.#latest.members.every(({ state, slowness }) => state === "healthy" && slowness.length === 0) &&
      (this.#parts.slowness?.() ?? []).length === 0 &&
      this.#member.links.missing.length === 0;
    this.#idleRounds = isHealthy && leader !== id && this.#evidence === before ? this.#idleRounds + 1 : 0;
    // The log reports a finding after its second round.
    return this.#idleRounds > 2 && this.#idleRounds % idleRoundsPerPoll !== 0;
  }

  onTick(): void {
    this.#view.onTick();
  }

  stop(): void {
    this.#tasks.stop();
  }

  /** The status without a wait. At a follower, it is up to four seconds old. */
  get latest(): ClusterStatusResponse {
    return this.#member.isLeader || this.#latest === undefined ? this.#view.status() : this.#latest;
  }

  /** The field of `latest`. A leader that commits need not build its status for that. */
  get writeStall(): string {
    return this.#member.isLeader && !this.#view.isCommitLate ? "" : this.latest.writeStall;
  }

  /** Tells whether this member has a connection to another one now. */
  isConnected(id: MemberId): boolean {
    return this.#parts.activeSince(id) > 0;
  }

  /** The commit index of the cluster at the last look. */
  get knownCommit(): LogIndex {
    return this.#latest?.commitIndex ?? 0;
  }

  /**
   * Returns this member's view for a peer, without asking other members.
   *
   * @param report the result of the peer's `#report`.
   */
  ownView(report: Uint8Array): Uint8Array {
    const row = reportIn(report);
    if (row !== undefined && this.#view.members.some(({ id }) => id === row.id)) {
      this.#view.records.of(row.id).onReport(row, this.#member.clock.nowMs());
      this.#member.links.onReport(row.id, row.cutFrom);
    }
    return encodeClusterStatusResponse(this.#view.status());
  }

  /** What only this member knows about itself. */
  #report(): Uint8Array {
    const { id, links } = this.#member;
    const disk = this.#parts.diskState();
    return encodeMemberHealth({
      id,
      cutFrom: links.missing,
      slowness: [...(this.#parts.slowness?.() ?? [])],
      outdatedKey: this.#parts.outdatedKey?.() ?? "",
      ...(disk.kind === "stalled" && { state: "stalled", reason: disk.reason }),
    });
  }

  /** Tells all others whether the disk of this member hangs, which they cannot see. Returns the members as they answer. */
  async reportDisk(): Promise<readonly MemberHealth[]> {
    const { id } = this.#member;
    const report = this.#report();
    const others = this.#view.members.filter((one) => one.id !== id);
    const answers = await Promise.all(
      others.map(async (one) => [one.id, await this.#peers.call(one, report, true)] as const),
    );
    return this.#view.status(new Map(answers)).members;
  }

  /** Returns the status from fresh evidence. Concurrent callers share one look. */
  read(): Promise<ClusterStatusResponse> {
    this.#running ??= this.#read().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /** Like `read`, and tries a new connection to each other member. That may take half of the caller's time. */
  async readWithConnections(deadlineMs: number = Number.POSITIVE_INFINITY): Promise<ClusterStatusResponse> {
    const { clock, options } = this.#member;
    const { lastMs } = deadlinesFor(options);
    const timeoutMs = Math.max(1, Math.min(lastMs, (deadlineMs - clock.nowMs()) / 2));
    const urls = this.#view.members.flatMap(({ id, peerUrls }) => (id === this.#member.id ? [] : peerUrls));
    const check = async (peerUrl: string): Promise<ConnectionCheck> => ({
      peerUrl,
      error: await this.#parts.checkConnection(peerUrl, timeoutMs),
    });
    this.#checking ??= Promise.all(urls.map(check)).finally(() => {
      this.#checking = undefined;
    });
    const [status, connections] = await Promise.all([this.read(), this.#checking]);
    return { ...status, connections, leaderLosses: this.#member.leaderLosses() };
  }

  /** Like `read`, in the background. */
  refresh(): void {
    this.read().catch((error: unknown) => this.#warn(error));
  }

  #warn(error: unknown): void {
    this.#parts.logger.log("warn", "reading the status of the cluster failed", { error: errorText(error) });
  }

  async #read(): Promise<ClusterStatusResponse> {
    const status = await this.#gather();
    this.#view.records.learn(status, this.#member.clock.nowMs());
    this.#latest = status;
    return status;
  }

  async #gather(): Promise<ClusterStatusResponse> {
    const { leader, members } = this.#view;
    if (leader === this.#member.id) return this.#view.status();
    const answers = new Map<MemberId, PeerViewAnswer>();
    const others = members.filter(({ id }) => id !== this.#member.id);
    const isOpen = (id: MemberId): boolean => (answers.get(id)?.kind ?? "unknown") === "unknown";
    for (const isAsked of [(id: MemberId) => id === leader, isOpen]) {
      const group = others.filter(({ id }) => isAsked(id));
      await Promise.all(group.map(async (one) => answers.set(one.id, await this.#peers.call(one, this.#report()))));
      const ofLeader = [...answers.values()]
        .map(viewIn)
        .filter(isOfLeader)
        .filter((view) => !this.#refuses(view.leader))
        .sort((a, b) => termOf(b) - termOf(a))[0];
      if (ofLeader !== undefined) return this.#adopt(ofLeader);
    }
    const status = this.#view.status(answers);
    return status.hasQuorum ? status : { ...status, leader: noMember };
  }

  /** The quorum of another branch, or of a release that is too old, is not that of this member. */
  #refuses(leader: MemberId): boolean {
    const { identity } = this.#member;
    if (identity.peer(leader).fence?.kind === "outdated") return true;
    return identity.branches.diverged.some(({ handshake }) => handshake.id === leader);
  }

  /** Takes the view of the leader. Only this member may know that it is fenced, stalled or slow, or whom it finds too old. */
  #adopt(ofLeader: ClusterStatusResponse): ClusterStatusResponse {
    // Keep the reports of broken links, because this member may be the next leader.
    for (const { id, cutFrom } of ofLeader.members) this.#member.links.onReport(id, cutFrom);
    const { header, members, choice: ownChoice } = this.#view.status();
    const choice = ownChoice || ofLeader.choice;
    const slowness = [...(this.#parts.slowness?.() ?? [])];
    const told = ofLeader.members.map((row) => (row.id === this.#member.id ? { ...row, slowness } : row));
    const status = { ...ofLeader, members: told, header, choice };
    const known = members.filter((row) =>
      row.id === this.#member.id ? row.state === "fenced" || row.state === "stalled" : runsOldRelease(row),
    );
    if (known.length === 0) return status;
    const rows = told.map((row) => {
      const { state, reason, fenceKind } = known.find(({ id }) => id === row.id) ?? row;
      return { ...row, state, reason, fenceKind };
    });
    return { ...status, members: rows, ...countVoters(rows, true) };
  }
}

function reportIn(body: Uint8Array): MemberHealth | undefined {
  try {
    return body.length === 0 ? undefined : decodeMemberHealth(body);
  } catch (error) {
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}

const termOf = ({ header }: ClusterStatusResponse): number => header?.raftTerm ?? 0;

const isOfLeader = (answer: ClusterStatusResponse | undefined): answer is ClusterStatusResponse =>
  answer?.hasQuorum === true && answer.leader === answer.header?.memberId;
