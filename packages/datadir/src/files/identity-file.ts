/**
 * The identity of a data directory, and what its member must remember about other disks:
 *
 * ```
 * <data-dir>/member/identity    one line of JSON (`DiskRecord`), and one with its CRC-32C
 * ```
 *
 * etcd ignores the file. It records the file identities (inode and birth time) of itself and of the
 * WAL, which differ in a copy. The member replaces the file by a rename, at each start and stop too. So even a copy
 * that is written into the original files is noticed: its content names an earlier inode.
 */
import { copyCauses } from "@quorate/api";
import {
  type Disk,
  errorText,
  hexId,
  invariant,
  type Logger,
  type LogIndex,
  type MemberId,
  type Term,
} from "@quorate/base";
import { memberKey, type ExtensionRow, type StateMachine } from "@quorate/state";
import type { StorageOptions, StoragePorts } from "../options.ts";
import { readCheckedJson, writeCheckedJson } from "./checked-json.ts";
import { removeOwn } from "./removing.ts";
import { emptyWitnessFile, readWitnessFile, writeWitnessFile } from "./witness-file.ts";

/** Names one data directory of a member. */
export interface Incarnation {
  /** A random name, which copies of the directory share. */
  readonly name: string;
  /** A directory replaces those of lower generations. Only the cluster raises it, for a member that never published. */
  readonly generation: number;
  /** Orders the copies of one directory. A copy raises it when its fence ends, so its original counts as older. Default: 0. */
  readonly copyGeneration?: number;
}

/** Tells whether `later` is a copy of `disk` that has replaced it. */
export const supersedes = (later: Incarnation | undefined, disk: Incarnation): boolean =>
  later?.name === disk.name && (later.copyGeneration ?? 0) > (disk.copyGeneration ?? 0);

/**
 * Returns the disk of a copy whose fence ends.
 *
 * @param index the end of the cluster's log, as far as it is known. It orders copies that know nothing of each other.
 * @param known what other members know as the disk of this member.
 */
export function successorOf(
  disk: Incarnation,
  index: LogIndex,
  known: readonly (Incarnation | undefined)[],
): Incarnation {
  return { ...disk, copyGeneration: 1 + Math.max(index, ...[disk, ...known].map((one) => one?.copyGeneration ?? 0)) };
}

/** The last entry of a log. */
export interface EntryPosition {
  readonly term: Term;
  readonly index: LogIndex;
}

/** A member never votes in a term up to `term`, or for a log that ends before `log`. */
export interface Floor {
  readonly term: Term;
  readonly log: EntryPosition;
}

/** The cluster knows another disk for this member. */
export interface DiskLossRecord {
  /** The peer URLs of the witnesses: the members that have fenced or stopped this directory. */
  readonly contacts: readonly (readonly string[])[];
  /** Whether the member takes no part in Raft. Otherwise it has met another cluster, and only asks it at its start. */
  readonly isFenced: boolean;
  /** The next start with `--rejoin` discards the directory. */
  readonly isDiscarded: boolean;
}

export interface DiskRecord {
  readonly disk: Incarnation;
  /** The disks of other members at their first handshake, by hexadecimal ID. */
  readonly peers: Readonly<Record<string, Incarnation>>;
  /** Why this directory may be an older copy, until it is safe. */
  readonly copy?: string | undefined;
  /** The peer URL at which another process has run as this member. This directory starts only with `--trust-copy`. */
  readonly refusedFor?: string | undefined;
  readonly floor?: Floor | undefined;
  readonly loss?: DiskLossRecord | undefined;
  /** The member has stopped serving for another branch. It takes no part in Raft until its own branch goes on. */
  readonly isStopped?: boolean | undefined;
  /** The members of other branches about which an operator must choose. Each is a `DivergedMember` as JSON. */
  readonly opposites?: readonly string[];
  /** See `clone-guard.ts`. */
  readonly leftUrls?: readonly string[];
}

/** File identities: of this file, of the WAL directory, and of a segment by its name. */
type Files = Readonly<Record<string, string | undefined>>;

type StoredRecord = DiskRecord & { readonly files: Files };

const diskKind = "disk";
const copyKind = "copy";

/** Returns the rows that tell all members the disk of `id`. The first one of a generation stays. */
export function diskRows(id: MemberId, { name, generation, copyGeneration }: Incarnation): ExtensionRow[] {
  const rowOf = (kind: string, rank: number): ExtensionRow => ({
    key: memberKey(kind, id),
    value: `${name} ${rank}`,
    rank,
  });
  return [rowOf(diskKind, generation), ...(copyGeneration === undefined ? [] : [rowOf(copyKind, copyGeneration)])];
}

