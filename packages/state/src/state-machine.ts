import {
  AlarmAction,
  decodeCommitted,
  type KvErrorCode,
  readAlarmRequest,
  readCompactionRequest,
  readDeleteRangeRequest,
  readLeaseCheckpointRequest,
  readLeaseRevokeRequest,
  readPutRequest,
  readRangeRequest,
  readTxnRequest,
  type TxnRequest,
} from "@quorate/api";
import { type LogIndex, parseHexId, type Steps, type Term, toMemberId } from "@quorate/base";
import type { MvccStore } from "@quorate/mvcc";
import type { ConfState } from "@quorate/raft";
import { Alarms } from "./alarms.ts";
import { announcementOf } from "./announcement.ts";
import { AppliedState } from "./applied-state.ts";
import { AuthStore, type AuthOptions, offlineAuth, type Requester } from "./auth/auth.ts";
import { applyAuthChange, applyLogin, isAuthChange } from "./auth/changes.ts";
import { isAboutKeys, mayBeClientWrite } from "./client-writes.ts";
import { Downgrade } from "./downgrade.ts";
import type { JointChange } from "./joint-change.ts";
import { leaseCost, putCost, txnCost } from "./kv-checks.ts";
import { KvMachine } from "./kv.ts";
import { decodeCommittedTxn, txnBytesAtOnce } from "./large-txn.ts";
import { type CheckpointStorage, Leases } from "./leases.ts";
import { inSteps, type LongChange } from "./long-change.ts";
import type { ChangeMarks } from "./member-record.ts";
import { ClusterMembership, type MembershipChange, type MembershipEffect } from "./membership.ts";
import type { ApplyResult } from "./apply-result.ts";
import {
  memberKey,
  type ExtensionStamp,
  ExtensionState,
  pendingKind,
  profileKind,
  spareKind,
} from "./extension-state.ts";
import type { Tables } from "./ports.ts";
import { type RaftRequest, RequestKind } from "./request.ts";
import { compareMinor, parseVersion, type SemanticVersion } from "./version.ts";

/** From this version on, a transaction changes nothing if a top-level range cannot be read. */
const strictTxns: SemanticVersion = { major: 3, minor: 7, patch: 0 };
const keysAtOnceDefault = 1000;

/** From this version on, all members store the remaining time of leases. */
const withRemainingTtl: SemanticVersion = { major: 3, minor: 6, patch: 0 };

/** The log or the database uses a feature that this version does not support. Ignoring it would let members diverge. */
export class UnsupportedEntryError extends Error {
  override readonly name = "UnsupportedEntryError";
}

/** Options of the state machine. */
export interface MachineOptions {
  /** Default: `offlineAuth`. */
  readonly auth?: AuthOptions;
  readonly learnersMax: number;
  /** Minimum time to live of leases. */
  readonly leaseTtlSecondsMin: number;
  /** Default: `never`. */
  readonly leaseCheckpointStorage?: CheckpointStorage | undefined;
  /** A deletion of more keys takes several turns of the loop. Default: 1,000. */
  readonly keysAtOnce?: number;
  /**
   * The response of a transaction that needs more memory is an error. Its writes do not depend on this, so members can
   * have different values. Default: the value for any amount of memory.
   */
  readonly txnResponseBytesMax?: number | undefined;
  /** 0 or less means no quota. */
  readonly quotaBytes: number;
  /** Returns the size of the database in bytes. */
  databaseSize(): number;
  onClusterVersion?(version: string): void;
  /** Called when a request exceeds the quota of this member. */
  onQuotaExceeded?(): void;
}

/**
 * The replicated state of one member. Applies committed entries in order, each once.
 *
 * All changes of an entry become durable in the same transaction as its index.
 */
export class StateMachine {
  readonly membership: ClusterMembership;
  readonly downgrade: Downgrade;
  readonly alarms: Alarms;
  readonly leases: Leases;
  readonly auth: AuthStore;
  readonly appliedState: AppliedState;
  readonly extension: ExtensionState;
  readonly kv: KvMachine;
  readonly #options: MachineOptions;

