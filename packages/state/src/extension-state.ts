/**
 * Replicated state that etcd does not have, in the flat bucket `quorate`:
 *
 * ```
 * stamp     "<cluster ID> <applied index> <term> <revision>"   written with each commit
 * rows      {"wantsCopy":false,"rows":[[key, value, rank], …]}
 * lineage   [[term, from, to, …], …]
 * written   "<last write of a client> <applied index>"         counts only with the index of the stamp
 * risen     "<revision>"                                       see `markRisen`
 * exported  "<applied index> <its revision> <last revision>"   see `ExportMark`
 * ```
 *
 * etcd keeps the bucket, but does not update it. It sends it in snapshots, and restores it into other
 * clusters. So it counts only if its stamp matches the rest of the database. For the same reason, these rows never
 * decide the outcome of an entry that etcd applies too.
 */
import {
  type ClusterId,
  hexId,
  type LogIndex,
  type MemberId,
  parseHexId,
  type Term,
  toClusterId,
  utf8Decode,
  utf8Encode,
} from "@quorate/base";
import { exportMarkOf } from "@quorate/mvcc";
import { isByOperator, Lineage, spansFromJson, spansToJson } from "./lineage.ts";
import type { StateTable } from "./ports.ts";

export const extensionBucketName = "quorate";

/** Access to the bucket. Its keys are never deleted. */
export type ExtensionTable = Pick<StateTable, "get" | "put">;

/** A row. An empty value deletes it. */
export interface ExtensionRow {
  readonly key: string;
  readonly value: string;
  /** A row replaces only one with a lower rank, so the order of copies does not matter. Default: the entry's index. */
  readonly rank?: number;
}

/** The part of an entry that only Quorate applies. */
export interface ExtensionChange {
  readonly rows: readonly ExtensionRow[];
  /** This member lacks rows, and asks the others for theirs. Hexadecimal. */
  readonly copyFor?: string;
}

/** How far the database is. */
export interface ExtensionStamp {
  readonly index: LogIndex;
  readonly term: Term;
  readonly revision: number;
}

const keys = {
  stamp: utf8Encode("stamp"),
  rows: utf8Encode("rows"),
  lineage: utf8Encode("lineage"),
  written: utf8Encode("written"),
} as const;

const rowsToJson = (rows: readonly ExtensionRow[]): unknown[] =>
  rows.map(({ key, value, rank }) => (rank === undefined ? [key, value] : [key, value, rank]));

function rowsFromJson(json: unknown): ExtensionRow[] {
  return (json as readonly (readonly unknown[])[]).map(([key, value, rank]) => {
    if (typeof key !== "string" || typeof value !== "string") throw new TypeError("a row is malformed");
    return typeof rank === "number" ? { key, value, rank } : { key, value };
  });
}

export const encodeExtensionChange = ({ rows, copyFor }: ExtensionChange): Uint8Array =>
  utf8Encode(JSON.stringify({ rows: rowsToJson(rows), copyFor }));

/** A change that this version cannot read has no effect, as on members of etcd. */
function decodeExtensionChange(bytes: Uint8Array): ExtensionChange {
  try {
    const { rows, copyFor } = JSON.parse(utf8Decode(bytes)) as Record<string, unknown>;
    return { rows: rowsFromJson(rows), ...(typeof copyFor === "string" && { copyFor }) };
  } catch {
    return { rows: [] };
  }
}

/** The rows of this kind have what members publish together with their attributes. */
export const profileKind = "profile";
/** A learner with a row of this kind is a pending voter. */
export const pendingKind = "pending";
/** A learner with a row of this kind has joined as a spare, or has been a voter. */
export const spareKind = "spare";

/**
 * A cluster that was restored from a backup of Quorate has this row: "<cluster ID> <revision>" of the backup, and
 * " <mark>:<revision>" of the span of each recovery in its past.
 */
export const restoredFromKey = "restored-from";

function recoveriesIn(lineageText: string): string[] {
  try {
    const spans = spansFromJson(JSON.parse(lineageText));
    return spans
      .filter((span) => span.term > 1 && isByOperator(span))
      .map(({ mark, revision }) => `${mark}:${revision}`);
  } catch {
    return [];
  }
}

/** Returns what the stamp names, also if it is stale. Undefined if Quorate has never written to the database. */
export function storedStamp(
  table: Pick<ExtensionTable, "get">,
): { readonly clusterId: ClusterId; readonly index: LogIndex; readonly revision: number } | undefined {
  const [cluster = "", index, , revision] = utf8Decode(table.get(keys.stamp) ?? new Uint8Array(0)).split(" ");
  const id = parseHexId(cluster);
  return id === undefined
    ? undefined
    : { clusterId: toClusterId(id), index: Number(index), revision: Number(revision) };
}

/** Returns the rows in the bucket, also if it is stale. */
export function storedExtensionRows(table: Pick<ExtensionTable, "get">): ExtensionRow[] {
  try {
    const stored = JSON.parse(utf8Decode(table.get(keys.rows) ?? new Uint8Array(0))) as Record<string, unknown>;
    return rowsFromJson(stored["rows"]);
  } catch {
    return [];
  }
}

/** Returns the key of a row that ends with its member. */
export const memberKey = (kind: string, id: MemberId): string => `${kind}/${hexId(id)}`;

