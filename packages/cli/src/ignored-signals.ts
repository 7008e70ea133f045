/** Ignores the signals that etcd and its tools survive, but that would end or disturb a Node process. */
import { readFileSync } from "node:fs";
import { isatty } from "node:tty";

/**
 * Tells whether `nohup` may have started this process. Node resets the ignored SIGHUP before any script runs, so this
 * guesses from the standard streams, of which none may be a terminal. Outside Linux, `nohup` leaves the input as it is.
 */
export function looksLikeNohup(
  isTerminal: (descriptor: number) => boolean = isatty,
  platform: NodeJS.Platform = process.platform,
): boolean {
  return platform !== "win32" && !(platform === "linux" ? [0, 1, 2] : [1, 2]).some((one) => isTerminal(one));
}

/** Empty without `/proc`, and for the first process, which adopts orphans and so need not have started this one. */
function statusOfParent(): string {
  try {
    return process.ppid === 1 ? "" : readFileSync(`/proc/${process.ppid}/status`, "latin1");
  } catch {
    return "";
  }
}

/**
 * Tells whether there is evidence of `nohup`. A background job of a script has no terminal among its streams either, and
 * must not keep a lock or a lease when the terminal of that script closes.
 *
 * @param launcher the variable `_`, in which bash and zsh name the program that they have started.
 * @param parentStatus its mask `SigIgn` has SIGHUP in the lowest bit. A child inherits an ignored signal.
 * @param ignoringPid the launcher of an archive or a package sets it to its process ID if it has SIGHUP ignored.
 */
export function hasEvidenceOfNohup(
  launcher: string = process.env["_"] ?? "",
  parentStatus: string = statusOfParent(),
  ignoringPid: string = process.env["_QUORATE_NOHUP"] ?? "",
): boolean {
  return (
    ignoringPid === `${process.pid}` || /(^|\/)nohup$/.test(launcher) || /^SigIgn:.*[13579bdf]$/m.test(parentStatus)
  );
}

/** Installs empty handlers. Without them, Node would open its debugger on SIGUSR1, and exit on SIGUSR2. */
export function ignoreSignals(outlivesTerminal: boolean = looksLikeNohup()): void {
  for (const name of ["SIGUSR1", "SIGUSR2"] as const) process.on(name, () => undefined);
  if (outlivesTerminal) process.on("SIGHUP", () => undefined);
}