  /** Call `load` before the first use if the database may have rows. */
  constructor(tables: Tables, store: MvccStore, options: MachineOptions) {
    this.membership = new ClusterMembership(tables, options.learnersMax);
    this.downgrade = new Downgrade(tables.cluster);
    this.alarms = new Alarms(tables.alarm);
    this.leases = new Leases(tables.lease, store.index, options.leaseTtlSecondsMin);
    this.auth = new AuthStore(tables, this.leases, this.membership, options.auth ?? offlineAuth);
    this.appliedState = new AppliedState(tables.meta);
    this.extension = new ExtensionState((hex) => this.membership.isRemoved(toMemberId(parseHexId(hex) ?? 0n)));
    this.kv = new KvMachine(store, this.leases, options.keysAtOnce ?? keysAtOnceDefault, options.txnResponseBytesMax);
    this.#options = options;
  }

  /** Reads the members, alarms and leases from the database. Clients can create millions of them. */
  *load(): Steps<void> {
    yield* this.membership.load();
    yield* this.alarms.load();
    yield* this.leases.load(this.#options.leaseCheckpointStorage ?? "never");
  }

  get store(): MvccStore {
    return this.kv.store;
  }

  get stamp(): ExtensionStamp {
    return { index: this.appliedState.index, term: this.appliedState.term, revision: this.store.revision };
  }

  /** Applies an entry without effect. */
  advance(index: LogIndex, term: Term): void {
    this.appliedState.advance(index, term);
  }

  /**
   * Applies a request.
   *
   * @param needsResponse false if no client of this member waits for the response. Reads are then skipped.
   */
  apply(index: LogIndex, term: Term, request: RaftRequest, needsResponse: boolean): ApplyResult {
    const result = this.begin(index, term, request, needsResponse);
    if ("kind" in result) return result;
    for (;;) {
      const outcome = result.step();
      if (outcome !== undefined) return outcome;
    }
  }

  /** Like `apply`, but a request that deletes very many keys is only started. Complete it before the next entry. */
  begin(index: LogIndex, term: Term, request: RaftRequest, needsResponse: boolean): ApplyResult | LongChange {
    if (request.extension !== undefined) this.extension.apply(request.extension, index);
    const { revision } = this.kv;
    const result = this.#dispatch(index, request, needsResponse);
    if ("kind" in result) {
      if (this.#hasWritten(request, result, revision)) this.extension.writtenAt = index;
      this.appliedState.advance(index, term);
      return result;
    }
    return {
      step: () => {
        const outcome = result.step();
        if (outcome === undefined) return undefined;
        if (this.#hasWritten(request, outcome, revision)) this.extension.writtenAt = index;
        this.appliedState.advance(index, term);
        return outcome;
      },
    };
  }

  #hasWritten(request: RaftRequest, outcome: ApplyResult, revisionBefore: number): boolean {
    return isAboutKeys(request)
      ? this.kv.revision > revisionBefore
      : outcome.kind !== "refused" && mayBeClientWrite(request);
  }

  #dispatch(index: LogIndex, request: RaftRequest, needsResponse: boolean): ApplyResult | LongChange {
    switch (request.kind) {
      case RequestKind.put:
        return this.#put(request);
      case RequestKind.txn:
        return this.#txn(request, needsResponse);
      case RequestKind.deleteRange: {
        const deletion = decodeCommitted(readDeleteRangeRequest, request.body);
        const denial = this.alarms.corrupt ? "corrupt" : this.auth.checkDelete(request, deletion);
        return denial === undefined ? this.kv.deleteRange(deletion, needsResponse) : this.#refused(denial);
      }
      case RequestKind.range:
        if (!needsResponse || request.extension !== undefined) return { kind: "done", revision: 0 };
        return this.kv.range(decodeCommitted(readRangeRequest, request.body));
      case RequestKind.compaction:
        if (this.alarms.corrupt) return this.#refused("corrupt");
        return this.kv.compact(decodeCommitted(readCompactionRequest, request.body));
      case RequestKind.leaseGrant:
        return this.#grantLease(request);
      case RequestKind.leaseRevoke: {
        const { id } = decodeCommitted(readLeaseRevokeRequest, request.body);
        const denial = this.alarms.corrupt ? "corrupt" : this.auth.checkLease(request, "write", id);
        return denial === undefined ? this.kv.revokeLease(id) : this.#refused(denial);
      }
      case RequestKind.authenticate: {
        const denial = applyLogin(this.auth, request.body, index);
        return denial === undefined ? { kind: "login", revision: this.kv.revision, index } : this.#refused(denial);
      }
      case RequestKind.leaseCheckpoint:
        return this.#checkpointLeases(request);
      case RequestKind.alarm:
        return this.#alarm(request, needsResponse);
      case RequestKind.v2:
      case RequestKind.clusterVersionSet:
      case RequestKind.clusterMemberAttrSet:
      case RequestKind.downgradeInfoSet:
        return this.#announce(index, request);
      case RequestKind.downgradeVersionTest:
      // Requests that read users and roles change nothing. Only the receiving member answers them.
      case RequestKind.authStatus:
      case RequestKind.authUserGet:
      case RequestKind.authUserList:
      case RequestKind.authRoleGet:
      case RequestKind.authRoleList:
        return this.#done();
      default:
        if (isAuthChange(request.kind)) return this.#changeAuth(request);
        throw new UnsupportedEntryError(
          `this version does not support request ${request.kind} of a committed entry; ` +
            "run the member with a version that does, otherwise its data would differ from the other members",
        );
    }
  }

  #done(): ApplyResult {
    return { kind: "done", revision: this.kv.revision };
  }

