/** Reads what the directory of a stopped member holds, without changing it. */
import { BackendLockedError } from "@quorate/backend";
import { copyBytes, CorruptError, type Disk, DiskError, errorText, type LogIndex, type MemberId } from "@quorate/base";
import { type Entry, newEntry } from "@quorate/raft";
import type { MemberRecord, ClusterMembership } from "@quorate/state";
import {
  hasWal,
  WalSalvage,
  logStart,
  readRecords,
  salvageWal,
  readWal,
  skipAll,
  Snapshotter,
  validSnapshots,
  WalError,
} from "@quorate/wal";
import { isClientEntry } from "../files/client-entries.ts";
import { type DiskRecord, inspectIdentity } from "../files/identity-file.ts";
import { loggedSnapshot } from "../files/logged-snapshot.ts";
import type { OfflinePorts } from "../files/offline.ts";
import { isAboutMembers, replayMembership } from "../files/older-members.ts";
import { misplacedWalDir } from "../files/opening.ts";
import { judgeLogFor, readDatabasePast } from "../files/pairing.ts";
import { readRemovalMarker } from "../files/removal-marker.ts";
import { type DatabaseFacts, readDatabaseFacts } from "./database-facts.ts";
import { logContentOf, type LogContent } from "./log-facts.ts";

/** A log with which a member can start. */
export interface LogFacts extends LogContent {
  readonly memberId: MemberId;
  readonly clusterId: bigint;
  /** It has no snapshot, so a start without a database builds one from its entries. */
  readonly needsNoDatabase?: boolean;
}

/** Why a part cannot be read. `foreign`: the log was not written with this database. */
export interface Unreadable {
  readonly problem: "missing" | "damaged" | "foreign" | "in-use" | "no-access";
  readonly text: string;
}

export interface DirectoryInspection {
  readonly log: LogFacts | Unreadable;
  readonly database: DatabaseFacts | Unreadable;
  /** Set if its member cannot start: the parts that can still be read. */
  readonly remains?: { readonly log: LogContent | undefined; readonly database: DatabaseFacts | undefined };
  readonly databasePath: string;
  readonly walDir: string;
  /** The given directory of the WAL, if that has none and the data directory has one. `walDir` names the latter. */
  readonly emptyWalDir?: string;
  /** Undefined unless Quorate has run in this directory. */
  readonly identity: DiskRecord | undefined;
  /** The members after all entries. */
  readonly members: readonly MemberRecord[];
  /** See `Holder`. */
  readonly voters: readonly (readonly MemberId[])[];
  readonly hasWrites: boolean;
  /** `quorate start` has learned that the cluster has gone on without this member. */
  readonly isEnded?: boolean;
}

export const isUnreadable = (part: object): part is Unreadable => "problem" in part;

const readable = <Part extends object>(part: Part | Unreadable | undefined): Part | undefined =>
  part === undefined || isUnreadable(part) ? undefined : part;

/** Returns the parts of a directory that can be read. */
export const partsOf = ({ log, database, remains }: DirectoryInspection): NonNullable<DirectoryInspection["remains"]> =>
  remains ?? { log: readable(log), database: readable(database) };

async function attempt<Facts>(read: () => Facts | Promise<Facts>): Promise<Facts | Unreadable> {
  try {
    return await read();
  } catch (error) {
    const text = errorText(error);
    if (error instanceof BackendLockedError) return { problem: "in-use", text };
    if (error instanceof DiskError)
      return { problem: error.code === "ENOENT" ? "missing" : error.code === "EACCES" ? "no-access" : "damaged", text };
    if (error instanceof CorruptError || error instanceof WalError) return { problem: "damaged", text };
    throw error;
  }
}

interface WholeLog {
  readonly facts: LogFacts;
  readonly records: WalSalvage;
  /** A start needs a database with this entry. */
  readonly snapshotIndex: LogIndex;
}

/** Reads the log as a start would. */
function readLog({ disk }: OfflinePorts, walDir: string, snapshotter: Snapshotter): WholeLog | Unreadable {
  if (disk.info(walDir) === undefined || !hasWal(disk, walDir))
    return { problem: "missing", text: `${walDir} has no log` };
  const records = new WalSalvage(true);
  readRecords(disk, walDir, ({ type, data, file }) => records.add(type, data, file));
  const { memberId, clusterId, ...content } = logContentOf(records);
  if (memberId === undefined || clusterId === undefined)
    return { problem: "damaged", text: `the log in ${walDir} names no member` };
  const withFile = records.snapshots.findLast((snapshot) => snapshotter.hasWhole(snapshot)) ?? logStart;
  const hasNewer = records.snapshots.some(({ index }) => index > withFile.index);
  const logged = hasNewer ? loggedSnapshot(disk, walDir, validSnapshots(disk, walDir), withFile) : undefined;
  const from = logged?.metadata ?? withFile;
  if (!readWal(disk, walDir, from, skipAll).foundStart)
    return { problem: "damaged", text: `the log in ${walDir} has no record of a snapshot at index ${from.index}` };
  const needsNoDatabase = records.snapshots.every(({ index }) => index === 0);
  return { facts: { memberId, clusterId, needsNoDatabase, ...content }, records, snapshotIndex: from.index };
}

