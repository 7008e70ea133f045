/** One target of log lines. The audit thread imports only this module. */
import { RotatingFile, type Rotation } from "./rotating-file.ts";
import { Appender } from "./small-files.ts";

export { Appender, type Rotation };

export type LogOutput = Pick<Appender, "write" | "close">;

/** @param name one item of `--log-outputs`. @throws the system's error for a file that cannot be opened. */
export function openLogOutput(name: string, rotation?: Rotation): LogOutput {
  if (name === "stdout") return new Appender(1);
  if (name === "stderr" || name === "default" || name === "systemd/journal") return new Appender(2);
  return rotation === undefined ? new Appender(name) : new RotatingFile(name, rotation);
}
