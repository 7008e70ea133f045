/** One target of log lines. The audit thread imports it without the rest of the package. */
import { constants, openSync, statSync } from "node:fs";
import { RotatingFile, type Rotation } from "./rotating-file.ts";
import { Appender } from "./small-files.ts";

export type { Rotation };

export type LogOutput = Pick<Appender, "write" | "close">;

/** Returns the descriptor for an item of `--log-outputs`. Undefined for a file. */
export function logDescriptorOf(name: string): number | undefined {
  if (name === "stdout") return 1;
  return ["stderr", "default", "systemd/journal"].includes(name) ? 2 : undefined;
}

/** @param name one item of `--log-outputs`. @throws the system's error for a file that cannot be opened. */
export function openLogOutput(name: string, rotation?: Rotation): LogOutput {
  const descriptor = logDescriptorOf(name);
  if (descriptor !== undefined) return new Appender(descriptor);
  return rotation === undefined ? new Appender(name) : new RotatingFile(name, rotation);
}

/** Like `openLogOutput`, but a write to a full FIFO or device fails with `EAGAIN`. Only regular files are rotated. */
export function openNonBlocking(name: string, rotation?: Rotation): LogOutput {
  const info = /^std(out|err)$/.test(name) ? undefined : statSync(name, { throwIfNoEntry: false });
  if (info === undefined || info.isFile()) return openLogOutput(name, rotation);
  // With read access, a FIFO opens without a reader, and outlives its readers.
  return new Appender(openSync(name, (info.isFIFO() ? constants.O_RDWR : constants.O_WRONLY) | constants.O_NONBLOCK));
}
