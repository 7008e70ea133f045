/** Ignores the signals that etcd and its tools survive, but that would end or disturb a Node process. */
import { isatty } from "node:tty";

/**
 * Tells whether `nohup` may have started this process. Node resets the ignored SIGHUP before any script runs, so the only
 * trace is that no standard stream is a terminal. Outside Linux, `nohup` leaves the input as it is.
 */
export function looksLikeNohup(
  isTerminal: (descriptor: number) => boolean = isatty,
  platform: NodeJS.Platform = process.platform,
): boolean {
  return platform !== "win32" && !(platform === "linux" ? [0, 1, 2] : [1, 2]).some((one) => isTerminal(one));
}

/** Installs empty handlers. Without them, Node would open its debugger on SIGUSR1, and exit on SIGUSR2. */
export function ignoreSignals(): void {
  for (const name of ["SIGUSR1", "SIGUSR2"] as const) process.on(name, () => undefined);
  if (looksLikeNohup()) process.on("SIGHUP", () => undefined);
}
