import { exportSnapshot, withScratchFile } from "@quorate/backup";
import type { FromBackupContext } from "./flags.ts";
import { printRebuilt, throwExplained, restoreRequestOf, withTarget } from "./invocation.ts";

/** Exports the target in `--from` to a temporary snapshot file, for `quorate init`. */
export function withExport<Result>(c: FromBackupContext, use: (path: string) => Promise<Result>): Promise<Result> {
  return withScratchFile(async (path) => {
    const request = restoreRequestOf(c);
    const name = c.options.from;
    const rebuilt = await withTarget(c, name, (target, work) => exportSnapshot(target, request, path, work));
    c.io.out(`Read the backup in ${name}.\n`);
    printRebuilt(c.io, request, rebuilt);
    return await use(path);
  }).catch(throwExplained);
}
