/** The rows that tell how an operator has continued this timeline, and which other timelines the operator has dropped. */
import { type LogIndex, type MemberId, parseHexId } from "@quorate/base";
import { type ExtensionRow, type ExtensionState, restoredFromKey, type Span } from "@quorate/state";
import * as v from "valibot";
import {
  count,
  fromJson,
  id64,
  type JsonSchema,
  listOrEmpty,
  memberId,
  memberIdList,
  object,
  spans,
  toJson,
} from "./json.ts";

/** The log of another branch, as far as an operator has seen it and has agreed to drop it. */
export interface DroppedLog {
  readonly clusterId: bigint;
  readonly bootstrapIndex: number;
  readonly revision: number;
  /** The end of its lineage. */
  readonly spans: readonly Span[];
  /** Members that have not answered, and cannot have committed anything that the operator has not seen. */
  readonly absent: readonly MemberId[];
}

type Rows = Pick<ExtensionState, "get">;

/** The last `quorate recover`. */
export interface RecoveryRecord {
  /** The index of the first entry of the recovery. */
  readonly at: LogIndex;
  readonly wallMs: number;
  readonly by: MemberId;
  /** The members whose logs the command has compared. */
  readonly survivors: readonly MemberId[];
}

/** A log that an operator has dropped. This timeline records that choice in the entry `at`, or in a later one. */
export type DropRecord = DroppedLog & { readonly at: LogIndex };

/** The cluster and the revision of the backup from which a timeline was restored. */
export interface Ancestor {
  readonly clusterId: bigint;
  readonly revision: number;
  /**
   * The recoveries in the backup's timeline. If a member of the original cluster lacks one, that member shares only the
   * revisions before that recovery with the backup.
   */
  readonly recoveries: readonly Pick<Span, "mark" | "revision">[];
}

const recoveryKey = "recovery";
const dropsKey = "drops";
const evictedPeersKey = "given-up";
/**
 * How many drop records are kept, unless one choice drops more logs. Each handshake carries them all. A member whose
 * record is no longer kept waits until the operator chooses again.
 */
const dropsMax = 6;

export const recoveryRecordSchema: JsonSchema<RecoveryRecord> = object({
  at: count,
  wallMs: count,
  by: memberId,
  survivors: memberIdList,
});

const droppedLogFields = { clusterId: id64, bootstrapIndex: count, revision: count, spans, absent: memberIdList };
export const droppedLogSchema: JsonSchema<DroppedLog> = object(droppedLogFields);
export const dropRecordSchema: JsonSchema<DropRecord> = object({ ...droppedLogFields, at: count });
const dropsRowSchema = object({ drops: v.array(dropRecordSchema) });

export const recoveryRow = (record: RecoveryRecord): ExtensionRow => ({ key: recoveryKey, value: toJson(record) });

export function recoveryOf(rows: Rows): RecoveryRecord | undefined {
  const json = rows.get(recoveryKey);
  return json === undefined ? undefined : fromJson(recoveryRecordSchema, json);
}

export function dropsOf(rows: Rows): DropRecord[] {
  const json = rows.get(dropsKey);
  return json === undefined ? [] : (fromJson(dropsRowSchema, json)?.drops ?? []);
}

export function dropsRow(rows: Rows, logs: readonly DroppedLog[], at: LogIndex): ExtensionRow {
  const drops = [...dropsOf(rows), ...logs.map((log) => ({ ...log, at }))];
  return { key: dropsKey, value: toJson({ drops: drops.slice(-Math.max(dropsMax, logs.length)) }) };
}

export const ancestorSchema: JsonSchema<Ancestor> = object({
  clusterId: id64,
  revision: count,
  recoveries: listOrEmpty(object({ mark: count, revision: count })),
});

export function ancestorOf(rows: Rows): Ancestor | undefined {
  const [cluster = "", text, ...more] = rows.get(restoredFromKey)?.split(" ") ?? [];
  const clusterId = parseHexId(cluster);
  const revision = Number(text);
  const recoveries = more.flatMap((one) => {
    const match = /^(\d{1,10}):(\d{1,15})$/.exec(one);
    return match === null ? [] : { mark: Number(match[1]), revision: Number(match[2]) };
  });
  return clusterId === undefined || !Number.isSafeInteger(revision) ? undefined : { clusterId, revision, recoveries };
}

export const evictedPeersRows = (urls: readonly string[]): ExtensionRow[] =>
  urls.length === 0 ? [] : [{ key: evictedPeersKey, value: urls.join(" "), rank: 0 }];

export const evictedPeersOf = (rows: Rows): string[] => rows.get(evictedPeersKey)?.split(" ") ?? [];