/** Returns the disk that a member has published. */
export function publishedDisk({ extension }: Pick<StateMachine, "extension">, id: MemberId): Incarnation | undefined {
  const [name, generation] = extension.get(memberKey(diskKind, id))?.split(" ") ?? [];
  if (name === undefined) return undefined;
  const [copiedName, copyGeneration] = extension.get(memberKey(copyKind, id))?.split(" ") ?? [];
  return {
    name,
    generation: Number(generation),
    ...(copiedName === name && { copyGeneration: Number(copyGeneration) }),
  };
}

const identityPath = (dataDir: string): string => `${dataDir}/member/identity`;

/** Removes the identity file before a new log is created. The directory counts as another disk from then on. */
export async function forgetIdentity({ dataDir }: StorageOptions, { disk }: StoragePorts): Promise<void> {
  if (disk.info(identityPath(dataDir)) === undefined) return;
  removeOwn(disk, identityPath(dataDir));
  await disk.syncDirectory(`${dataDir}/member`);
}

/** Returns undefined if the file is missing or damaged. */
const read = (disk: Disk, path: string): StoredRecord | undefined =>
  readCheckedJson(disk, path) as StoredRecord | undefined;

/** Tells whether a member has fenced itself, because the cluster knew another disk for it. */
export const isKnownAsLost = (disk: Disk, dataDir: string): boolean =>
  read(disk, identityPath(dataDir))?.loss?.isFenced === true;

/** Tells whether a member has stopped serving for another branch of its cluster. */
export const isKnownAsStopped = (disk: Disk, dataDir: string): boolean =>
  read(disk, identityPath(dataDir))?.isStopped === true;

/** What the log and the database say about a directory. */
export interface DirectoryFacts {
  readonly walDir: string;
  /** The log has no entry of a leader. */
  readonly isBlank: boolean;
  /** This member's disk according to its database. */
  readonly published: Incarnation | undefined;
  /** `quorate recover` has caused this start. */
  readonly isRecovering: boolean;
}

export class IdentityFile {
  /** The newest record. It is durable when `save` has resolved. */
  record: DiskRecord;
  /** No process has run on this disk before. A blank log alone does not show that, because a rollback can restore one. */
  readonly isFirstRun: boolean;
  readonly #disk: Disk;
  readonly #path: string;
  readonly #logger: Logger;
  readonly #walDir: string;
  readonly #syncs: boolean;
  #hasStableFiles = true;
  #writing: Promise<void> = Promise.resolve();
  /** The next write. It has not begun, so it will contain later changes too. */
  #next: Promise<void> | undefined;

  private constructor(
    options: StorageOptions,
    { disk, logger }: StoragePorts,
    walDir: string,
    record: DiskRecord,
    isFirstRun: boolean,
  ) {
    this.#disk = disk;
    this.#logger = logger;
    this.#path = identityPath(options.dataDir);
    this.#walDir = walDir;
    this.#syncs = !options.unsafeNoFsync;
    this.record = record;
    this.isFirstRun = isFirstRun;
  }

  /** Reads or creates the identity, and finds out whether the directory is a copy. */
  static async open(options: StorageOptions, ports: StoragePorts, facts: DirectoryFacts): Promise<IdentityFile> {
    const found = findRecord(options, ports, facts);
    const isFirstRun = facts.isBlank && found.isNew;
    const record = withFlags(options, ports, found.record, { isUnused: isFirstRun, isRecovering: facts.isRecovering });
    const file = new IdentityFile(options, ports, facts.walDir, record, isFirstRun);
    if (found.isNew || record.copy !== undefined || record !== found.record) await file.save({});
    else file.renew();
    await writeWitnessFile(options, ports.disk, emptyWitnessFile);
    return file;
  }

  /** Replaces the file in the background, so that earlier copies are noticed. A full disk stops nothing here. */
  renew(): void {
    this.save({}).catch((error: unknown) =>
      this.#logger.log("warn", "cannot renew the identity file", { error: errorText(error) }),
    );
  }

