/** Reads what the directory of a stopped member holds, without changing it. */
import { type AlarmMember, decodeMetadata } from "@quorate/api";
import { BackendLockedError } from "@quorate/backend";
import {
  CorruptError,
  crc32cUpdate,
  DiskError,
  errorText,
  type LogIndex,
  type MemberId,
  type Term,
} from "@quorate/base";
import { decodeEntry, decodeHardState } from "@quorate/raft";
import { Alarms, AppliedState, type MemberRecord, Membership } from "@quorate/state";
import { decodeSnapshotRecord, hasWal, readRecords, RecordType, WalCorruptError, WalError } from "@quorate/wal";
import { newestRevision, readOnlyTablesOf } from "./database.ts";
import { isKnownAsLost } from "./identity-file.ts";
import { type OfflinePorts, openOffline } from "./offline.ts";

export interface LogFacts {
  readonly memberId: MemberId;
  readonly clusterId: bigint;
  /** The last entry, or the last snapshot if no entry follows it. */
  readonly last: { readonly term: Term; readonly index: LogIndex };
  readonly commit: LogIndex;
  /** The term and a checksum of each entry that the files still have. */
  readonly entries: ReadonlyMap<LogIndex, readonly [term: Term, checksum: number]>;
}

export interface DatabaseFacts {
  /** The last entry that it contains. */
  readonly index: LogIndex;
  readonly revision: number;
  readonly members: readonly MemberRecord[];
  readonly removed: readonly MemberId[];
  readonly alarms: readonly AlarmMember[];
  readonly bytes: number;
  readonly usedBytes: number;
}

/** Why a part cannot be read. */
export interface Unreadable {
  readonly problem: "missing" | "damaged" | "in-use" | "no-access";
  readonly text: string;
}

export interface DirectoryInspection {
  readonly log: LogFacts | Unreadable;
  readonly database: DatabaseFacts | Unreadable;
  /** Quorate has run in this directory. */
  readonly hasIdentity: boolean;
  /** The cluster knows another disk for this member. */
  readonly isFenced: boolean;
}

function toUnreadable(error: unknown): Unreadable {
  const text = errorText(error);
  if (error instanceof BackendLockedError) return { problem: "in-use", text };
  if (error instanceof DiskError)
    return { problem: error.code === "ENOENT" ? "missing" : error.code === "EACCES" ? "no-access" : "damaged", text };
  if ([CorruptError, WalCorruptError, WalError].some((kind) => error instanceof kind))
    return { problem: "damaged", text };
  throw error;
}

function readLog({ disk }: OfflinePorts, walDir: string): LogFacts | Unreadable {
  if (disk.info(walDir) === undefined || !hasWal(disk, walDir))
    return { problem: "missing", text: `${walDir} has no log` };
  const entries = new Map<LogIndex, readonly [Term, number]>();
  let ids: ReturnType<typeof decodeMetadata> | undefined;
  let last = { term: 0, index: 0 };
  let snapshot = last;
  let commit = 0;
  readRecords(disk, walDir, ({ type, data }) => {
    if (type === RecordType.metadata) ids ??= decodeMetadata(data);
    else if (type === RecordType.state) ({ commit } = decodeHardState(data));
    else if (type === RecordType.snapshot) snapshot = decodeSnapshotRecord(data);
    else if (type === RecordType.entry) {
      const { term, index, data: payload } = decodeEntry(data);
      // An entry replaces those from its index on.
      for (let at = index + 1; at <= last.index; at++) entries.delete(at);
      entries.set(index, [term, crc32cUpdate(0, payload)]);
      last = { term, index };
    }
  });
  if (ids === undefined) return { problem: "damaged", text: `the log in ${walDir} names no member` };
  // A received snapshot counts when the commit index has reached it.
  if (snapshot.index > last.index && snapshot.index <= commit) last = { term: snapshot.term, index: snapshot.index };
  return { memberId: ids.nodeId, clusterId: ids.clusterId, last, commit, entries };
}

async function readDatabase(ports: OfflinePorts, path: string): Promise<DatabaseFacts> {
  const backend = await openOffline(path, true, ports, true);
  try {
    const tables = readOnlyTablesOf(backend);
    const [membership, alarms] = [new Membership(tables, 1), new Alarms(tables.alarm)];
    for (const steps of [membership.load(), alarms.load()]) while (steps.next().done !== true);
    return {
      index: new AppliedState(tables.meta).index,
      revision: newestRevision(backend),
      members: membership.list(),
      removed: membership.removed(),
      alarms: alarms.list(),
      bytes: backend.size(),
      usedBytes: backend.sizeInUse(),
    };
  } finally {
    await backend.close();
  }
}

/** Reads the whole log, and checks every page of the database. */
export async function inspectDirectory(
  dataDir: string,
  walDir: string,
  ports: OfflinePorts,
): Promise<DirectoryInspection> {
  const attempt = async <Facts>(read: () => Facts | Promise<Facts>): Promise<Facts | Unreadable> => {
    try {
      return await read();
    } catch (error) {
      return toUnreadable(error);
    }
  };
  const identity = await attempt(() => ({
    hasIdentity: ports.disk.info(`${dataDir}/member/identity`) !== undefined,
    isFenced: isKnownAsLost(ports.disk, dataDir),
  }));
  return {
    database: await attempt(() => readDatabase(ports, `${dataDir}/member/snap/db`)),
    log: await attempt(() => readLog(ports, walDir)),
    ...("problem" in identity ? { hasIdentity: false, isFenced: false } : identity),
  };
}
