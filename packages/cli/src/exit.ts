/** A process with open handles runs for this time after its output was written. */
const lingerMs = 20;

/**
 * Ends the process after all output was written.
 *
 * With an immediate `process.exit`, a program with large buffers hung in 6 of 119 runs on Node 24, and with this function
 * in none of 283. The probable cause is a compiler thread that waits for a garbage collection in the main thread. Node has
 * such a deadlock at the natural exit too (https://github.com/nodejs/node/issues/54918), so a hang remains possible.
 */
export function endProcess(code: number): void {
  process.exitCode = code;
  const exitSoon = (): void => void setTimeout(() => process.exit(code), lingerMs).unref();
  process.stdout.write("", () => process.stderr.write("", exitSoon));
}
