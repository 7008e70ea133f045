import type { Socket } from "node:net";
import { KvError } from "@quorate/api";
import type { DatabaseSink, ClusterId, MemberId, Term, SnapshotFailure } from "@quorate/base";
import type { Member } from "@quorate/member";
import { ownFeatures } from "@quorate/datadir";
import type { PeerAnswer, PeerBinaryAnswer, PeerHost } from "@quorate/peer";
import type { Message, MessageChannel } from "@quorate/raft";
import { encodeMemberJson } from "@quorate/state";
import type { ServerMetrics } from "../metrics/server-metrics.ts";
import { promoteHere, promotionText } from "../services/members/promotion.ts";
import { noteJoinRequest } from "../status/successors.ts";
import type { PortAccess } from "../tls/port-access.ts";

/** Gives the peer listener access to the member. The member is created after the transport, so each use looks it up. */
export class MemberPeerHost implements PeerHost {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly features: readonly string[] = ownFeatures;
  readonly statusView: (report: Uint8Array) => Uint8Array;
  readonly #peerUrls: readonly string[];
  readonly #member: () => Member;
  readonly #access: PortAccess;
  readonly #metrics: ServerMetrics;
  readonly #versionJson: () => string;
  readonly #admitAdmin: (authorization: string | undefined) => Promise<void>;

  constructor(parts: {
    readonly memberId: MemberId;
    readonly clusterId: ClusterId;
    readonly peerUrls: readonly string[];
    readonly member: () => Member;
    readonly access: PortAccess;
    readonly metrics: ServerMetrics;
    readonly versionJson: () => string;
    readonly statusView: (report: Uint8Array) => Uint8Array;
    readonly admitAdmin: (authorization: string | undefined) => Promise<void>;
  }) {
    this.memberId = parts.memberId;
    this.clusterId = parts.clusterId;
    this.#peerUrls = parts.peerUrls;
    this.#member = parts.member;
    this.#access = parts.access;
    this.#metrics = parts.metrics;
    this.#versionJson = parts.versionJson;
    this.statusView = parts.statusView;
    this.#admitAdmin = parts.admitAdmin;
  }

  get serverVersion(): string {
    return this.#member().version;
  }

  get runId(): string {
    return this.#member().identity.runId;
  }

  get term(): Term {
    return this.#member().term;
  }

  peerUrls(): readonly string[] {
    const recorded = this.#member().stateMachine.membership.get(this.memberId);
    return recorded === undefined || recorded.peerUrls.length === 0 ? this.#peerUrls : recorded.peerUrls;
  }

  isRemoved(id: MemberId): boolean {
    return this.#member().stateMachine.membership.isRemoved(id);
  }

  step(message: Message, channel: MessageChannel, runId?: string): Promise<void> | undefined {
    const refusal = this.#member().receive(message, channel, runId);
    if (refusal instanceof Promise) return refusal.then(throwRefusal);
    throwRefusal(refusal);
    return undefined;
  }

  reportUnreachable(id: MemberId): void {
    this.#member().reportUnreachable(id);
  }

  reportGone(id: MemberId): void {
    this.#member().reportGone(id);
  }

  reportSnapshot(id: MemberId, ok: boolean, failure?: SnapshotFailure): void {
    this.#metrics.snapshots.onSent(id, ok);
    this.#member().reportSnapshot(id, ok, failure);
  }

  onRemovedFromCluster(): void {
    this.#member().reportRemoved();
  }

  membersJson(): string {
    return this.#member().membersJson();
  }

  versionJson(): string {
    return this.#versionJson();
  }

  async promote(id: MemberId, authorization?: string): Promise<PeerAnswer> {
    const member = this.#member();
    try {
      if (!member.isLeader) throw new KvError("notLeader");
      await this.#admitAdmin(authorization);
      // The other member gives up after this time. Without a quorum, the learner would otherwise be promoted much later.
      await promoteHere(member, this.#metrics.requests, id, { signal: AbortSignal.timeout(member.requestTimeoutMs) });
      const list = member.stateMachine.membership.list();
      return { status: 200, body: `[${list.map(encodeMemberJson).join(",")}]\n`, contentType: "application/json" };
    } catch (error) {
      return promotionRefusal(error);
    }
  }

  identity(body: string, socket: Socket): Promise<string | undefined> {
    noteJoinRequest(this.#member(), body);
    return this.#member().answerIdentity(body, this.#access.callerAt(socket));
  }

  async leases(path: string, body: Uint8Array): Promise<PeerBinaryAnswer> {
    return await this.#member().leases.answer(path, body);
  }

  async downgradeEnabled(): Promise<string> {
    const member = this.#member();
    await member.whenLinearizable();
    return String(member.stateMachine.downgrade.isEnabled);
  }

  async hashKv(revision: number): Promise<PeerAnswer> {
    const member = this.#member();
    try {
      const { hash, compactRevision, hashRevision } = await this.#metrics.requests.timeHash(() =>
        member.storage.hashKv(revision),
      );
      const header = `{"revision":${member.stateMachine.store.revision}}`;
      const body = `{"header":${header},"hash":${hash},"compact_revision":${compactRevision},"hash_revision":${hashRevision}}`;
      return { status: 200, body, contentType: "application/json" };
    } catch (error) {
      if (error instanceof KvError) return { status: 400, body: error.message.replace(/^etcdserver: /, "") };
      throw error;
    }
  }

  receiveSnapshotDb(index: number): DatabaseSink {
    const member = this.#member();
    return this.#metrics.snapshots.receiving(member.lead, member.receiveDatabase(index));
  }
}

function throwRefusal(refusal: string | undefined): void {
  if (refusal !== undefined) throw new Error(refusal);
}

function promotionRefusal(error: unknown): PeerAnswer {
  if (error instanceof KvError) {
    if (error.code === "memberNotFound") return { status: 404, body: promotionText(error) };
    if (error.code === "memberNotLearner" || error.code === "learnerNotReady") {
      return { status: 412, body: promotionText(error) };
    }
    return { status: 500, body: JSON.stringify({ message: error.message }), contentType: "application/json" };
  }
  return { status: 500, body: JSON.stringify({ message: "Internal Server Error" }), contentType: "application/json" };
}
