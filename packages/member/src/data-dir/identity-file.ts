/**
 * The identity of a data directory, and what its member must remember about other disks:
 *
 * ```
 * <data-dir>/member/identity    one line of JSON (`DiskRecord`), and one with its CRC-32C
 * ```
 *
 * etcd and earlier releases ignore the file. It is replaced by a rename, at each start too. It names the file identities
 * of itself and of the log, so a copy is detected also if it was written over the original files.
 */
import {
  crc32cUpdate,
  type Disk,
  errorText,
  hexId,
  type LogIndex,
  type MemberId,
  type Term,
  utf8Decode,
  utf8Encode,
} from "@quorate/base";
import { memberKey, type OwnRow, type StateMachine } from "@quorate/state";
import type { MemberOptions, MemberPorts } from "../options.ts";

/** Names one data directory of a member. */
export interface Incarnation {
  /** Random. */
  readonly name: string;
  /** A directory replaces those of lower generations. Only the cluster raises it, for a member that never published. */
  readonly generation: number;
}

/** The last entry of a log. */
export interface Position {
  readonly term: Term;
  readonly index: LogIndex;
}

/** A member never votes in a term up to `term`, or for a log that ends before `log`. */
export interface Floor {
  readonly term: Term;
  readonly log: Position;
}

/** The cluster knows another disk for this member. */
export interface Loss {
  /** Peer URLs of members that have said so. */
  readonly contacts: readonly (readonly string[])[];
  /** Whether the member takes no part in Raft. Otherwise it has met another cluster, and only asks it at its start. */
  readonly isFenced: boolean;
  /** The next start with `--rejoin` discards the directory. */
  readonly isDiscarded: boolean;
}

export interface DiskRecord {
  readonly disk: Incarnation;
  /** The disks of other members at the first contact, by hexadecimal ID. */
  readonly peers: Readonly<Record<string, Incarnation>>;
  /** Why this directory may be an older copy, until it is safe. */
  readonly copy?: string | undefined;
  readonly floor?: Floor | undefined;
  readonly loss?: Loss | undefined;
}

/** File identities: of this file, of the log's directory, and of a segment by its name. */
type Files = Readonly<Record<string, string | undefined>>;

const diskKind = "disk";

/** Returns the row that tells all members the disk of `id`. The first one of a generation stays. */
export const diskRow = (id: MemberId, { name, generation }: Incarnation): OwnRow => ({
  key: memberKey(diskKind, id),
  value: `${name} ${generation}`,
  rank: generation,
});

/** Returns the disk that a member has published. */
export function publishedDisk({ own }: Pick<StateMachine, "own">, id: MemberId): Incarnation | undefined {
  const [name, generation] = own.get(memberKey(diskKind, id))?.split(" ") ?? [];
  return name === undefined ? undefined : { name, generation: Number(generation) };
}

const identityPath = (dataDir: string): string => `${dataDir}/member/identity`;

/** Called before a new log is created. The directory is another disk from then on. */
export async function forgetIdentity({ dataDir }: MemberOptions, { disk }: MemberPorts): Promise<void> {
  if (disk.info(identityPath(dataDir)) === undefined) return;
  disk.remove(identityPath(dataDir));
  await disk.syncDirectory(`${dataDir}/member`);
}

/** Returns undefined if the file is missing or damaged. */
function read(disk: Disk, path: string): (DiskRecord & { readonly files: Files }) | undefined {
  if (disk.info(path) === undefined) return undefined;
  const file = disk.open(path, "read");
  try {
    const bytes = new Uint8Array(file.size());
    file.readAt(bytes, 0);
    const [json = "", sum] = utf8Decode(bytes).split("\n");
    const isWhole = json !== "" && sum === String(crc32cUpdate(0, utf8Encode(json)));
    return isWhole ? (JSON.parse(json) as DiskRecord & { readonly files: Files }) : undefined;
  } finally {
    file.close();
  }
}

/** Tells whether a member has fenced itself, because the cluster knew another disk for it. */
export const isKnownAsLost = (disk: Disk, dataDir: string): boolean =>
  read(disk, identityPath(dataDir))?.loss?.isFenced === true;

/** What the log and the database say about a directory. */
export interface DirectoryFacts {
  readonly walDir: string;
  /** The log has no entry of a leader. */
  readonly isBlank: boolean;
  /** This member's disk according to its database. */
  readonly published: Incarnation | undefined;
}