  /** Changes the record at once, and resolves when it is durable. */
  save(changes: Partial<DiskRecord>): Promise<void> {
    const before = this.record.disk;
    const { disk = before } = changes;
    invariant(disk.name === before.name, "a directory changes its name");
    invariant(disk.generation >= before.generation && !supersedes(before, disk), "the generation of a directory falls");
    this.record = { ...this.record, ...changes };
    if (this.#next !== undefined) return this.#next;
    const next = this.#writing.then(() => {
      this.#next = undefined;
      return this.#write();
    });
    this.#next = next;
    this.#writing = next.catch(() => undefined);
    return next;
  }

  /** Resolves when no write is running. */
  settled(): Promise<void> {
    return this.#writing;
  }

  async #write(): Promise<void> {
    const disk = this.#disk;
    const { files } = await writeCheckedJson(disk, this.#path, this.#syncs, (temporary): StoredRecord => {
      return { ...this.record, files: this.#hasStableFiles ? this.#files(temporary) : {} };
    });
    if (files["self"] === undefined || files["self"] === disk.fileIdentity?.(this.#path)) return;
    // This file system derives identities from names. Each start would look like a copy.
    this.#hasStableFiles = false;
    await this.#write();
  }

  #files(self: string): Files {
    const disk = this.#disk;
    const segment = disk.list(this.#walDir).findLast((name) => name.endsWith(".wal"));
    return {
      self: disk.fileIdentity?.(self),
      log: disk.fileIdentity?.(this.#walDir),
      ...(segment !== undefined && { [segment]: disk.fileIdentity?.(`${this.#walDir}/${segment}`) }),
    };
  }
}

/** Returns the birth time in an identity, or the whole identity if it has none. */
const birthOf = (identity = ""): string => identity.replace(/^\d+ (?=[1-9])/, "");

/** Returns the stored record, and the files that are not the ones that it names. */
function compare(
  disk: Disk,
  dataDir: string,
  walDir: string,
): { readonly record: DiskRecord; readonly replaced: string[] } | undefined {
  const path = identityPath(dataDir);
  const stored = read(disk, path);
  if (stored === undefined) return undefined;
  const { files, ...record } = stored;
  const replaced = Object.keys(files).filter((name) => {
    const now = disk.fileIdentity?.(name === "self" ? path : name === "log" ? walDir : `${walDir}/${name}`);
    if (now === undefined) return false;
    // An overlay across two file systems gives its directories other inodes after a reboot.
    return name === "log" ? birthOf(now) !== birthOf(files[name]) : now !== files[name];
  });
  return { record: replaced.length === 0 ? record : { ...record, copy: copyCauses.files }, replaced };
}

/** Returns the record that a start would find. Undefined if the file is missing or damaged. */
export const inspectIdentity = (disk: Disk, dataDir: string, walDir: string): DiskRecord | undefined =>
  compare(disk, dataDir, walDir)?.record;

function findRecord(
  options: StorageOptions,
  { disk, random }: StoragePorts,
  { walDir, isBlank, published }: DirectoryFacts,
): { readonly record: DiskRecord; readonly isNew: boolean } {
  const { record, replaced = [] } = compare(disk, options.dataDir, walDir) ?? {};
  // The original file with a blank log is no copy, but a restored backup in the old directory. That is a new disk.
  const isRestored = isBlank && replaced.length > 0 && !replaced.includes("self");
  if (record !== undefined && !isRestored) return { record, isNew: false };
  // Only the log and the database were copied.
  if (published !== undefined) return { record: { disk: published, peers: {}, copy: copyCauses.files }, isNew: true };
  // A bootstrap clears the witnesses. If some are left, an operator has put this log here, and it is not fenced.
  const { hasLostData, witnesses } = readWitnessFile(options, disk);
  const loss =
    isBlank && hasLostData && witnesses.length === 0 ? { contacts: [], isFenced: true, isDiscarded: false } : undefined;
  return { record: { disk: { name: hexId(random.u64()), generation: 0 }, peers: {}, loss }, isNew: true };
}

function withFlags(
  options: StorageOptions,
  { logger }: StoragePorts,
  record: DiskRecord,
  { isUnused, isRecovering }: { readonly isUnused: boolean; readonly isRecovering: boolean },
): DiskRecord {
  const disk = record.copy === undefined ? record.disk : successorOf(record.disk, 0, []);
  const trusted = { ...record, disk, copy: undefined, floor: undefined };
  if (options.forceNewCluster === true || isRecovering) return { ...trusted, loss: undefined, isStopped: undefined };
  if (options.trustCopy === true) {
    const waits = record.copy !== undefined || record.floor !== undefined;
    const effect = waits ? "this copy votes without waiting for the other members" : "this directory is no copy";
    logger.log("warn", `--trust-copy: ${effect}; remove the flag before the next start`);
    return trusted;
  }
  if (options.restored !== true) return record;
  if (!isUnused) return { ...record, copy: copyCauses.flag };
  logger.log("warn", "--restored has no effect, because this directory has never run; remove the flag");
  return record;
}
