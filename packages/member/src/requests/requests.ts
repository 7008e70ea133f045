import { encodeRequest, KvError, type KvErrorCode, newRequest, unproposed } from "@quorate/api";
import { copyBytes, emptyBytes, type LogIndex, type Term, toRequestId } from "@quorate/base";
import {
  anonymous,
  encodeExtensionChange,
  encodeRaftRequest,
  type ApplyResult,
  type ExtensionChange,
  type ExtensionRow,
  type Requester,
  RequestKind,
  withExtensionChange,
} from "@quorate/state";
import { recordBytesMax } from "@quorate/wal";
import { neededFeature } from "@quorate/datadir";
import type { MemberContext } from "../context.ts";
import type { Proposer } from "./author.ts";
import type { WriteCaller } from "./caller.ts";
import { FeatureCheck } from "./feature-check.ts";
import { PendingProposals, type Waiter } from "./pending-proposals.ts";
import type { ProposalErrors } from "./proposal-errors.ts";
import { LinearizableReads, type ReadWaiter } from "./reads.ts";

/** Requests are refused while more than this number of committed entries wait to be applied. */
const applyGapMax = 5000;
/** A tag and an ID of 64 bits. */
const revocationBytesMax = 11;
/** A larger entry does not fit into a record of the log. */
const entryBytesMax = recordBytesMax - 1024;
/** Maximum number of reads that wait for the next read index, if no memory budget counts them. */
const readsMax = 100_000;

/** `extension` is an encoded `ExtensionChange`. */
type ExtensionRequester = Requester & { readonly extension?: Uint8Array };

interface ExtensionOptions {
  /** See `ExtensionChange`. */
  readonly copyFor?: string | undefined;
  readonly caller?: WriteCaller | undefined;
}

const noRows = encodeExtensionChange({ rows: [] });

/** Accepts proposals and linearizable reads while this member serves clients. The loop passes them to Raft. */
export class Requests {
  readonly proposals: PendingProposals<ApplyResult>;
  readonly reads: LinearizableReads;
  readonly errors: ProposalErrors;
  readonly features: FeatureCheck;
  readonly #context: MemberContext;
  readonly #applied: () => LogIndex;
  /** False after the member was removed or has stopped. */
  isServing = true;

  constructor(context: MemberContext, errors: ProposalErrors, applied: () => LogIndex) {
    const { scheduler, ids, requestTimeoutMs } = context;
    this.#context = context;
    this.errors = errors;
    this.features = new FeatureCheck(context);
    this.#applied = applied;
    this.proposals = new PendingProposals(scheduler, ids, requestTimeoutMs, context.observer);
    this.reads = new LinearizableReads(scheduler, ids, requestTimeoutMs);
  }

