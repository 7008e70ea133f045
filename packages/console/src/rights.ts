/** Finds the keys that the user of the console may read, after the cluster has refused others. */
import { KvError } from "@quorate/api";
import { equalBytes } from "@quorate/base";
import { type Client, prefixEnd } from "@quorate/client";
import { KeysError, readableRanges, type RequestRange } from "@quorate/keys";
import type { ReadableRow, Rights } from "./messages.ts";

/** etcd writes a log entry for each question about a user or a role, so the answer is kept for this time. */
export const rightsFreshMs = 10_000;

export const isPermissionDenied = (error: unknown): boolean =>
  error instanceof KvError && error.code === "permissionDenied";

export interface UserRanges {
  readonly user: string;
  readonly ranges: readonly RequestRange[];
}

function readableRow({ key, rangeEnd }: RequestRange): ReadableRow {
  const start = key.toBase64();
  if (rangeEnd === undefined) return { kind: "key", key: start };
  if (equalBytes(rangeEnd, prefixEnd(key))) return { kind: "prefix", key: start };
  const isOpen = equalBytes(rangeEnd, Uint8Array.of(0));
  return { kind: "range", key: start, end: isOpen ? undefined : rangeEnd.toBase64() };
}

export const toRights = ({ user, ranges }: UserRanges): Rights => ({ user, readable: ranges.map(readableRow) });

export class UserRights {
  readonly #client: Client;
  readonly #user: string | undefined;
  #last: { readonly ranges: Promise<RequestRange[] | undefined>; readonly atMs: number } | undefined;

  /** @param user undefined if the name is unknown, as with a token. */
  constructor(client: Client, user: string | undefined) {
    this.#client = client;
    this.#user = user;
  }

  /** @throws `error`, unless it is a denial that the rights of the user explain. */
  async after(error: unknown): Promise<UserRanges> {
    const user = this.#user;
    if (user === undefined || !isPermissionDenied(error)) throw error;
    if (this.#last === undefined || performance.now() >= this.#last.atMs + rightsFreshMs) {
      const ranges = readableRanges(this.#client, user).catch((cause: unknown) =>
        cause instanceof KeysError ? [] : undefined,
      );
      this.#last = { ranges, atMs: performance.now() };
    }
    const ranges = await this.#last.ranges;
    if (ranges === undefined) throw error;
    return { user, ranges };
  }
}
