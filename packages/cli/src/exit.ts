/** A process with open handles runs for this time after its output was written. */
const lingerMs = 20;

/**
 * Ends the process after all output was written.
 *
 * An immediate `process.exit` can hang for ever in Node 24: it waits for a compiler thread, which may be waiting for a
 * garbage collection in the main thread (https://github.com/nodejs/node/issues/54918). So the process ends by itself
 * if it can, and otherwise gets time for that collection.
 */
export function endProcess(code: number): void {
  process.exitCode = code;
  const exitSoon = (): void => void setTimeout(() => process.exit(code), lingerMs).unref();
  process.stdout.write("", () => process.stderr.write("", exitSoon));
}
