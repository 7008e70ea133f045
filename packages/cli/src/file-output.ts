import { fstatSync, writeSync } from "node:fs";
import { systemWords } from "./system-words.ts";

/** Writes everything, because the system may accept only a part, for example on an almost full disk. */
export function writeAll(descriptor: number, data: Uint8Array): void {
  for (let at = 0; at < data.length;) at += writeSync(descriptor, data, at);
}

/**
 * Returns how to write to standard output if that is a file or a device. Node ignores short writes to files, so a command
 * on a full disk would end with an incomplete file and without an error.
 *
 * @param onError receives the reason of a failed write.
 * @returns undefined for terminals, pipes and sockets.
 */
export function fileOutput(onError: (reason: string) => void): ((text: string | Uint8Array) => void) | undefined {
  const stat = fstatSync(1);
  if (process.stdout.isTTY || stat.isFIFO() || stat.isSocket()) return undefined;
  return (text) => {
    try {
      writeAll(1, typeof text === "string" ? Buffer.from(text) : text);
    } catch (error) {
      const code = (error as NodeJS.ErrnoException).code ?? "";
      onError(`write /dev/stdout: ${systemWords[code] ?? code}`);
    }
  };
}