function membersOf(
  database: DatabaseFacts | undefined,
  unapplied: readonly Entry[],
  commit: LogIndex,
): Pick<DirectoryInspection, "members" | "voters"> {
  const start = { members: [], removed: [], confState: undefined, ...database, clusterVersion: "" };
  const after = (entries: readonly Entry[]): ClusterMembership =>
    replayMembership(start, entries, Number.POSITIVE_INFINITY);
  const final = after(unapplied);
  const lists = [final, after(unapplied.filter(({ index }) => index <= commit))]
    .map((membership) => membership.confState())
    .flatMap(({ voters, votersOutgoing }) => [voters, votersOutgoing])
    .filter((ids) => ids.length > 0);
  return { members: final.list(), voters: [...new Map(lists.map((ids) => [ids.join(), ids])).values()] };
}

/** Reads the entries after `applied`, and keeps only those about members. */
function unappliedIn(disk: Disk, records: WalSalvage, applied: LogIndex): { changes: Entry[]; hasWrites: boolean } {
  const found = { changes: [] as Entry[], hasWrites: false };
  for (const entry of records.entriesIn(disk, applied)) {
    if (isAboutMembers(entry)) found.changes.push(newEntry(entry.type, entry.term, entry.index, copyBytes(entry.data)));
    found.hasWrites ||= isClientEntry(entry);
  }
  return found;
}

/** Reads the whole log, and checks every page of the database. */
export async function inspectDirectory(
  dataDir: string,
  givenWalDir: string,
  ports: OfflinePorts,
): Promise<DirectoryInspection> {
  const { disk, logger } = ports;
  const inner = await attempt(() => ({ path: misplacedWalDir({ dataDir, walDir: givenWalDir }, disk) }));
  const walDir = readable(inner)?.path ?? givenWalDir;
  const snapshotter = new Snapshotter(disk, `${dataDir}/member/snap`, logger);
  let databasePath = `${snapshotter.directory}/db`;
  let found = await attempt(() => readDatabaseFacts(ports, databasePath));
  const past = isUnreadable(found) ? undefined : await readDatabasePast(databasePath, ports);
  if ((await judgeLogFor(past, { walDir, databasePath }, ports)) !== undefined) {
    const text = `${databasePath} comes from a restore or from another cluster, and the WAL in ${walDir} was not written with it`;
    found = { problem: "foreign", text };
  }
  const read = await attempt(() => readLog(ports, walDir, snapshotter));
  const log = readable(read);
  const snapshotIndex = log?.snapshotIndex ?? 0;
  const isBehind = !isUnreadable(found) && found.index < snapshotIndex;
  // The member has stopped while it installed a snapshot.
  const received = isBehind ? snapshotter.findDb(snapshotIndex) : undefined;
  if (received !== undefined) {
    databasePath = received;
    found = await attempt(() => readDatabaseFacts(ports, received));
  }
  const database = readable(found);
  if (isBehind && received === undefined) {
    const text = `the database has entry ${database?.index}, but the log continues a snapshot at ${snapshotIndex}`;
    found = { problem: database?.index === 0 ? "missing" : "damaged", text };
  }
  const isWhole = log !== undefined && !isUnreadable(found) && found.index <= log.facts.last.index;
  const records = isWhole ? log.records : readable(await attempt(() => salvageWal(disk, walDir, true)));
  const unapplied = records && readable(await attempt(() => unappliedIn(disk, records, database?.index ?? 0)));
  return {
    log: isUnreadable(read) ? read : read.facts,
    database: found,
    ...(!isWhole && { remains: { log: records && logContentOf(records), database } }),
    databasePath,
    walDir,
    ...(walDir !== givenWalDir && { emptyWalDir: givenWalDir }),
    identity: readable(await attempt(() => inspectIdentity(disk, dataDir, walDir))),
    ...membersOf(database, unapplied?.changes ?? [], records?.commit ?? 0),
    hasWrites: database?.hasWrites === true || unapplied?.hasWrites === true,
    isEnded: readable(await attempt(() => readRemovalMarker(disk, dataDir))) !== undefined,
  };
}
