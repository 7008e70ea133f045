import {
  closeSync,
  copyFileSync,
  existsSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import { BootError } from "@quorate/datadir";
import { copyGoldenSnapshot, type GoldenVersion, Scope, unpackGolden } from "../../../tests/support/index.ts";
import { GoldenBoot } from "./testing/golden.ts";

/** The data directory `single` has a Raft snapshot at index 401, a newer database, and a log that starts at index 1. */
const snapshotIndex = 401;
const finalRevision = 382;
const versions: readonly GoldenVersion[] = ["etcd-3.4", "etcd-3.6"];

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

class DamagedDirectory {
  readonly dir: string;
  readonly boot: GoldenBoot;

  constructor(dir: string) {
    this.dir = dir;
    this.boot = new GoldenBoot(scope, dir);
  }

  get db(): string {
    return join(this.dir, "member/snap/db");
  }

  /** The path of a database that was received with the Raft snapshot. */
  get received(): string {
    return join(this.dir, `member/snap/${snapshotIndex.toString(16).padStart(16, "0")}.snap.db`);
  }

  get snap(): string {
    const folder = join(this.dir, "member/snap");
    const name = readdirSync(folder).find((one) => one.endsWith(".snap"));
    return join(folder, name ?? "no snapshot");
  }

  get wal(): string {
    return join(this.dir, "member/wal/0000000000000000-0000000000000000.wal");
  }

  /** Returns the offset and length of each record of the log, including padding. */
  records(): { at: number; length: number }[] {
    const head = read(this.wal, 0, 4_000_000);
    const found: { at: number; length: number }[] = [];
    for (let at = 0; at + 8 <= head.length;) {
      const word = head.readBigUInt64LE(at);
      if (word === 0n) break;
      const padding = (word & (1n << 63n)) === 0n ? 0 : Number((word >> 56n) & 7n);
      const length = 8 + Number(word & 0xff_ffff_ffff_ffffn) + padding;
      found.push({ at, length });
      at += length;
    }
    return found;
  }

  record(fromEnd: number): { at: number; length: number } {
    const record = this.records().at(-fromEnd);
    if (record === undefined) throw new Error("the log has too few records");
    return record;
  }

  /** Checks that the member starts and has lost nothing. */
  async expectComplete(): Promise<void> {
    const member = await this.boot.lead();
    expect(member.stateMachine.store.revision).toBe(finalRevision);
    await this.boot.close();
  }

  /** Checks that the start is refused with a message that names `--data-dir`, also at the second attempt. */
  async expectRefusal(reason: RegExp): Promise<void> {
    for (const attempt of ["first", "second"]) {
      const refusal = await new GoldenBoot(scope, this.dir).open().then(
        () => undefined,
        (error: unknown) => error,
      );
      expect(refusal, attempt).toBeInstanceOf(BootError);
      expect((refusal as Error).message, attempt).toMatch(reason);
      expect((refusal as Error).message, attempt).toContain("--data-dir");
    }
  }
}

function read(path: string, at: number, length: number): Buffer {
  const file = openSync(path, "r");
  const bytes = Buffer.alloc(length);
  const got = readSync(file, bytes, 0, length, at);
  closeSync(file);
  return bytes.subarray(0, got);
}

function overwrite(path: string, at: number, bytes: Uint8Array): void {
  const file = openSync(path, "r+");
  writeSync(file, bytes, 0, bytes.length, at);
  closeSync(file);
}

function flip(path: string, at: number): void {
  const [byte = 0] = read(path, at, 1);
  overwrite(path, at, Uint8Array.of(byte ^ 0x10));
}

const pageBytes = 4096;
const metaAt = (meta: 0 | 1): number => meta * pageBytes + 40;

describe.each(versions)("damaged data directories of %s", (version) => {
  const damaged = async (): Promise<DamagedDirectory> =>
    new DamagedDirectory(await unpackGolden(scope, version, "single"));
  /** A backup of the same member from long before the Raft snapshot. */
  const olderDatabase = (): string => copyGoldenSnapshot(scope, version, "stage1-before-compaction");

  test("a log that ends inside its last record is repaired", async () => {
    const it = await damaged();
    const { at, length } = it.record(1);
    overwrite(it.wal, at + length - 9, new Uint8Array(9));
    truncateSync(it.wal, at + length - 9);
    await it.expectComplete();
    expect(existsSync(`${it.wal}.broken`)).toBe(true);
  });

  test("a log with a flipped bit in its last entry is refused with the file and the position", async () => {
    const it = await damaged();
    const entry = it.records().findLast(({ length }) => length > 48);
    flip(it.wal, (entry?.at ?? 0) + 30);
    await it.expectRefusal(/\.wal.*crc|crc.*\.wal/s);
  });

  test("a log with a zeroed sector in an older record is refused, because acknowledged entries are lost", async () => {
    const it = await damaged();
    const { at } = it.record(60);
    overwrite(it.wal, Math.ceil(at / 512) * 512, new Uint8Array(512));
    await it.expectRefusal(/has index \d+, but the log ends at \d+/);
  });

  test("a member with a damaged snapshot file starts from the log", async () => {
    const it = await damaged();
    const { snap } = it;
    flip(snap, 200);
    await it.expectComplete();
    expect(existsSync(`${snap}.broken`)).toBe(true);
  });

  test("a member without its snapshot file starts from the log", async () => {
    const it = await damaged();
    rmSync(it.snap);
    await it.expectComplete();
  });

  test("a data directory without its database is refused at every start", async () => {
    const it = await damaged();
    rmSync(it.db);
    await it.expectRefusal(/does not match with snapshot \(index 401\)/);
  });

  test("a member without its database uses the one that was received with the snapshot", async () => {
    const it = await damaged();
    copyFileSync(it.db, it.received);
    rmSync(it.db);
    await it.expectComplete();
  });

  test("a member with an older database uses the one that was received with the snapshot", async () => {
    const it = await damaged();
    copyFileSync(it.db, it.received);
    copyFileSync(olderDatabase(), it.db);
    truncateSync(it.db, Math.floor(statSync(it.db).size / pageBytes) * pageBytes);
    await it.expectComplete();
  });

  test("a data directory with an older database is refused if no database was received with the snapshot", async () => {
    const it = await damaged();
    copyFileSync(olderDatabase(), it.db);
    truncateSync(it.db, Math.floor(statSync(it.db).size / pageBytes) * pageBytes);
    await it.expectRefusal(/index \d+\) does not match with snapshot \(index 401\)/);
  });

  test.each([0, 1] as const)(
    "a database with the invalid meta page %i is opened with the other meta page",
    async (meta) => {
      const it = await damaged();
      flip(it.db, metaAt(meta));
      await it.expectComplete();
    },
  );

  test("a database with two invalid meta pages is refused", async () => {
    const it = await damaged();
    flip(it.db, metaAt(0));
    flip(it.db, metaAt(1));
    await it.expectRefusal(/snap\/db/);
  });

  test("a truncated database is refused", async () => {
    const it = await damaged();
    truncateSync(it.db, 4 * pageBytes);
    await it.expectRefusal(/snap\/db/);
  });

  test("temporary files of a crash are removed at the start", async () => {
    const it = await damaged();
    const leftover = join(it.dir, "member/snap/tmp123456789");
    copyFileSync(it.snap, leftover);
    await it.expectComplete();
    expect(existsSync(leftover)).toBe(false);
  });
});
