import { DiskError } from "@quorate/base";

/** Converts an error of `node:fs`. */
export function diskError(operation: string, path: string, cause: unknown): DiskError {
  if (cause instanceof DiskError) return cause;
  const code = (cause as NodeJS.ErrnoException | undefined)?.code;
  return new DiskError(operation, path, typeof code === "string" ? code : "EIO", { cause });
}