/** Rows of text and the lineage of the log. Without `open`, they are only in memory. */
export class ExtensionState {
  lineage: Lineage = new Lineage();
  /** The members that have asked for a copy of the rows, hexadecimal. The member that sends one clears this. */
  readonly askers: Set<string> = new Set();
  /** Grows with each row that is set. Readers that decode rows keep their result until then. */
  changes = 0;
  /** No applied entry after this one is the write of a client. */
  writtenAt: LogIndex = 0;
  readonly #rows: Map<string, Required<ExtensionRow>> = new Map();
  readonly #isRemoved: (hex: string) => boolean;
  #binding: { readonly table: ExtensionTable; readonly cluster: string } | undefined;
  #wantsCopy = false;
  #areRowsChanged = false;
  #stamp = "";

  /** @param isRemoved gets the part of a key after the slash. */
  constructor(isRemoved: (hex: string) => boolean) {
    this.#isRemoved = isRemoved;
  }

  /** Reads the bucket. @returns false if it is missing or stale. There are no rows then, and the caller must set the lineage. */
  open(table: ExtensionTable, clusterId: ClusterId, stamp: ExtensionStamp): boolean {
    this.#binding = { table, cluster: hexId(clusterId) };
    const text = (key: Uint8Array): string => utf8Decode(table.get(key) ?? new Uint8Array(0));
    this.#stamp = text(keys.stamp);
    this.writtenAt = stamp.index;
    if (this.#stamp === this.#stampText(stamp) && this.#load(text(keys.rows), text(keys.lineage), stamp.index)) {
      const [writtenAt, index] = text(keys.written).split(" ").map(Number);
      if (writtenAt !== undefined && index === stamp.index) this.writtenAt = writtenAt;
      return true;
    }
    const [cluster, index, , stamped] = this.#stamp.split(" ");
    const revision = stamped && (exportMarkOf(table, Number(index))?.revision ?? stamped);
    if (stamp.term === 1 && revision !== undefined)
      this.put(restoredFromKey, [cluster, revision, ...recoveriesIn(text(keys.lineage))].join(" "), 0);
    // Only leaders, from term 2 on, replicate rows.
    this.#wantsCopy = stamp.index > 0 && stamp.term !== 1;
    this.#areRowsChanged = true;
    return false;
  }

  #load(rowsText: string, lineageText: string, index: LogIndex): boolean {
    try {
      const stored = JSON.parse(rowsText) as Record<string, unknown>;
      const rows = rowsFromJson(stored["rows"]);
      this.lineage = new Lineage(spansFromJson(JSON.parse(lineageText)));
      const last = this.lineage.spans.at(-1);
      if (last !== undefined) last.to = index;
      for (const { key, value, rank = 0 } of rows) this.#rows.set(key, { key, value, rank });
      this.#wantsCopy = stored["wantsCopy"] === true;
      return true;
    } catch {
      return false;
    }
  }

  #stampText({ index, term, revision }: ExtensionStamp): string {
    return `${this.#binding?.cluster} ${index} ${term} ${revision}`;
  }

  /** Whether rows were lost with a stale bucket, and this member has not asked for them yet. */
  get wantsCopy(): boolean {
    return this.#wantsCopy;
  }

  /** Called when this member's request for a copy is applied. */
  onAsked(): void {
    this.#areRowsChanged ||= this.#wantsCopy;
    this.#wantsCopy = false;
  }

  get(key: string): string | undefined {
    const value = this.#rows.get(key)?.value;
    return value === "" ? undefined : value;
  }

  /** Returns all rows, also the deleted ones. */
  rows(): Required<ExtensionRow>[] {
    return [...this.#rows.values()];
  }

  /** Sets a row, unless it has this rank or a higher one. Call this only while an entry is applied. */
  put(key: string, value: string, rank: number): void {
    const slash = key.indexOf("/");
    if (rank <= (this.#rows.get(key)?.rank ?? -1) || (slash >= 0 && this.#isRemoved(key.slice(slash + 1)))) return;
    this.#rows.set(key, { key, value, rank });
    this.#areRowsChanged = true;
    this.changes += 1;
  }

  /** Applies an encoded `ExtensionChange` of the entry at `index`. */
  apply(change: Uint8Array, index: LogIndex): void {
    const { rows, copyFor } = decodeExtensionChange(change);
    for (const { key, value, rank = index } of rows) this.put(key, value, rank);
    if (copyFor !== undefined) this.askers.add(copyFor);
  }

  /** Deletes the rows of a removed member. */
  onRemoved(id: MemberId): void {
    const suffix = memberKey("", id);
    for (const key of this.#rows.keys()) if (key.endsWith(suffix)) this.#rows.delete(key);
    this.#areRowsChanged = true;
  }

  /** Writes all changes to the current batch. The backend calls this directly before it commits. */
  write(stamp: ExtensionStamp): void {
    if (this.#binding === undefined) return;
    const { table } = this.#binding;
    if (this.#areRowsChanged) {
      table.put(keys.rows, utf8Encode(JSON.stringify({ wantsCopy: this.#wantsCopy, rows: rowsToJson(this.rows()) })));
    }
    if (this.lineage.isChanged) table.put(keys.lineage, utf8Encode(JSON.stringify(spansToJson(this.lineage.spans))));
    this.#areRowsChanged = false;
    this.lineage.isChanged = false;
    const text = this.#stampText(stamp);
    if (text === this.#stamp) return;
    table.put(keys.stamp, utf8Encode(text));
    table.put(keys.written, utf8Encode(`${this.writtenAt} ${stamp.index}`));
    this.#stamp = text;
  }
}
