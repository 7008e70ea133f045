/**
 * Collects the warnings of Node, such as those about leaked listeners, closed descriptors and overflowing timers. They
 * are often the only sign of a fault that takes weeks to do harm. `tests/setup.ts` fails the test in which one appears.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import type { Worker } from "node:worker_threads";

const found: string[] = [];
/** Of a longer line that is still incomplete, only the end is kept. */
const lineCharactersMax = 10_000;

function noteWarning(source: string, warning: string): void {
  found.push(`${source}: ${warning}`);
}

/** Node begins each warning with its process ID. A container's log puts a prefix before that. */
function noteWarningsIn(source: string, log: string): void {
  for (const warning of log.match(/\(node:\d+\) .*/g) ?? []) noteWarning(source, warning);
}

export function noteWarningsOfStream(source: string, stream: Readable): void {
  let incomplete = "";
  stream.on("data", (chunk: Buffer | string) => {
    const text = incomplete + chunk.toString();
    const end = text.lastIndexOf("\n") + 1;
    noteWarningsIn(source, text.slice(0, end));
    incomplete = text.slice(end).slice(-lineCharactersMax);
  });
}

/** Reads the files `*.log` of a folder, as `quorate dev` writes them for its members. */
export function noteWarningsOfLogs(folder: string): void {
  if (!existsSync(folder)) return;
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (entry.isFile() && entry.name.endsWith(".log"))
      noteWarningsIn(entry.name, readFileSync(join(folder, entry.name), "utf8"));
}

/** For members and agents that run in this process, or in its threads. @returns a function that ends it. */
export function noteOwnWarnings(): () => void {
  // A client without `onError` reports its errors as warnings. Node's own have names such as DeprecationWarning.
  const onWarning = ({ name, stack }: Error): void => {
    if (/.Warning$/.test(name)) noteWarning("the test's process", stack ?? name);
  };
  const onWorker = (worker: Worker): void => noteWarningsOfStream("a thread", worker.stderr);
  process.on("warning", onWarning).on("worker", onWorker);
  return () => void process.off("warning", onWarning).off("worker", onWorker);
}

/** For a test that provokes warnings, and judges them itself. */
export const takeWarnings = (): string[] => found.splice(0);

/** @throws Error with the warnings since the last call. */
export function throwOnWarnings(): void {
  const warnings = new Set(takeWarnings());
  if (warnings.size > 0) throw new Error(`Node has warned:\n${[...warnings].join("\n")}`);
}
