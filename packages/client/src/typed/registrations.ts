/** The instances of services that one session announces. Each is watched, and written again if its key goes wrong. */
import { KvError } from "@quorate/api";
import { equalBytes, utf8Encode } from "@quorate/base";
import type { CallerRequest } from "../calling/options.ts";
import { releasedKeysOf } from "../concurrency/released-keys.ts";
import type { Session } from "../concurrency/session.ts";
import { untilEvent } from "../concurrency/waiting.ts";
import { isOutcomeUnknown } from "../outcome.ts";
import { firstOf } from "../signals.ts";
import type { Calls } from "./calls.ts";
import { json } from "./codecs.ts";
import { encodeIn } from "./entries.ts";
import type { OnError } from "./handlers.ts";
import { checkName, checkNames } from "./input.ts";
import type { OrphanedKeys } from "./orphaned-keys.ts";
import { isUnchanged, leaseOfSession, putOp, throwForLease } from "./txn.ts";

/** An instance of a service, for `register`. */
export interface NewInstance {
  readonly address: string;
  /** The last part of its key. Default: the address. */
  readonly id?: string | undefined;
  /** Any JSON value. */
  readonly metadata?: unknown;
}

/** An instance of a service that this process announces. */
export interface Registration extends AsyncDisposable {
  readonly key: string;
  /** Removes the instance. */
  close(): Promise<void>;
}

/** The key and the value of an instance. */
export interface InstanceRecord {
  readonly name: string;
  readonly value: Uint8Array;
}

interface KeepOptions {
  /** Also writes the key again after another client has deleted it. */
  readonly insists?: boolean;
  readonly onError?: OnError | undefined;
}

/** @throws InputError, InvalidValueError */
export async function toRecord(service: string, instance: NewInstance): Promise<InstanceRecord> {
  checkName("the name of the service", service);
  checkNames("an instance", instance, ["address", "metadata", "id"]);
  const { address, id = address, metadata = null } = instance;
  checkName("the address", address);
  checkName("the id", id);
  const name = `${service}/${id}`;
  return {
    name,
    value: await encodeIn({ prefix: "", codec: json() }, name, { Op: 0, Addr: address, Metadata: metadata }),
  };
}

export class Registrations {
  readonly #calls: Calls;
  readonly #session: Session;
  readonly #orphanedKeys: OrphanedKeys;
  /** Each ends the newest registration of a key. Closing an older one must not delete the key. */
  readonly #newest: Map<string, () => void> = new Map();
  /** The first writes of registrations that have no response yet. */
  readonly #adding: Set<{ readonly name: string; readonly written: Promise<unknown> }> = new Set();

  constructor(calls: Calls, session: Session, orphanedKeys: OrphanedKeys) {
    this.#calls = calls;
    this.#session = session;
    this.#orphanedKeys = orphanedKeys;
  }

  /** @param signal ends only this call. */
  async add(record: InstanceRecord, signal: AbortSignal, upkeep: KeepOptions = {}): Promise<Registration> {
    const calls = this.#calls;
    const session = this.#session;
    const { name, value } = record;
    const endUse = this.#orphanedKeys.use(name, () => true);
    const over = new AbortController();
    const end = firstOf(over.signal, session.signal);
    const giveUp = (): void => {
      over.abort();
      end.release();
      releasedKeysOf(session).add(name);
      endUse();
    };
    const written = calls.persist(signal, () =>
      this.#write(name, signal, (request) =>
        calls.client.put({ key: utf8Encode(name), value, lease: leaseOfSession(session) }, request),
      ),
    );
    const adding = { name, written };
    this.#adding.add(adding);
    try {
      const { header } = await written;
      this.#newest.get(name)?.();
      this.#newest.set(name, giveUp);
      this.#keepUp(record, header?.revision ?? 0, end.signal, upkeep);
    } catch (error) {
      giveUp();
      throw error;
    } finally {
      this.#adding.delete(adding);
    }
    let closed: Promise<void> | undefined;
    const close = (): Promise<void> => (closed ??= over.signal.aborted ? Promise.resolve() : this.#remove(name));
    return { key: name, close, [Symbol.asyncDispose]: close };
  }

  #write<T>(name: string, signal: AbortSignal, send: (request: CallerRequest) => Promise<T>): Promise<T> {
    return this.#calls.write("put", name, { signal }, send).catch((error: unknown) => {
      if (isOutcomeUnknown(error)) this.#orphanedKeys.suspect(name);
      if (error instanceof KvError && error.code === "leaseNotFound") this.#session.lose();
      return throwForLease(error);
    });
  }

  /** A restored backup may lack the key, and a late request may write an older value. */
  #keepUp({ name, value }: InstanceRecord, writtenAt: number, signal: AbortSignal, upkeep: KeepOptions): void {
    const calls = this.#calls;
    const key = utf8Encode(name);
    const lease = this.#session.leaseId;
    /** Undefined if the key must be read. A new process at the same address may have taken it over. */
    let seen: { readonly revision: number; readonly isOwn: boolean } | undefined = { revision: writtenAt, isOwn: true };
    const step = async (): Promise<"again" | "done"> => {
      if (seen !== undefined) {
        const event = await untilEvent(calls.client, { key, startRevision: seen.revision + 1 }, signal);
        if (event?.type === "delete" && seen.isOwn && upkeep.insists !== true) return "done";
        seen = undefined;
      }
      const { kv, revision } = await calls.readKey(key, signal);
      // The event of a newer registration can arrive before its response, which ends this one.
      const newer = [...this.#adding].find((adding) => adding.name === name);
      if (newer !== undefined) await Promise.allSettled([newer.written]);
      else if (kv !== undefined && (kv.lease !== lease || equalBytes(kv.value, value))) {
        seen = { revision, isOwn: kv.lease === lease };
      } else {
        const txn = { compare: [isUnchanged(key, kv?.modRevision ?? 0)], success: [putOp({ key, value, lease })] };
        await this.#write(name, signal, (request) => calls.client.txn(txn, request));
      }
      return "again";
    };
    calls.keepUp(signal, step, upkeep.onError);
  }

  async #remove(name: string): Promise<void> {
    const calls = this.#calls;
    const { signal } = this.#session;
    this.#newest.get(name)?.();
    this.#newest.delete(name);
    try {
      await calls.waitAtMost(
        calls.caller.timeoutMs,
        calls.persist(signal, () => this.#orphanedKeys.remove(name)),
      );
    } catch (error) {
      this.#orphanedKeys.suspect(name);
      if (!signal.aborted) throw error;
    }
  }

  /** Removes all instances, as far as the cluster allows it. */
  async close(): Promise<void> {
    await Promise.allSettled([...this.#newest.keys()].map((name) => this.#remove(name)));
  }
}
