import { decodeKeyValue } from "@quorate/api";
import { Backend, checkDatabase } from "@quorate/backend";
import { CorruptError, crc32cUpdate, type Disk, silentLogger, utf8Decode, utf8Encode } from "@quorate/base";
import { CommandError, Exit } from "../io.ts";
import { humanBytes } from "../print/go-text.ts";
import { JsonObject } from "../print/json.ts";
import { asciiTable } from "../print/table.ts";
import { unsupportedFormat } from "../print/unsupported.ts";
import { formOf, requireFile, soleArgument, type UtlCommand, type UtlContext } from "./context.ts";

/** The status of a snapshot file. */
interface SnapshotStatus {
  /** CRC-32C over the names of buckets, the keys and the values, in order. */
  readonly hash: number;
  /** Revision of the last record. */
  readonly revision: number;
  /** Number of keys that are not deleted. */
  readonly totalKey: number;
  /** Size of the database in bytes, without the checksum at the end of a snapshot file. */
  readonly totalSize: number;
  /** Storage version. Empty before etcd 3.6. */
  readonly version: string;
}

const keyBucket = "key";
const metaBucket = utf8Encode("meta");
const storageVersion = utf8Encode("storageVersion");
const cacheBytes = 64 * 1024 * 1024;
const problemsShown = 20;
/** Length of a record's key: two numbers of eight bytes and a separator. Deletions have an additional byte. */
const revisionBytes = 17;

/** Counts live keys. `visit` needs all records in the order of revisions. */
class KeyCounter {
  readonly #live: Set<string> = new Set();
  revision = 0;

  get count(): number {
    return this.#live.size;
  }

  visit(record: Uint8Array, value: Uint8Array): void {
    this.revision = Number(Buffer.from(record.buffer, record.byteOffset, record.length).readBigUInt64BE(0));
    const key = Buffer.from(decodeKeyValue(value).key).toString("latin1");
    if (record.length > revisionBytes) this.#live.delete(key);
    else this.#live.add(key);
  }
}

/** Checks the pages of a database. Returns one line per problem. */
export function checkFile(disk: Disk, path: string): string[] {
  try {
    return [...checkDatabase(disk, path)].map((problem) => problem.message);
  } catch (error) {
    if (error instanceof CorruptError) return [error.message];
    throw error;
  }
}

/** @throws CommandError if a page of the file is damaged. */
export function requireIntact(disk: Disk, path: string): void {
  const problems = checkFile(disk, path);
  if (problems.length > 0) {
    const shown = problems.slice(0, problemsShown).join("\n");
    const more = problems.length > problemsShown ? `\n… and ${problems.length - problemsShown} more` : "";
    const head = `snapshot file integrity check failed. ${problems.length} errors found.`;
    throw new CommandError(Exit.error, `${head}\n${shown}${more}`);
  }
}

/** @throws CommandError if a restore would refuse the file. */
async function requireRestorable({ disk, io }: UtlContext, path: string): Promise<void> {
  const { checkRestorable } = await import("./restorable.ts");
  for (const text of await checkRestorable(disk, path)) io.err(`Warning: ${text}.\n`);
}

/** Reads the status of a snapshot file or of a database, whose pages are intact. */
async function snapshotStatus(disk: Disk, path: string): Promise<SnapshotStatus> {
  const clock = {
    nowMs: () => 0,
    wallMs: () => 0,
    startTimer: () => ({ cancel: () => undefined }),
    nextTurn: () => undefined,
  };
  const backend = await Backend.open(disk, path, {
    clock,
    logger: silentLogger,
    pageCacheBytesMax: cacheBytes,
    batchIntervalMs: 100,
    batchLimit: 10_000,
    readOnly: true,
  });
  const tx = backend.read();
  try {
    let hash = 0;
    let version = "";
    const keys = new KeyCounter();
    tx.forEachBucket((name, bucket) => {
      hash = crc32cUpdate(hash, name);
      const isKeys = utf8Decode(name) === keyBucket;
      tx.range(bucket, new Uint8Array(0), undefined, (key, value) => {
        hash = crc32cUpdate(crc32cUpdate(hash, key), value);
        if (isKeys) keys.visit(key, value);
      });
    });
    const meta = tx.bucket(metaBucket);
    if (meta !== undefined) version = utf8Decode(tx.get(meta, storageVersion) ?? new Uint8Array(0));
    return { hash, revision: keys.revision, totalKey: keys.count, totalSize: backend.size(), version };
  } finally {
    tx.close();
    await backend.close();
  }
}

const status: UtlCommand = {
  path: ["snapshot", "status"],
  usage: "<filename>",
  help: "Prints hash, revision, number of keys, size and storage version of a snapshot file",
  options: [],
  async run(c) {
    const form = formOf(c);
    const path = soleArgument(c, "snapshot status requires exactly one argument");
    requireFile(c, path);
    requireIntact(c.disk, path);
    const s = await snapshotStatus(c.disk, path);
    const row = [s.hash.toString(16), String(s.revision), String(s.totalKey), humanBytes(s.totalSize), s.version];
    if (form === "simple") c.io.out(`${row.join(", ")}\n`);
    else if (form === "table") {
      c.io.out(asciiTable(["hash", "revision", "total keys", "total size", "version"], [row]));
    } else if (form === "json") {
      const json = new JsonObject()
        .always("hash", String(s.hash))
        .always("revision", String(s.revision))
        .always("totalKey", String(s.totalKey))
        .always("totalSize", String(s.totalSize))
        .always("version", JSON.stringify(s.version));
      c.io.out(`${json.text()}\n`);
    } else if (form === "fields") {
      const fields = { Hash: s.hash, Revision: s.revision, Keys: s.totalKey, Size: s.totalSize, Version: s.version };
      for (const [name, value] of Object.entries(fields)) c.io.out(`"${name}" : ${value}\n`);
    } else unsupportedFormat(form);
    await requireRestorable(c, path);
    return Exit.success;
  },
};

const checkCommand: UtlCommand = {
  path: ["check"],
  usage: "<db-file>",
  help: "Checks every page of a database file; stop its member first",
  options: [],
  async run(c) {
    const path = soleArgument(c, "check requires exactly one argument: the database file");
    requireFile(c, path);
    const problems = checkFile(c.disk, path);
    for (const problem of problems) c.io.out(`${problem}\n`);
    if (problems.length > 0) throw new CommandError(Exit.error, `${problems.length} errors found in ${path}`);
    await requireRestorable(c, path);
    c.io.out("OK\n");
    return Exit.success;
  },
};

export const snapshotFileCommands: readonly UtlCommand[] = [status, checkCommand];
