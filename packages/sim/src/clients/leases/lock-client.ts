import { encodeDeleteRangeRequest, newDeleteRangeRequest } from "@quorate/api";
import { emptyBytes, type LeaseId, utf8Encode } from "@quorate/base";
import { anonymous, RequestKind } from "@quorate/state";
import type { Member } from "@quorate/member";
import { LockQueue, createdAt, putKeyOp } from "@quorate/locks";
import type { RandomStream } from "../../time/random-stream.ts";
import { EventKind } from "../../time/scheduler.ts";
import type { World } from "../../world.ts";
import { type LockHistory, lockName } from "./lock-history.ts";
import { proposeAndWait } from "./propose.ts";

/** A client waits at most this long for the lock. */
const patienceUs = 6_000_000;
const name = utf8Encode(lockName);
const guarded = utf8Encode("lease/guarded");
const noLease = 0n as LeaseId;

/** The lease client that uses the lock. */
export interface LockUser {
  readonly name: string;
  readonly lease: LeaseId;
  readonly random: RandomStream;
  readonly clients: { readonly world: World; readonly locks: LockHistory };
  ask(run: (member: Member) => Promise<() => void>): void;
}

/** Takes the lock through the lock service of the server, writes the protected key, and releases the lock. */
export class LockClient {
  readonly #client: LockUser;
  /** Create revision of the client's key in the queue while it holds the lock, else 0. */
  #fence = 0;
  #key: Uint8Array = emptyBytes;
  /** Aborted when the client gives up. */
  #waiting: AbortController | undefined;

  constructor(client: LockUser) {
    this.#client = client;
  }

  act(): void {
    if (this.#fence > 0) {
      if (this.#client.random.chance(800)) this.#write();
      else this.#unlock();
    } else if (this.#waiting === undefined) this.#lock();
  }

  /** The client has learned that its lease has ended. */
  forget(): void {
    this.#fence = 0;
  }

  #contest(member: Member): LockQueue {
    const nothing = (): void => undefined;
    return new LockQueue(member, {
      quota: { check: nothing, checkLease: nothing },
      streams: { onClose: () => nothing },
    });
  }

  #lock(): void {
    const client = this.#client;
    const { lease } = client;
    const { scheduler } = client.clients.world;
    const waiting = new AbortController();
    this.#waiting = waiting;
    const end = (): void => {
      if (this.#waiting === waiting) this.#waiting = undefined;
    };
    client.ask(async (member) => {
      const { current: process } = scheduler;
      scheduler.after(patienceUs, EventKind.client, process, () => waiting.abort());
      const contest = this.#contest(member);
      const entry = await contest.enter(anonymous, name, lease, emptyBytes);
      const revision = await contest.whenFirst(name, entry, waiting.signal).finally(end);
      return () => {
        if (revision === undefined) return;
        const { revision: fence, key } = entry;
        client.clients.locks.onHeld({ client: client.name, fence, revision });
        if (client.lease !== lease) return;
        this.#fence = fence;
        this.#key = key;
      };
    });
    scheduler.after(2 * patienceUs, EventKind.client, undefined, end);
  }

  /** Writes the protected key, on condition that the client's own key in the queue still exists. */
  #write(): void {
    const client = this.#client;
    const fence = this.#fence;
    const request = {
      compare: [createdAt(this.#key, fence)],
      success: [putKeyOp(guarded, utf8Encode(String(fence)), noLease)],
      failure: [],
    };
    client.ask(async (member) => {
      const { response, revision } = await this.#contest(member).txn(anonymous, request);
      return () => {
        if (response.succeeded) client.clients.locks.onWritten({ client: client.name, fence, revision });
        else if (this.#fence === fence) this.#fence = 0;
      };
    });
  }

  #unlock(): void {
    const body = encodeDeleteRangeRequest({ ...newDeleteRangeRequest(), key: this.#key });
    this.#fence = 0;
    this.#client.ask(async (member) => {
      await proposeAndWait(member, RequestKind.deleteRange, body);
      return () => undefined;
    });
  }
}
