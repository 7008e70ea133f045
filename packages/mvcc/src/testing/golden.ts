import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import { databaseOfArchive } from "../../../../tests/support/archive.ts";
import { MemoryMeta, MemoryRows } from "../conformance/index.ts";

const folder: string = fileURLToPath(new URL("../../../../tests/golden/", import.meta.url));

export interface GoldenHash {
  readonly rev: number;
  readonly hash?: number;
  readonly compact_revision?: number;
  readonly error?: string;
}

export interface GoldenKeyValue {
  readonly key: string;
  readonly create_revision: number;
  readonly mod_revision: number;
  readonly version: number;
  readonly value?: string;
  readonly lease?: string;
}

export interface GoldenStage {
  readonly name: string;
  readonly revision: number;
  readonly get: readonly { rev: number; response: { kvs?: readonly GoldenKeyValue[]; count?: number } }[];
  readonly hashkv: readonly GoldenHash[];
  readonly snapshot_file: string;
}

export interface GoldenDb {
  readonly rows: MemoryRows;
  readonly meta: MemoryMeta;
}

/** Reads a file, compressed or not. Returns undefined if it is missing. */
export function readMaybe(path: string): Buffer | undefined {
  const plain = `${folder}${path}`;
  if (existsSync(plain)) return readFileSync(plain);
  return existsSync(`${plain}.gz`) ? gunzipSync(readFileSync(`${plain}.gz`)) : undefined;
}

export function readJson(path: string): unknown {
  const file = readMaybe(path);
  if (file === undefined) throw new Error(`${path} is missing`);
  return JSON.parse(file.toString());
}

/** Reads the database of a backup that was restored with `--bump-revision`. */
export function readBumped(version: string): Buffer {
  return databaseOfArchive(`${folder}etcd-${version}/restore-bump.data.tar.gz`);
}

/**
 * Loads the buckets `key` and `meta` of a database file. This short reader is only for tests, and does not check the
 * file.
 */
export function loadDb(file: Buffer): GoldenDb {
  const pageSize = file.readUInt32LE(24);
  const txid = (page: number): bigint => file.readBigUInt64LE(page * pageSize + 64);
  const meta = txid(0) > txid(1) ? 0 : pageSize;
  const db = { rows: new MemoryRows(), meta: new MemoryMeta() };
  walk(file, Number(file.readBigUInt64LE(meta + 32)) * pageSize, pageSize, (name, header) => {
    const bucket = name.toString("latin1");
    if (bucket !== "key" && bucket !== "meta") return;
    const put = (key: Buffer, value: Buffer): void => {
      const store = bucket === "key" ? db.rows : db.meta;
      store.put(new Uint8Array(key), new Uint8Array(value));
    };
    const root = Number(header.readBigUInt64LE(0));
    if (root === 0) walk(header.subarray(16), 0, pageSize, put);
    else walk(file, root * pageSize, pageSize, put);
  });
  return db;
}

function walk(file: Buffer, page: number, pageSize: number, visit: (key: Buffer, value: Buffer) => void): void {
  const isBranch = file.readUInt16LE(page + 8) === 1;
  const count = file.readUInt16LE(page + 10);
  for (let i = 0; i < count; i++) {
    const element = page + 16 + i * 16;
    if (isBranch) {
      walk(file, Number(file.readBigUInt64LE(element + 8)) * pageSize, pageSize, visit);
      continue;
    }
    const key = element + file.readUInt32LE(element + 4);
    const value = key + file.readUInt32LE(element + 8);
    visit(file.subarray(key, value), file.subarray(value, value + file.readUInt32LE(element + 12)));
  }
}
