import { createReadStream, createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { BackupError, withScratchFile } from "@quorate/backup";
import { errorText } from "@quorate/base";
import { CommandError, Exit, type Io } from "../io.ts";

/** Calls `use` with the path for a temporary file. */
export async function withScratch<Result>(use: (path: string) => Promise<Result>): Promise<Result> {
  try {
    return await withScratchFile(use);
  } catch (error) {
    throw error instanceof BackupError ? new CommandError(Exit.error, error.message, error.advice) : error;
  }
}

/** Calls `use` with a temporary file that has the content of a pipe. */
export const withCopy = <Result>(io: Io, path: string, use: (path: string) => Promise<Result>): Promise<Result> =>
  withScratch(async (copy) => {
    // Tell the user about the copy, because errors and printed commands contain its path.
    io.err(`Reading the pipe ${path} through the temporary file ${copy}.\n`);
    await pipeline(createReadStream(path), createWriteStream(copy)).catch((error: unknown) => {
      throw new CommandError(Exit.error, `cannot copy ${path} into TMPDIR: ${errorText(error)}`);
    });
    return await use(copy);
  });
