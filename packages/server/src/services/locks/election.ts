import {
  type CampaignRequest,
  ElectionMethods,
  encodeLeaderResponse,
  type LeaderKey,
  newDeleteRangeRequest,
  newPutRequest,
} from "@quorate/api";
import { AbortError, copyBytes, emptyBytes, equalBytes, type LeaseId, type StreamCall } from "@quorate/base";
import type { Requester } from "@quorate/state";
import { decodeKeyValue, encodeKeyValue, type KeyValue } from "@quorate/mvcc";
import {
  type LockQueue,
  LockQueueError,
  createdAt,
  queueRangeEnd,
  type QueueEntry,
  op,
  putKeyOp,
} from "@quorate/locks";
import type { AccessCheck } from "../../auth/open-access.ts";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";
import { whenDrained } from "../../calls/drain.ts";
import type { Headers } from "../../calls/header.ts";
import { contestRoutes, failContest, whenFirstIfPermitted } from "./lock-errors.ts";

const noLease = 0n as LeaseId;

function known(leader: LeaderKey | undefined): LeaderKey {
  if (leader === undefined) throw new LockQueueError('"leader" field must be provided');
  return leader;
}

const encodeRow = ({ key, createRevision, modRevision, version, value, lease }: KeyValue): Uint8Array =>
  encodeKeyValue(key, createRevision, modRevision, version, value, lease);

/** Creates the candidate's key, or finds the existing key of its lease and updates the value. */
async function enterElection(
  contest: LockQueue,
  who: Requester,
  name: Uint8Array,
  { lease: asked, value }: CampaignRequest,
): Promise<QueueEntry> {
  const entry = await contest.enter(who, name, asked, value);
  const { key, lease, revision } = entry;
  if (entry.value !== undefined && !equalBytes(entry.value, value)) {
    const success = [putKeyOp(key, value, lease)];
    await contest.txn(who, { compare: [createdAt(key, revision)], success, failure: [] });
  }
  return { ...entry, value: undefined };
}

/** `v3electionpb.Election`. */
export function registerElection(routes: ServiceRoutes, context: CallContext, contest: LockQueue): void {
  const { headers, streams, users } = context;
  const mayRead = (name: Uint8Array): AccessCheck => {
    const prefix = contest.prefixOf(name);
    return (auth, who) => auth.checkKeys(who, "read", prefix, queueRangeEnd(prefix));
  };
  const serve = contestRoutes(routes, context);
  serve(ElectionMethods.campaign, async (request, { signal, call, who }) => {
    const name = copyBytes(request.name);
    const entry = await enterElection(contest, who, name, request);
    const { key, lease, revision } = entry;
    // This function keeps the request while it waits, so the request must not keep the message.
    request.name = name;
    request.value = emptyBytes;
    call.forgetMessage(name.length);
    const won = await whenFirstIfPermitted(context, contest, { call, signal }, name, entry);
    if (won === undefined) throw new LockQueueError("election: session is expired");
    return { header: headers.at(entry.enteredAt), leader: { name, key, rev: revision, lease } };
  });
  serve(ElectionMethods.proclaim, async ({ leader, value }, { who }) => {
    const { key, rev, lease } = known(leader);
    // Without a lease in the request, the key keeps its lease.
    const put =
      lease === noLease
        ? op({ requestPut: { ...newPutRequest(), key, value, ignoreLease: true } })
        : putKeyOp(key, value, lease);
    const { response, revision } = await contest.txn(who, {
      compare: [createdAt(key, rev)],
      success: [put],
      failure: [],
    });
    if (!response.succeeded) throw new LockQueueError("election: not leader");
    return { header: headers.at(revision) };
  });
  serve(ElectionMethods.leader, async ({ name }, { call }) => {
    const check = mayRead(name);
    await users.permitted(call, check);
    const judge = context.access.judgeOf(call);
    const { row, revision } = await contest.oldest(name);
    // The read has waited until this member was up to date.
    users.refuse(judge(check));
    if (row === undefined) throw new LockQueueError("election: no leader");
    return { header: headers.at(revision), kv: encodeRow(row) };
  });
  serve(ElectionMethods.resign, async ({ leader }, { who }) => {
    const { key, rev } = known(leader);
    const remove = op({ requestDeleteRange: { ...newDeleteRangeRequest(), key } });
    const { revision } = await contest.txn(who, { compare: [createdAt(key, rev)], success: [remove], failure: [] });
    return { header: headers.at(revision) };
  });
  routes.stream(ElectionMethods.observe, (stream) =>
    streams.serve(stream, async ({ name }, signal, keepChecking) => {
      try {
        const check = mayRead(name);
        await users.permitted(stream, check);
        await new Observer(stream, headers, contest, signal, keepChecking(check)).run(name);
      } catch (error) {
        failContest(context, stream, error);
      }
    }),
  );
}

/** The leader's key at one revision. */
interface Leadership {
  readonly row: KeyValue;
  readonly revision: number;
}

/** Sends one client the leader, each value that it proclaims, and its successors. */
class Observer {
  readonly #stream: StreamCall;
  readonly #headers: Headers;
  readonly #contest: LockQueue;
  readonly #signal: AbortSignal;
  readonly #mayRead: () => boolean;

  constructor(stream: StreamCall, headers: Headers, contest: LockQueue, signal: AbortSignal, mayRead: () => boolean) {
    this.#stream = stream;
    this.#headers = headers;
    this.#contest = contest;
    this.#signal = signal;
    this.#mayRead = mayRead;
  }

  async run(name: Uint8Array): Promise<never> {
    for (;;) {
      const { row, revision } = await this.#contest.oldest(name);
      const leader = row === undefined ? await this.#whenEntered(name, revision) : { row, revision };
      if (leader === undefined) continue;
      await this.#send(encodeRow(leader.row), leader.revision);
      await this.#follow(leader.row.key, leader.revision);
    }
  }

  /**
   * Waits for the first key after `revision`. Returns undefined if the history was compacted before it could be read.
   */
  async #whenEntered(name: Uint8Array, revision: number): Promise<Leadership | undefined> {
    const key = this.#contest.prefixOf(name);
    const spec = { key, rangeEnd: queueRangeEnd(key), startRevision: revision + 1, skipDeletions: true };
    const events = this.#contest.watch([spec], this.#signal);
    try {
      const next = await events.next();
      if (next === undefined) return undefined;
      const row = decodeKeyValue(next.event.kv);
      return { row, revision: row.modRevision };
    } finally {
      events.close();
    }
  }

  /** Sends each new value of the leader's key until the key is deleted. */
  async #follow(key: Uint8Array, revision: number): Promise<void> {
    const events = this.#contest.watch([{ key, startRevision: revision + 1 }], this.#signal);
    try {
      for (;;) {
        const next = await events.next();
        if (next === undefined || next.event.isDeletion) return;
        await this.#send(next.event.kv, next.revision);
      }
    } finally {
      events.close();
    }
  }

  async #send(kv: Uint8Array, revision: number): Promise<void> {
    if (!this.#mayRead()) throw new AbortError("the access has ended");
    if (this.#stream.write(encodeLeaderResponse({ header: this.#headers.at(revision), kv }))) return;
    await whenDrained(this.#stream, this.#signal);
  }
}
