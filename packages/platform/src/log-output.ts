/** One target of log lines. The audit thread imports it without the rest of the package. */
import { constants, openSync, statSync } from "node:fs";
import { RotatingFile, type Rotation } from "./rotating-file.ts";
import { Appender } from "./small-files.ts";

export type { Rotation };

export type LogOutput = Pick<Appender, "write" | "close">;

/** @param name one item of `--log-outputs`. @throws the system's error for a file that cannot be opened. */
export function openLogOutput(name: string, rotation?: Rotation): LogOutput {
  if (name === "stdout") return new Appender(1);
  if (name === "stderr" || name === "default" || name === "systemd/journal") return new Appender(2);
  return rotation === undefined ? new Appender(name) : new RotatingFile(name, rotation);
}

/** Like `openLogOutput`, but a write to a full FIFO or device fails with `EAGAIN`. Only regular files are rotated. */
export function openNonBlocking(name: string, rotation?: Rotation): LogOutput {
  const info = /^std(out|err)$/.test(name) ? undefined : statSync(name, { throwIfNoEntry: false });
  if (info === undefined || info.isFile()) return openLogOutput(name, rotation);
  // With read access, a FIFO opens without a reader, and outlives its readers.
  return new Appender(openSync(name, (info.isFIFO() ? constants.O_RDWR : constants.O_WRONLY) | constants.O_NONBLOCK));
}