  /**
   * Proposes a request. If some servers cannot apply it, the members are asked first (see `features.ts`).
   *
   * @param kind field number of the request in `InternalRaftRequest`.
   * @param body the encoded request, which is copied.
   * @param onlyTerm if not 0, the request fails unless this member is leader in this term.
   */
  propose(kind: number, body: Uint8Array, waiter: Waiter<ApplyResult>, who: Requester, onlyTerm: Term = 0): void {
    const feature = neededFeature(kind);
    if (feature === undefined || !this.features.mustAsk(feature)) return this.#queue(kind, body, waiter, who, onlyTerm);
    const copy = copyBytes(body);
    this.features
      .require(feature, waiter.caller?.deadlineMs)
      .then(() => this.#queue(kind, copy, waiter, who, onlyTerm))
      .catch((error: unknown) => (error instanceof KvError ? waiter.fail(error) : this.#context.fail(error)));
  }

  /** The same as a promise. Rejects with `KvError` if the request is refused, also when it is applied. */
  whenProposed(kind: number, body: Uint8Array, who: Proposer): Promise<ApplyResult> {
    return new Promise((resolve, fail) => {
      const settle = (outcome: ApplyResult): void =>
        outcome.kind === "refused" ? fail(new KvError(outcome.code)) : resolve(outcome);
      this.propose(kind, body, { settle, fail, author: who.author, caller: who.caller }, who);
    });
  }

  #queue(kind: number, body: Uint8Array, waiter: Waiter<ApplyResult>, who: ExtensionRequester, onlyTerm: Term): void {
    if (!this.isServing) return waiter.fail(unproposed("stopped"));
    const { ids, node, options } = this.#context;
    const { proposals } = this;
    // Revocations are small, and free locks and keys. So they still pass when other writes are refused.
    const factor = kind === RequestKind.leaseRevoke && body.length <= revocationBytesMax ? 2 : 1;
    if (node.commit > this.#applied() + factor * applyGapMax) return this.#refuse(waiter, "tooManyRequests");
    const serial = ids.nextSerial();
    const origin = { origin: ids.origin, serial, username: who.username, authRevision: who.authRevision };
    const data = encodeRaftRequest(kind, body, origin);
    if (data.length > Math.min(options.requestBytesMax, entryBytesMax)) return this.#refuse(waiter, "requestTooLarge");
    // A single proposal is always accepted.
    if (proposals.bytes > 0 && proposals.bytes + data.length > factor * options.memory.proposals) {
      return this.#refuse(waiter, "tooManyRequests");
    }
    proposals.queue(
      serial,
      who.extension === undefined ? data : withExtensionChange(data, who.extension),
      waiter,
      onlyTerm,
      kind,
    );
    this.#context.schedule();
  }

  /**
   * Proposes a request of this member, with a change of the state that etcd does not have in the same entry. Resolves
   * when it is applied here.
   */
  proposeWithExtension(kind: number, body: Uint8Array, change: ExtensionChange, caller?: WriteCaller): Promise<void> {
    return new Promise((resolve, fail) => {
      if (!this.isServing) return fail(new KvError("stopped"));
      const { ids } = this.#context;
      const serial = ids.nextSerial();
      const data = encodeRaftRequest(kind, body, { origin: ids.origin, serial, ...anonymous });
      const waiter = { settle: () => resolve(), fail, caller };
      this.proposals.queue(serial, withExtensionChange(data, encodeExtensionChange(change)), waiter);
      this.#context.schedule();
    });
  }

  /** Revokes a lease whose time is over, while this member leads in `term`. The entry shows that no client has asked. */
  proposeExpiry(body: Uint8Array, waiter: Waiter<ApplyResult>, term: Term): void {
    this.#queue(
      RequestKind.leaseRevoke,
      body,
      waiter,
      { ...this.#context.storage.stateMachine.auth.root, extension: noRows },
      term,
    );
  }

  /** Resolves when the rows are applied here. */
  proposeExtension(rows: readonly ExtensionRow[], { copyFor, caller }: ExtensionOptions = {}): Promise<void> {
    const change = copyFor === undefined ? { rows } : { rows, copyFor };
    return this.proposeWithExtension(RequestKind.range, emptyBytes, change, caller);
  }

  /** Returns the data of an entry that only sets rows. Nobody waits for its outcome. */
  extensionEntry(rows: readonly ExtensionRow[]): Uint8Array {
    const { ids } = this.#context;
    const origin = { origin: ids.origin, serial: ids.nextSerial(), ...anonymous };
    return withExtensionChange(
      encodeRaftRequest(RequestKind.range, emptyBytes, origin),
      encodeExtensionChange({ rows }),
    );
  }

  /** Proposes a change in the format of etcd 3.4: a value at a path of the v2 store. Resolves when it is applied here. */
  proposeV2(path: string, val: string): Promise<void> {
    return new Promise((resolve, fail) => {
      const { ids } = this.#context;
      const serial = ids.nextSerial();
      const request = { ...newRequest(), id: toRequestId(ids.whole(serial)), method: "PUT", path, val };
      this.proposals.queue(serial, encodeRequest(request), { settle: () => resolve(), fail });
      this.#context.schedule();
    });
  }

  #refuse(waiter: Waiter<ApplyResult>, code: KvErrorCode): void {
    waiter.fail(this.errors.refusal(code));
  }

  /**
   * Waits until this member has applied all entries that were committed at the time of the call. The caller must limit
   * the number of its waiters.
   */
  linearizable(waiter: ReadWaiter): void {
    if (!this.isServing) return waiter.fail(new KvError("stopped"));
    this.reads.add(waiter);
    this.#context.schedule();
  }

  /** The same as a promise. It stays in memory after its call was cancelled, so it has a limit of its own. */
  whenLinearizable(): Promise<void> {
    if (this.reads.nextCount >= readsMax) return Promise.reject(new KvError("tooManyRequests"));
    return new Promise((ready, fail) => this.linearizable({ ready, fail }));
  }

  /** Waits until a majority has confirmed the leader. It waits for no disk, and the limit of reads does not apply. */
  confirmLeader(): Promise<void> {
    if (!this.isServing) return Promise.reject(new KvError("stopped"));
    return new Promise((resolve, fail) => {
      this.reads.add({ confirmed: () => this.#context.scheduler.waiters.start(resolve), fail });
      this.#context.schedule();
    });
  }

  /** Fails all timed-out requests. */
  expire(): void {
    this.proposals.expire((startedMs) => this.errors.timeout(startedMs));
    this.reads.expire();
  }

  /** Fails all current and later requests. */
  stop(error: KvError): void {
    this.isServing = false;
    this.proposals.failAll(error);
    this.reads.failAll(error);
  }
}
