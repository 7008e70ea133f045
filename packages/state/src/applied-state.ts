import {
  compareIds,
  expectCounter,
  invariant,
  type LogIndex,
  type MemberId,
  type Term,
  toMemberId,
  utf8Decode,
  utf8Encode,
} from "@quorate/base";
import type { ConfState } from "@quorate/raft";
import type { StateTable } from "./ports.ts";
import { compareMinor, parseVersion, type SemanticVersion } from "./version.ts";

const indexKey = utf8Encode("consistent_index");
const termKey = utf8Encode("term");
const confStateKey = utf8Encode("confState");
const storageVersionKey = utf8Encode("storageVersion");
const firstWithStorageVersion: SemanticVersion = { major: 3, minor: 6, patch: 0 };

function fromU64(bytes: Uint8Array | undefined): number {
  if (bytes === undefined || bytes.length !== 8) return 0;
  return Number(new DataView(bytes.buffer, bytes.byteOffset, 8).getBigUint64(0));
}

function toU64(value: number): Uint8Array {
  expectCounter(value);
  const view = new DataView(new ArrayBuffer(8));
  view.setUint32(0, Math.floor(value / 0x100000000));
  view.setUint32(4, value >>> 0);
  return new Uint8Array(view.buffer);
}

/**
 * The index and term of the last applied entry, and Raft's configuration after it. They change in memory with each
 * entry. Before each commit of the database, `write` stores them in the `meta` bucket.
 */
export class AppliedState {
  readonly #meta: StateTable;
  #index: LogIndex;
  #term: Term;
  #written: LogIndex;
  #confState: ConfState | undefined;
  #confStateDirty = false;
  #storageVersion: string;
  #storageVersionDirty = false;

  constructor(meta: StateTable) {
    this.#meta = meta;
    this.#index = fromU64(meta.get(indexKey));
    this.#term = fromU64(meta.get(termKey));
    this.#written = this.#index;
    const conf = meta.get(confStateKey);
    this.#confState = conf === undefined ? undefined : parseConfState(utf8Decode(conf));
    const version = meta.get(storageVersionKey);
    this.#storageVersion = version === undefined ? "" : utf8Decode(version);
  }

  get index(): LogIndex {
    return this.#index;
  }

  get term(): Term {
    return this.#term;
  }

  /** Undefined in databases of etcd 3.4 and in new ones. */
  get confState(): ConfState | undefined {
    return this.#confState;
  }

  /** The version of the database schema, for example `3.6.0`. Empty if it is unknown. */
  get storageVersion(): string {
    return this.#storageVersion;
  }

  /** The storage version as etcd reports it. Databases of 3.5 do not name it, but have a term. */
  get knownStorageVersion(): string {
    return this.#storageVersion === "" && this.#term > 0 ? "3.5.0" : this.#storageVersion;
  }

  advance(index: LogIndex, term: Term): void {
    invariant(index > this.#index, "the consistent index does not increase", () => ({ from: this.#index, to: index }));
    this.#index = index;
    this.#term = term;
  }

  /** Sets the state of a restored backup, which begins a new log. Only here may the index decrease. */
  startOver(index: LogIndex, term: Term, confState: ConfState): void {
    this.#index = index;
    this.#term = term;
    this.#written = -1;
    this.setConfState(confState);
  }

  setConfState(confState: ConfState): void {
    this.#confState = confState;
    this.#confStateDirty = true;
  }

  /** Sets the storage version. Databases before 3.6 do not name it. */
  setStorageVersion(text: string): void {
    const parsed = parseVersion(text);
    const version = parsed !== undefined && compareMinor(parsed, firstWithStorageVersion) >= 0 ? text : "";
    if (version === this.#storageVersion) return;
    this.#storageVersion = version;
    this.#storageVersionDirty = true;
  }

  /** Writes all changes to the current batch. The backend calls this directly before it commits. */
  write(): void {
    if (this.#index !== this.#written) {
      this.#meta.put(indexKey, toU64(this.#index));
      if (this.#term > 0) this.#meta.put(termKey, toU64(this.#term));
      this.#written = this.#index;
    }
    if (this.#confStateDirty && this.#confState !== undefined) {
      this.#meta.put(confStateKey, utf8Encode(confStateJson(this.#confState)));
      this.#confStateDirty = false;
    }
    if (this.#storageVersionDirty) {
      if (this.#storageVersion === "") this.#meta.delete(storageVersionKey);
      else this.#meta.put(storageVersionKey, utf8Encode(this.#storageVersion));
      this.#storageVersionDirty = false;
    }
  }
}

/** Encodes a configuration as JSON, in etcd's format: without empty lists, but always with `auto_leave`. */
export function confStateJson(confState: ConfState): string {
  const parts: string[] = [];
  const add = (key: string, ids: readonly MemberId[]): void => {
    if (ids.length > 0) parts.push(`"${key}":[${ids.join(",")}]`);
  };
  add("voters", confState.voters);
  add("learners", confState.learners);
  add("voters_outgoing", confState.votersOutgoing);
  add("learners_next", confState.learnersNext);
  parts.push(`"auto_leave":${confState.autoLeave}`);
  return `{${parts.join(",")}}`;
}

/** Decodes a configuration from JSON. Reads the IDs from the text, because `JSON.parse` would round them. */
export function parseConfState(text: string): ConfState {
  const ids = (key: string): MemberId[] => {
    const list = new RegExp(`"${key}"\\s*:\\s*\\[([^\\]]*)\\]`).exec(text);
    const numbers = list?.[1]?.match(/\d+/g) ?? [];
    return numbers.map((digits) => toMemberId(BigInt(digits))).sort(compareIds);
  };
  return {
    voters: ids("voters"),
    learners: ids("learners"),
    votersOutgoing: ids("voters_outgoing"),
    learnersNext: ids("learners_next"),
    autoLeave: /"auto_leave"\s*:\s*true/.test(text),
  };
}
