/** The log and snapshot files. Restored members read those of other members. */
import { concatBytes, CorruptError, crc32cUpdate, utf8Encode } from "@quorate/base";
import { MemoryDisk } from "@quorate/base/testing";
import { decodeSnapshotFile, encodeSnapshotFile, readWal, validSnapshots, WalError } from "@quorate/wal";
import { expectStable } from "../engine/cuts.ts";
import { varint, wrapped } from "../engine/protobuf.ts";
import { refusalOr, type Target } from "../engine/target.ts";

export const snapshotFile: Target = {
  name: "snapshot-file",
  seeds: () => [wrapped(18, wrapped(10, concatBytes([wrapped(10, Uint8Array.of(1, 2)), Uint8Array.of(16, 5, 24, 2)])))],
  run(input) {
    // With a correct checksum, so that the content is decoded too.
    const checked = concatBytes([Uint8Array.of(8), varint(crc32cUpdate(0, input)), wrapped(18, input)]);
    const decode = (bytes: Uint8Array): ReturnType<typeof decodeSnapshotFile> => decodeSnapshotFile(bytes, "file");
    for (const bytes of [input, checked]) {
      const snapshot = refusalOr([CorruptError], () => decode(bytes));
      if (typeof snapshot !== "string") expectStable(snapshot, encodeSnapshotFile, decode);
    }
  },
};

const directory = "/wal";
const segment = `${directory}/${"0".repeat(16)}-${"0".repeat(16)}.wal`;

/** Encodes records with correct lengths and checksums. Each one is a type, a length and data. */
function framed(input: Uint8Array): Uint8Array {
  const frames: Uint8Array[] = [];
  let crc = 0;
  for (let at = 0; at + 1 < input.length;) {
    const type = input[at] as number;
    const data = input.subarray(at + 2, at + 2 + (input[at + 1] as number));
    at += 2 + data.length;
    crc = crc32cUpdate(crc, data);
    const record = concatBytes([
      Uint8Array.of(8, type & 127, 16),
      varint(crc),
      data.length === 0 ? data : wrapped(26, data),
    ]);
    const padding = (8 - (record.length % 8)) % 8;
    const length = new Uint8Array(8);
    new DataView(length.buffer).setUint32(0, record.length, true);
    length[7] = padding === 0 ? 0 : 128 | padding;
    frames.push(length, record, new Uint8Array(padding));
  }
  return concatBytes(frames);
}

/** An odd first byte means records. An even one means the bytes of the file. */
export const log: Target = {
  name: "log",
  seeds: () => {
    const records = [
      Uint8Array.of(4, 0),
      Uint8Array.of(1, 2, 8, 1),
      Uint8Array.of(5, 4, 8, 0, 16, 0),
      Uint8Array.of(3, 6, 8, 1, 16, 9, 24, 1),
      Uint8Array.of(2, 11, 8, 0, 16, 1, 24, 1, 34, 3, ...utf8Encode("put")),
      Uint8Array.of(5, 8, 8, 1, 16, 1, 26, 2, 8, 9),
    ];
    const input = concatBytes(records);
    return [concatBytes([Uint8Array.of(1), input]), concatBytes([Uint8Array.of(0), framed(input)])];
  },
  microsecondsPerByte: 10,
  run(input) {
    const disk = new MemoryDisk();
    disk.makeDirectory(directory);
    const file = disk.open(segment, "createNew");
    file.writeAt((input[0] ?? 0) % 2 === 0 ? input.subarray(1) : framed(input.subarray(1)), 0);
    file.close();
    const documented = [CorruptError, WalError];
    refusalOr(documented, () => readWal(disk, directory, { index: 0, term: 0 }));
    refusalOr(documented, () => validSnapshots(disk, directory));
  },
};