export class IdentityFile {
  /** The newest record. It is durable when `save` has resolved. */
  record: DiskRecord;
  readonly #disk: Disk;
  readonly #path: string;
  readonly #dataDir: string;
  readonly #walDir: string;
  readonly #syncs: boolean;
  #hasStableFiles = true;
  #writing: Promise<void> = Promise.resolve();
  /** The next write. It has not begun, so it will contain later changes too. */
  #next: Promise<void> | undefined;

  private constructor(options: MemberOptions, disk: Disk, walDir: string, record: DiskRecord) {
    this.#disk = disk;
    this.#dataDir = options.dataDir;
    this.#path = identityPath(options.dataDir);
    this.#walDir = walDir;
    this.#syncs = !options.unsafeNoFsync;
    this.record = record;
  }

  /** Reads or creates the identity, and finds out whether the directory is a copy. */
  static async open(options: MemberOptions, ports: MemberPorts, facts: DirectoryFacts): Promise<IdentityFile> {
    const { disk, logger } = ports;
    const found = findRecord(options, ports, facts);
    const record = withFlags(options, ports, found.record, facts.isBlank && found.isNew);
    const file = new IdentityFile(options, disk, facts.walDir, record);
    const saved = file.save({});
    if (found.isNew || record.copy !== undefined || record !== found.record) await saved;
    // A start does not wait for this, and it must work on a full disk too.
    else
      saved.catch((error: unknown) =>
        logger.log("warn", "cannot renew the identity file", { error: errorText(error) }),
      );
    return file;
  }

  /** Changes the record at once, and resolves when it is durable. */
  save(changes: Partial<DiskRecord>): Promise<void> {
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
    const temporary = `${this.#path}.tmp`;
    disk.remove(temporary);
    const file = disk.open(temporary, "createNew", 0o600);
    const files = this.#hasStableFiles ? this.#files(temporary) : {};
    try {
      const json = JSON.stringify({ ...this.record, files });
      file.writeAt(utf8Encode(`${json}\n${crc32cUpdate(0, utf8Encode(json))}\n`), 0);
      if (this.#syncs) await file.sync();
    } finally {
      file.close();
    }
    disk.rename(temporary, this.#path);
    if (this.#syncs) await disk.syncDirectory(`${this.#dataDir}/member`);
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

const copied = "its files were copied";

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
    return now !== undefined && now !== files[name];
  });
  return { record: replaced.length === 0 ? record : { ...record, copy: copied }, replaced };
}

/** Returns the record that a start would find. Undefined if the file is missing or damaged. */
export const inspectIdentity = (disk: Disk, dataDir: string, walDir: string): DiskRecord | undefined =>
  compare(disk, dataDir, walDir)?.record;

function findRecord(
  { dataDir }: MemberOptions,
  { disk, random }: MemberPorts,
  { walDir, isBlank, published }: DirectoryFacts,
): { readonly record: DiskRecord; readonly isNew: boolean } {
  const { record, replaced = [] } = compare(disk, dataDir, walDir) ?? {};
  // The original file with a blank log is no copy, but a restored backup in the old directory. That is a new disk.
  const isRestored = isBlank && replaced.length > 0 && !replaced.includes("self");
  if (record !== undefined && !isRestored) return { record, isNew: false };
  // Only the log and the database were copied.
  if (published !== undefined) return { record: { disk: published, peers: {}, copy: copied }, isNew: true };
  return { record: { disk: { name: hexId(random.u64()), generation: 0 }, peers: {} }, isNew: true };
}

function withFlags(options: MemberOptions, { logger }: MemberPorts, record: DiskRecord, isUnused: boolean): DiskRecord {
  if (options.forceNewCluster === true) return { ...record, copy: undefined, floor: undefined, loss: undefined };
  if (options.trustCopy === true) {
    const waits = record.copy !== undefined || record.floor !== undefined;
    const effect = waits ? "this copy votes without waiting for the other members" : "this directory is no copy";
    logger.log("warn", `--trust-copy: ${effect}; remove the flag before the next start`);
    return { ...record, copy: undefined, floor: undefined };
  }
  if (options.restored !== true) return record;
  if (!isUnused) return { ...record, copy: "it was started with --restored" };
  logger.log("warn", "--restored has no effect, because this directory has never run; remove the flag");
  return record;
}
