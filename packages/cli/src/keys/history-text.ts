/** Prints the versions that `history` has found. */
import type { KeyValue } from "@quorate/api";
import { escapeControls, leaseHex, plural } from "@quorate/base";
import type { Authorship } from "@quorate/doctor";
import {
  isBinary,
  isEncryptedObject,
  type KeyHistory,
  keyText,
  objectOf,
  previousValuesOf,
  ValueChanges,
  valueText,
} from "@quorate/keys";
import { columnLines } from "../print/table.ts";
import { authorTimeText, jsonWithList } from "./output.ts";

export type RevisionAuthors = ReadonlyMap<number, Authorship>;

/** The members know who has written a revision. A backup knows only when its agent has received it. */
export type Origins = { readonly authors: RevisionAuthors } | { readonly times: ReadonlyMap<number, number> };

/** The difference of two binary values, such as ciphertext, tells nothing, and takes long to compute. */
const unlessBinary = (value: Uint8Array | undefined): Uint8Array | undefined =>
  value === undefined || isBinary(value) ? undefined : value;

/** Other programs store JSON with `metadata` too, and their users want to see its text. */
function shownObjectOf(kv: KeyValue): ReturnType<typeof objectOf> {
  const object = objectOf(kv);
  return isBinary(kv.value) || object?.texts("uid")[0] !== undefined ? object : undefined;
}

function valueCell(kv: KeyValue): string {
  const { value } = kv;
  const size = `${value.length} ${plural(value.length, "byte")}`;
  const object = shownObjectOf(kv);
  if (object === undefined) {
    if (isEncryptedObject(value)) return `(encrypted by Kubernetes, ${size})`;
    return isBinary(value) ? `(binary, ${size})` : valueText(value);
  }
  const { kind, isMarkedForDeletion, lastManager } = object;
  const facts = [
    kind,
    isMarkedForDeletion && "marked for deletion",
    lastManager && `last manager ${lastManager}`,
    size,
  ];
  return escapeControls(`(${facts.filter(Boolean).join(", ")})`);
}

function originCells(origins: Origins, revision: number): string[] {
  if ("times" in origins) {
    const timeMs = origins.times.get(revision);
    return [timeMs === undefined ? "unknown" : authorTimeText(timeMs)];
  }
  const author = origins.authors.get(revision);
  return author?.isKnown === true ? [authorTimeText(author.timeMs), escapeControls(author.by)] : ["unknown", "unknown"];
}

export function* tableLines({ versions }: KeyHistory, origins: Origins, showsKeys: boolean): Generator<string, void> {
  const rows = versions.map(({ type, kv }) => [
    String(kv.modRevision),
    ...originCells(origins, kv.modRevision),
    type,
    ...(showsKeys ? [keyText(kv.key)] : []),
    type === "put" ? valueCell(kv) : "",
  ]);
  const [head = "", ...lines] = columnLines([
    ["REVISION", "TIME", ...("authors" in origins ? ["BY"] : []), "CHANGE", ...(showsKeys ? ["KEY"] : []), "VALUE"],
    ...rows,
  ]);
  yield head;
  const previous = previousValuesOf(versions);
  const values = new ValueChanges();
  for (const [at, line] of lines.entries()) {
    yield line;
    yield* values.linesOf(unlessBinary(previous[at]), unlessBinary(versions[at]?.kv.value));
  }
}

/** Yields one line for each reason why authors are unknown. */
function* reasonLines(authors: RevisionAuthors): Generator<string, void> {
  const revisions = new Map<string, number[]>();
  for (const [revision, author] of authors)
    if (!author.isKnown) revisions.getOrInsert(author.reason, []).push(revision);
  for (const [reason, all] of revisions) {
    all.sort((a, b) => a - b);
    const which = all.length === 1 ? `revision ${all[0]}` : `${all.length} revisions from ${all[0]} to ${all.at(-1)}`;
    yield `Unknown for ${which}: ${escapeControls(reason)}.`;
  }
}

/** Yields the remarks that follow the table. */
export function* noteLines({ versions }: KeyHistory, origins: Origins): Generator<string, void> {
  if ("authors" in origins) yield* reasonLines(origins.authors);
  if (versions.some(({ kv }) => isBinary(kv.value) && objectOf(kv) !== undefined))
    yield "To see a whole object of Kubernetes, decode its value with Auger (https://github.com/etcd-io/auger). -w json has the values in base64.";
}

function originFields(origins: Origins, revision: number): object {
  if ("times" in origins) {
    const timeMs = origins.times.get(revision);
    return { time: timeMs === undefined ? null : authorTimeText(timeMs), by: null };
  }
  const author = origins.authors.get(revision);
  if (author?.isKnown !== true) return { time: null, by: null, unknownReason: author?.reason };
  const { timeMs, by, user, certificate, address, member } = author;
  return { time: authorTimeText(timeMs), by, user, certificate, address, member };
}

export function historyJson({ versions, ...fields }: KeyHistory, origins: Origins): Iterable<string> {
  return jsonWithList(fields, "versions", versions, ({ type, kv }) => {
    const object = shownObjectOf(kv);
    return {
      revision: kv.modRevision,
      change: type,
      key: kv.key.toBase64(),
      value: type === "put" ? kv.value.toBase64() : undefined,
      lease: kv.lease === 0n ? undefined : leaseHex(kv.lease),
      ...originFields(origins, kv.modRevision),
      kubernetes: object && {
        kind: object.kind,
        isMarkedForDeletion: object.isMarkedForDeletion,
        lastManager: object.lastManager,
      },
    };
  });
}
