import {
  decodeCampaignRequest,
  decodeLeaderRequest,
  decodeProclaimRequest,
  decodeResignRequest,
  ElectionMethods,
  encodeCampaignResponse,
  encodeLeaderResponse,
  encodeProclaimResponse,
  encodeResignResponse,
  type CampaignRequest,
  type LeaderKey,
  newDeleteRangeRequest,
  newPutRequest,
} from "@quorate/api";
import { copyBytes, equalBytes, type LeaseId } from "@quorate/base";
import type { ServerStream } from "@quorate/grpc";
import { decodeKeyValue, encodeKeyValue, type KeyValue } from "@quorate/mvcc";
import { type CallContext, failCall, type Methods, streamRefusal, takeOneRequest } from "../../calls/calls.ts";
import { type Contest, createdAt, type Entry, noValue, op, putOp } from "../contest.ts";
import type { Headers } from "../../calls/header.ts";
import { ContestError } from "../contest-error.ts";
import { contestMethod, failContest } from "./lock.ts";
import type { OpenStreams } from "../../calls/open-streams.ts";
import { endOf } from "../queue-places.ts";

const noLease = 0n as LeaseId;

function known(leader: LeaderKey | undefined): LeaderKey {
  if (leader === undefined) throw new ContestError('"leader" field must be provided');
  return leader;
}

const encodeRow = ({ key, createRevision, modRevision, version, value, lease }: KeyValue): Uint8Array =>
  encodeKeyValue(key, createRevision, modRevision, version, value, lease);

/** Creates the candidate's key, or finds the existing key of its lease and updates the value. */
async function enterElection(
  contest: Contest,
  name: Uint8Array,
  { lease: asked, value }: CampaignRequest,
): Promise<Entry> {
  const entry = await contest.enter(name, asked, value);
  const { key, lease, revision } = entry;
  if (entry.value !== undefined && !equalBytes(entry.value, value)) {
    const success = [putOp(key, value, lease)];
    await contest.txn({ compare: [createdAt(key, revision)], success, failure: [] });
  }
  return { ...entry, value: undefined };
}

/** `v3electionpb.Election`. */
export function registerElection(
  server: Methods,
  context: CallContext,
  headers: Headers,
  contest: Contest,
  streams: OpenStreams,
): void {
  const { campaign, proclaim, leader: leaderMethod, observe, resign } = ElectionMethods;
  contestMethod(server, context, campaign, decodeCampaignRequest, async (request, signal, call) => {
    const name = copyBytes(request.name);
    const entry = await enterElection(contest, name, request);
    const { key, lease, revision } = entry;
    // This function keeps the request while it waits, so the request must not keep the message.
    request.name = name;
    request.value = noValue;
    call.forgetMessage(name.length);
    const won = await contest.whenFirst(name, entry, signal);
    if (won === undefined) throw new ContestError("election: session is expired");
    return encodeCampaignResponse({ header: headers.at(entry.enteredAt), leader: { name, key, rev: revision, lease } });
  });
  contestMethod(server, context, proclaim, decodeProclaimRequest, async ({ leader, value }) => {
    const { key, rev, lease } = known(leader);
    // Without a lease in the request, the key keeps its lease.
    const put =
      lease === noLease
        ? op({ requestPut: { ...newPutRequest(), key, value, ignoreLease: true } })
        : putOp(key, value, lease);
    const { response, revision } = await contest.txn({ compare: [createdAt(key, rev)], success: [put], failure: [] });
    if (!response.succeeded) throw new ContestError("election: not leader");
    return encodeProclaimResponse({ header: headers.at(revision) });
  });
  contestMethod(server, context, leaderMethod, decodeLeaderRequest, async ({ name }) => {
    const { row, revision } = await contest.oldest(name);
    if (row === undefined) throw new ContestError("election: no leader");
    return encodeLeaderResponse({ header: headers.at(revision), kv: encodeRow(row) });
  });
  contestMethod(server, context, resign, decodeResignRequest, async ({ leader }) => {
    const { key, rev } = known(leader);
    const remove = op({ requestDeleteRange: { ...newDeleteRangeRequest(), key } });
    const { revision } = await contest.txn({ compare: [createdAt(key, rev)], success: [remove], failure: [] });
    return encodeResignResponse({ header: headers.at(revision) });
  });
  server.stream(observe, (stream) => {
    const refusal = streamRefusal(context, stream);
    if (refusal !== undefined) {
      failCall(context, stream, refusal);
      return;
    }
    const controller = new AbortController();
    const stop = (): void => {
      streams.remove(stream);
      controller.abort();
    };
    stream.onCancel(stop);
    streams.add(stream, (error) => {
      controller.abort();
      failCall(context, stream, error);
    });
    const begin = (name: Uint8Array): void => {
      new Observer(stream, headers, contest, controller.signal).run(name).catch((error: unknown) => {
        if (controller.signal.aborted) return;
        stop();
        failContest(context, stream, error);
        failCall(context, stream, error);
      });
    };
    takeOneRequest(context, stream, decodeLeaderRequest, ({ name }) => begin(name), stop);
  });
}

/** The leader's key at one revision. */
interface Leadership {
  readonly row: KeyValue;
  readonly revision: number;
}

/** Sends one client the leader, each value that it proclaims, and its successors. */
class Observer {
  readonly #stream: ServerStream;
  readonly #headers: Headers;
  readonly #contest: Contest;
  readonly #signal: AbortSignal;

  constructor(stream: ServerStream, headers: Headers, contest: Contest, signal: AbortSignal) {
    this.#stream = stream;
    this.#headers = headers;
    this.#contest = contest;
    this.#signal = signal;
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
    const spec = { key, rangeEnd: endOf(key), startRevision: revision + 1, skipDeletions: true };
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
    if (this.#stream.write(encodeLeaderResponse({ header: this.#headers.at(revision), kv }))) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        this.#signal.removeEventListener("abort", end);
        resolve();
      };
      this.#stream.onDrain(end);
      this.#signal.addEventListener("abort", end);
    });
  }
}
