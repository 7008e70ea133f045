/** Small files with one line of JSON, and one line with its CRC-32C. */
import { crc32cUpdate, type Disk, utf8Decode, utf8Encode } from "@quorate/base";
import { finishOwn, removeOwn } from "./removing.ts";

/** Returns undefined if the file is missing or damaged. */
export function readCheckedJson(disk: Disk, path: string): unknown {
  if (disk.info(path) === undefined) return undefined;
  using file = disk.open(path, "read");
  const bytes = new Uint8Array(file.size());
  file.readAt(bytes, 0);
  const [json = "", sum] = utf8Decode(bytes).split("\n");
  return json !== "" && sum === String(crc32cUpdate(0, utf8Encode(json))) ? JSON.parse(json) : undefined;
}

/**
 * Replaces the file by a rename.
 *
 * @param contentOf gets the path of the new file, which exists by then.
 * @returns what was written.
 */
export async function writeCheckedJson<T>(
  disk: Disk,
  path: string,
  syncs: boolean,
  contentOf: (temporary: string) => T,
): Promise<T> {
  const temporary = `${path}.tmp`;
  removeOwn(disk, temporary);
  const file = disk.open(temporary, "createNew", 0o600);
  let content: T;
  try {
    content = contentOf(temporary);
    const json = JSON.stringify(content);
    file.writeAt(utf8Encode(`${json}\n${crc32cUpdate(0, utf8Encode(json))}\n`), 0);
    if (syncs) await file.sync();
  } finally {
    file.close();
  }
  finishOwn(disk, temporary, path);
  if (syncs) await disk.syncDirectory(path.slice(0, path.lastIndexOf("/")));
  return content;
}
