/**
 * The last page of an encrypted snapshot. It follows the pages of the database, which therefore ignores it.
 *
 * ```
 * | "quorate-backup\n" | the plain mark: 16 hexadecimal digits | 32 random bytes | zeros up to 4,096 bytes |
 * ```
 *
 * The random bytes keep the checksum in the name from confirming a guess of the content.
 */
import { randomBytes } from "node:crypto";
import { appendFile, open } from "node:fs/promises";
import type { SnapshotSegment } from "./names.ts";

const trailerBytes = 4096;
const heading = "quorate-backup\n";

export async function appendTrailer(path: string, mark: string): Promise<void> {
  await appendFile(path, Buffer.concat([Buffer.from(heading + mark), randomBytes(32)], trailerBytes));
}

/** Returns the plain digest of the last revision of a snapshot, or `noMark`. @param path its unchanged content. */
export async function plainMarkOf({ isEncrypted, mark, bytes }: SnapshotSegment, path: string): Promise<string> {
  if (!isEncrypted || bytes < trailerBytes) return mark;
  await using file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(heading.length + mark.length), { position: bytes - trailerBytes });
  const text = buffer.toString("latin1");
  return text.startsWith(heading) ? text.slice(heading.length) : mark;
}
