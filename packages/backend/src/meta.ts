import { CorruptError, type Disk, type DiskFile, parentDirectory } from "@quorate/base";
import { encodeHeader, decodeMeta, encodeMeta, freelistFlag, leafFlag, type Meta, metaSize } from "./format.ts";
import { writeChecksum } from "./page-checksum.ts";

/**
 * Reads both meta pages.
 *
 * @returns the valid one with the higher transaction ID.
 * @throws CorruptError if both are invalid. Like bbolt, it says what is wrong with the first one.
 */
export function readMeta(file: DiskFile): Meta {
  const size = file.size();
  const head = new Uint8Array(Math.min(size, 4096));
  file.readAt(head, 0);
  const first = decodeMeta(head);
  const found: Meta[] = [];
  if (typeof first !== "string") found.push(first);
  // Without a valid first meta page, the page size is unknown. Try each possible position of the second one.
  for (let i = 0; i < 15; i++) {
    const at = 1024 << i;
    if (typeof first !== "string" && at !== first.pageSize) continue;
    if (at + 1024 > size) break;
    const page = new Uint8Array(128);
    file.readAt(page, at);
    const second = decodeMeta(page);
    if (typeof second !== "string" && second.pageSize === at) found.push(second);
  }
  let newest: Meta | undefined;
  for (const meta of found) if (newest === undefined || meta.txid > newest.txid) newest = meta;
  if (newest === undefined) {
    throw new CorruptError(file.path, `both meta pages are damaged: ${typeof first === "string" ? first : "?"}`);
  }
  const bytes = newest.highWaterMark * newest.pageSize;
  if (size < bytes) {
    throw new CorruptError(file.path, `the file has ${size} bytes, but its meta page says ${bytes}`);
  }
  return newest;
}

const isSameTree = (a: Meta, b: Meta): boolean =>
  a.root === b.root && a.freelist === b.freelist && a.hasChecksums === b.hasChecksums;

/**
 * Makes both meta pages refer to the newest tree. After opening, pages of the previous tree count as free, so that tree
 * must not be used again if the newest meta page is damaged.
 *
 * Writes the newest meta page again too: if its fsync failed in an earlier process, only the page cache has it.
 */
export async function updateBothMetas(file: DiskFile, meta: Meta, sync: boolean): Promise<void> {
  const first = new Uint8Array(metaSize);
  file.readAt(first, 0);
  const found = decodeMeta(first);
  const isFirstNewest = typeof found !== "string" && isSameTree(found, meta);
  // Write the older page first, because a power cut can damage the page that is being written.
  for (const slot of isFirstNewest ? [1, 0] : [0, 1]) {
    file.writeAt(encodeMeta(meta, slot), slot * meta.pageSize);
    if (sync) await file.sync();
  }
}

/** Creates an empty database under a temporary name and renames it, so that `path` never names an incomplete file. */
export async function createFile(disk: Disk, path: string, pageSize: number): Promise<void> {
  const temporary = `${path}.tmp.create`;
  disk.remove(temporary);
  const file = disk.open(temporary, "createNew", 0o600);
  try {
    const meta = { pageSize, root: 3, rootSequence: 0, freelist: 2, highWaterMark: 4, hasChecksums: true };
    const pages = new Uint8Array(2 * pageSize);
    const words = new Uint32Array(pages.buffer);
    encodeHeader(words, 0, 2, freelistFlag, 0, 0);
    encodeHeader(words, pageSize >>> 2, 3, leafFlag, 0, 0);
    writeChecksum(words, pageSize, pageSize);
    await file.writeAllAt([encodeMeta({ ...meta, txid: 0 }, 0), encodeMeta({ ...meta, txid: 1 }, 1), pages], 0);
    await file.sync();
    file.close();
  } catch (error) {
    file.close();
    disk.remove(temporary);
    throw error;
  }
  disk.rename(temporary, path);
  await disk.syncDirectory(parentDirectory(path));
}
