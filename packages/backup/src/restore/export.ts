import { newPartPath } from "@quorate/platform/part-files";
import { sealDatabase } from "../format/database.ts";
import { publishFile } from "../stores/folder.ts";
import type { BackupTarget } from "../target.ts";
import type { LongTask } from "../work.ts";
import { chooseSafely } from "./choice.ts";
import type { RestoreRequest } from "./point.ts";
import { rebuild, type Rebuilt } from "./rebuild.ts";
import { fitUsers } from "./users.ts";

/** Writes an ordinary snapshot file. An existing file is replaced only by a complete one. @throws BackupError */
export async function exportSnapshot(
  target: BackupTarget,
  request: RestoreRequest,
  path: string,
  work: LongTask,
): Promise<Rebuilt> {
  const timeline = await chooseSafely(target, await target.existingTimelines(), request, work);
  const write = async (part: string): Promise<Rebuilt> => {
    const rebuilt = await rebuild(target, timeline, request, part, work);
    const warnings = [...rebuilt.warnings, ...(await fitUsers(target, timeline, rebuilt, part, work))];
    await sealDatabase(part, work);
    return { ...rebuilt, warnings };
  };
  return await publishFile(path, write, await newPartPath(path));
}
