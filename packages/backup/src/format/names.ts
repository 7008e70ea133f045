/**
 * The names in a target. They tell everything that an agent needs, because it cannot read encrypted segments.
 *
 * ```
 * quorate-backup.json, agent.json, ages.json, rows.json
 * <number>-<cluster ID>.<kind>-<value>                                            a note about a timeline
 * <number>-<cluster ID>/                                                          one timeline
 *   snapshot-<revision>-<lost from>-<time>-<bytes>-<setup>-<mark>-<checksum>.gz[.age]
 *   events-<first>-<last>-<first time>-<last time>-<mark>-<checksum>.gz[.age]
 * ```
 *
 * docs/how-it-works/backup-format.md describes the fields.
 */
import { createHash } from "node:crypto";

/** The end of a segment. */
export interface Tail {
  readonly last: number;
  /** When the agent has received `last`. */
  readonly lastMs: number;
  /** What `Marks` makes of the changes of `last`, or `noMark`. It tells two timelines with the same revision apart. */
  readonly mark: string;
}

export interface SnapshotFacts extends Tail {
  readonly kind: "snapshot";
  /** The agent could not record the revisions from this one up to the snapshot. 0 if it has recorded them. */
  readonly lostFrom: number;
  /** The size of the database. */
  readonly bytes: number;
  /** The digest of the users, the roles and the public keys. */
  readonly setup: string;
}

export interface EventsFacts extends Tail {
  readonly kind: "events";
  readonly first: number;
  readonly firstMs: number;
}

interface Stored {
  readonly timeline: string;
  readonly path: string;
  readonly isEncrypted: boolean;
}

export type SnapshotSegment = SnapshotFacts & Stored;
export type EventsSegment = EventsFacts & Stored;
export type Segment = SnapshotSegment | EventsSegment;

export interface TimelineName {
  readonly name: string;
  readonly number: number;
  readonly clusterId: string;
}

/**
 * - `parted`: the cluster has left this timeline. It still had the revisions up to `value`.
 * - `jumped`: after that, a recovery or a restore has raised the revision to `value`, without a write in between.
 * - `raised`: within this timeline, a recovery or a restore has raised the revision to `value`. No write is missing there.
 * - `released`: an operator has agreed to that, when the timeline ended at the revision `value`.
 * - `overdue`: the snapshot with the time `value` needs a successor, and an agent has failed to save one.
 */
export interface TimelineNote {
  readonly kind: "parted" | "jumped" | "raised" | "released" | "overdue";
  readonly value: number;
}

export const noteName = (timeline: string, { kind, value }: TimelineNote): string => `${timeline}.${kind}-${value}`;

export const notesOf = (timeline: string, names: readonly string[]): TimelineNote[] =>
  names.flatMap((name) => {
    const [, of, kind, value] = /^(.*)\.(parted|jumped|raised|released|overdue)-(\d{1,16})$/.exec(name) ?? [];
    return of === timeline ? [{ kind: kind as TimelineNote["kind"], value: Number(value) }] : [];
  });

export const hasNote = ({ notes }: Timeline, kind: TimelineNote["kind"], value: number | undefined): boolean =>
  notes.some((note) => note.kind === kind && note.value === value);

export interface Timeline extends TimelineName {
  readonly notes: readonly TimelineNote[];
  /** True if `segments` leaves out some events, as `Listing` describes. */
  readonly isFolded: boolean;
  /** Sorted by their last revision, and then by its time. */
  readonly segments: readonly Segment[];
  /** Files that an agent is writing, or was writing when it was killed. */
  readonly unfinished: readonly Segment[];
}

/** The mark of a revision whose changes are compacted. */
export const noMark = "0000000000000000";

export function digestOf(...parts: readonly (Uint8Array | string)[]): string {
  const hash = createHash("sha256");
  for (const part of parts) hash.update(part);
  return hash.digest().toString("hex", 0, 8);
}

export const timelineName = (number: number, clusterId: string): string =>
  `${String(number).padStart(4, "0")}-${clusterId.padStart(16, "0")}`;

export function parseTimelineName(name: string): TimelineName | undefined {
  const [, number, id] = /^(\d{4,9})-([\da-f]{16})$/.exec(name) ?? [];
  return id === undefined ? undefined : { name, number: Number(number), clusterId: id.replace(/^0+(?=.)/, "") };
}

const padded = (revision: number): string => String(revision).padStart(16, "0");

/** The checksum covers the name too, so a segment that was renamed or moved is not used. */
export function pathOf(segment: (SnapshotFacts | EventsFacts) & Omit<Stored, "path">, sha256: Uint8Array): string {
  const fields =
    segment.kind === "snapshot"
      ? [padded(segment.last), segment.lostFrom, segment.lastMs, segment.bytes, segment.setup]
      : [padded(segment.first), padded(segment.last), segment.firstMs, segment.lastMs];
  const stem = `${segment.timeline}/${segment.kind}-${fields.join("-")}-${segment.mark}`;
  return `${stem}-${digestOf(stem, sha256)}.gz${segment.isEncrypted ? ".age" : ""}`;
}

const segmentName =
  /^(snapshot-\d{16}-\d{1,16}(-\d{1,14}){2}-[\da-f]{16}|events(-\d{16}){2}(-\d{1,14}){2})(-[\da-f]{16}){2}\.gz(\.age)?(\.[\da-f]{8}\.part)?$/;

/** Returns undefined for a file with another name. */
export function parseSegment(timeline: string, listed: string): Segment | undefined {
  if (!segmentName.test(listed)) return undefined;
  // Without this copy, the segment would keep the whole page of a listing in memory.
  const name = Buffer.from(listed).toString();
  const fields = name.split("-");
  const [kind, a, b, c, d, setup = ""] = fields;
  const shared = {
    timeline,
    path: `${timeline}/${name}`,
    mark: fields.at(-2) ?? "",
    isEncrypted: name.includes(".age"),
  };
  return kind === "snapshot"
    ? { kind, last: Number(a), lostFrom: Number(b), lastMs: Number(c), bytes: Number(d), setup, ...shared }
    : { kind: "events", first: Number(a), last: Number(b), firstMs: Number(c), lastMs: Number(d), ...shared };
}

export const isUnfinished = ({ path }: Segment): boolean => path.endsWith(".part");

export const snapshotsOf = (segments: readonly Segment[]): SnapshotSegment[] =>
  segments.filter((segment) => segment.kind === "snapshot");

export const eventsOf = (segments: readonly Segment[]): EventsSegment[] =>
  segments.filter((segment) => segment.kind === "events");
