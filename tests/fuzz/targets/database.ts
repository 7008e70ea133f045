/** The database that a member receives with a snapshot. */
import { Backend, type BackendOptions, type Bucket, checkDatabase, type DatabaseReader } from "@quorate/backend";
import { CorruptError, silentLogger, utf8Encode } from "@quorate/base";
import { MemoryDisk } from "@quorate/base/testing";
import { stoppedClock } from "../engine/stopped-clock.ts";
import { Difference, type Target } from "../engine/target.ts";

const pageBytes = 1024;
const path = "/db";

const options: BackendOptions = {
  clock: stoppedClock,
  logger: silentLogger,
  pageCacheBytesMax: 64 * 1024,
  batchIntervalMs: 100,
  batchLimit: 10_000,
  initialPageSize: pageBytes,
  growBytes: 0,
  noSync: true,
};

function diskWith(content: Uint8Array): MemoryDisk {
  const disk = new MemoryDisk();
  const file = disk.open(path, "createNew");
  file.writeAt(content, 0);
  file.close();
  return disk;
}

/** Writes the checksums of the meta pages, and removes the mark that all pages have checksums. */
function withMetaChecksums(image: Uint8Array): Uint8Array {
  const view = new DataView(image.buffer, image.byteOffset, image.length);
  for (const page of [0, pageBytes]) {
    if (page + 84 > image.length) break;
    let sum = 0xcbf29ce484222325n;
    for (let at = page + 16; at < page + 72; at++) {
      sum = BigInt.asUintN(64, (sum ^ BigInt(image[at] as number)) * 0x100000001b3n);
    }
    view.setBigUint64(page + 72, sum, true);
    view.setUint32(page + 80, 0, true);
  }
  return image;
}

/** Reads all rows. */
function readAll(reader: DatabaseReader, parent?: Bucket): number {
  const buckets: Bucket[] = [];
  reader.forEachBucket((_name, bucket) => void buckets.push(bucket), parent);
  let rows = 0;
  for (const bucket of buckets) {
    rows += reader.range(bucket, new Uint8Array(0), undefined, () => true);
    rows += readAll(reader, bucket);
  }
  return rows;
}

/** Opens the database, reads everything and writes a row. Returns what is wrong, or undefined. */
async function use(disk: MemoryDisk): Promise<string | undefined> {
  let backend: Backend | undefined;
  try {
    backend = await Backend.open(disk, path, options);
    readAll(backend.batch);
    backend.batch.put(backend.batch.createBucket(utf8Encode("new")), utf8Encode("key"), utf8Encode("value"));
    await backend.commit();
    return undefined;
  } catch (error) {
    if (error instanceof CorruptError) return error.message;
    throw error;
  } finally {
    await backend?.close().catch(() => undefined);
  }
}

let sample: Uint8Array | undefined;

async function makeSample(): Promise<Uint8Array> {
  const disk = new MemoryDisk();
  const backend = await Backend.open(disk, path, options);
  for (const name of ["key", "meta"]) {
    const bucket = backend.batch.createBucket(utf8Encode(name));
    const rows = name === "key" ? 40 : 2;
    for (let i = 10; i < 10 + rows; i++) backend.batch.put(bucket, utf8Encode(`row ${i}`), new Uint8Array(60).fill(i));
  }
  await backend.close();
  const file = disk.open(path, "read");
  const image = new Uint8Array(file.size());
  file.readAt(image, 0);
  file.close();
  return image;
}

/** An input replaces parts of a valid database: each one is a position in two bytes, a length, and new bytes. */
export const database: Target = {
  name: "database",
  words: [Uint8Array.of(1, 0), Uint8Array.of(2, 0), Uint8Array.of(16, 0), Uint8Array.of(255, 255, 255, 255)],
  seeds: () => [
    Uint8Array.of(),
    Uint8Array.of(12, 0, 1, 1),
    Uint8Array.of(12, 16, 1, 5, 8, 8, 2, 1, 0),
    Uint8Array.of(4, 46, 1, 224),
  ],
  bytesMax: 256,
  microsecondsPerByte: 200,
  run: async (input) => {
    sample ??= await makeSample();
    const image = sample.slice();
    for (let at = 0; at + 3 < input.length;) {
      const position = ((input[at] as number) << 8) | (input[at + 1] as number);
      const bytes = input.subarray(at + 3, at + 3 + (input[at + 2] as number));
      image.set(bytes.subarray(0, Math.max(0, image.length - (position % image.length))), position % image.length);
      at += 3 + bytes.length;
    }
    withMetaChecksums(image);
    const problems = [...checkDatabase(diskWith(image), path)];
    const disk = diskWith(image);
    const failure = await use(disk);
    if (problems.length > 0) return;
    if (failure !== undefined)
      throw new Difference(`the check finds no problem, but the database is refused: ${failure}`);
    const [later] = checkDatabase(disk, path);
    if (later !== undefined) throw new Difference(`a write damaged the database: ${later.message}`);
  },
};