  #changeAuth(request: RaftRequest): ApplyResult {
    const denial = applyAuthChange(this.auth, request, this.#options.auth ?? offlineAuth);
    return denial === undefined ? this.#done() : this.#refused(denial);
  }

  #refused(code: KvErrorCode): ApplyResult {
    return { kind: "refused", revision: this.kv.revision, code };
  }

  #put(request: RaftRequest): ApplyResult {
    const put = decodeCommitted(readPutRequest, request.body);
    if (this.alarms.corrupt) return this.#refused("corrupt");
    if (this.alarms.noSpace) return this.#refused("noSpace");
    const denial = this.auth.checkPut(request, put);
    return denial === undefined ? this.#withQuota(putCost(put), this.kv.put(put)) : this.#refused(denial);
  }

  #txn(request: RaftRequest, needsResponse: boolean): ApplyResult | LongChange {
    const { body } = request;
    if (body.length > txnBytesAtOnce) return inSteps(this.#largeTxn(request, needsResponse));
    return this.#execute(request, decodeCommitted(readTxnRequest, body), needsResponse);
  }

  *#largeTxn(request: RaftRequest, needsResponse: boolean): Steps<ApplyResult> {
    const result = this.#execute(request, yield* decodeCommittedTxn(request.body), needsResponse);
    if ("kind" in result) return result;
    for (;;) {
      yield;
      const outcome = result.step();
      if (outcome !== undefined) return outcome;
    }
  }

  #execute(who: Requester, txn: TxnRequest, needsResponse: boolean): ApplyResult | LongChange {
    const cost = txnCost(txn);
    if (this.alarms.corrupt) return this.#refused("corrupt");
    if (this.alarms.noSpace && cost > 0) return this.#refused("noSpace");
    const denial = this.auth.checkTxn(who, txn);
    if (denial !== undefined) return this.#refused(denial);
    const result = this.kv.txn(txn, needsResponse, this.#clusterIs(strictTxns));
    if ("kind" in result) return this.#withQuota(cost, result);
    return {
      step: () => {
        const outcome = result.step();
        return outcome === undefined ? undefined : this.#withQuota(cost, outcome);
      },
    };
  }

  /** A request above the quota is applied, as on all members, and succeeds. The alarm refuses later requests. */
  #withQuota(cost: number, outcome: ApplyResult): ApplyResult {
    // A response that is too large for this member does not undo the writes.
    const isApplied = outcome.kind !== "refused" || outcome.code === "responseTooLarge";
    if (isApplied && this.overQuota(cost)) this.#options.onQuotaExceeded?.();
    return outcome;
  }

  /** Tells whether the database would reach the quota of this member with `cost` more bytes. */
  overQuota(cost: number): boolean {
    const { quotaBytes } = this.#options;
    return quotaBytes > 0 && cost > 0 && this.#options.databaseSize() + cost >= quotaBytes;
  }

  #grantLease(request: RaftRequest): ApplyResult {
    if (this.alarms.corrupt) return this.#refused("corrupt");
    if (this.alarms.noSpace) return this.#refused("noSpace");
    const lease = this.leases.applyGrant(request.body);
    const { revision } = this.kv;
    if (typeof lease === "string") return { kind: "refused", revision, code: lease };
    const response = { id: lease.id, ttl: lease.ttlSeconds };
    return this.#withQuota(leaseCost, { kind: "leaseGrant", revision, response });
  }

  #checkpointLeases(request: RaftRequest): ApplyResult {
    const storage = this.#options.leaseCheckpointStorage;
    const persist = storage === "always" || (storage === "from-3.6" && this.#clusterIs(withRemainingTtl));
    for (const { id, remainingTtl } of decodeCommitted(readLeaseCheckpointRequest, request.body).checkpoints) {
      this.leases.checkpoint(id, remainingTtl, persist);
    }
    return this.#done();
  }

  /** Tells whether the cluster version is at least `least`. */
  #clusterIs(least: SemanticVersion): boolean {
    const version = parseVersion(this.membership.clusterVersion);
    return version !== undefined && compareMinor(version, least) >= 0;
  }

  #alarm(request: RaftRequest, needsResponse: boolean): ApplyResult {
    const { action, memberId, alarm } = decodeCommitted(readAlarmRequest, request.body);
    if (action === AlarmAction.GET && !needsResponse) return this.#done();
    const alarms =
      action === AlarmAction.GET
        ? this.alarms.list(alarm)
        : action === AlarmAction.ACTIVATE
          ? this.alarms.activate(memberId, alarm)
          : action === AlarmAction.DEACTIVATE
            ? this.alarms.deactivate(memberId, alarm)
            : [];
    return { kind: "alarm", revision: this.kv.revision, response: { alarms } };
  }

  #announce(index: LogIndex, request: RaftRequest): ApplyResult {
    const announcement = announcementOf(request);
    if (announcement?.kind === "attributes") {
      this.membership.setAttributes(announcement.id, announcement.name, announcement.clientUrls);
      // The member runs as etcd now.
      if (request.extension === undefined) this.extension.put(memberKey(profileKind, announcement.id), "", index);
    } else if (announcement?.kind === "clusterVersion") this.#setClusterVersion(announcement.text);
    else if (announcement?.kind === "downgrade") this.downgrade.set(announcement.targetVersion);
    return this.#done();
  }

  #setClusterVersion(text: string): void {
    if (parseVersion(text) === undefined || text === this.membership.clusterVersion) return;
    this.membership.setClusterVersion(text);
    this.appliedState.setStorageVersion(text);
    this.#options.onClusterVersion?.(text);
  }

  /**
   * Applies a change of members after Raft has applied it.
   *
   * @param change undefined if it was refused.
   */
  applyMembership(
    index: LogIndex,
    term: Term,
    change: MembershipChange | undefined,
    confState: ConfState,
  ): MembershipEffect | undefined {
    const effect = change === undefined ? undefined : this.membership.apply(change);
    if (effect !== undefined) this.#updateExtensionRows(effect, index, change?.member?.marks);
    this.appliedState.setConfState(confState);
    this.appliedState.advance(index, term);
    return effect;
  }

  /** Applies a change that `Membership.allowsJoint` has accepted. */
  applyJoint(index: LogIndex, term: Term, change: JointChange): MembershipEffect[] {
    const effects = this.membership.applyJoint(change);
    const marks = change.kind === "learner" ? change.request : undefined;
    for (const effect of effects) this.#updateExtensionRows(effect, index, marks);
    this.appliedState.setConfState(this.membership.confState());
    this.appliedState.advance(index, term);
    return effects;
  }

  #updateExtensionRows(effect: MembershipEffect, index: LogIndex, marks: ChangeMarks | undefined): void {
    if (effect.kind === "removed") return this.extension.onRemoved(effect.id);
    const put = (kind: string, value: string): void =>
      this.extension.put(memberKey(kind, effect.member.id), value, index);
    const isAdded = effect.kind === "added";
    if (effect.kind === "promoted") put(pendingKind, "");
    else if (isAdded && marks?.isPending === true) put(pendingKind, "voter");
    else if (effect.kind === "demoted" || (isAdded && marks?.isSpare === true)) put(spareKind, "yes");
  }
}
