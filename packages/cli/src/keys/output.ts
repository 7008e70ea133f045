/** How the commands for keys print. */
import { escapeControls } from "@quorate/base";
import { jsonText, keyText, type ReadOptions } from "@quorate/keys";
import type { Context } from "../ctl/context.ts";
import { badArgs, writeOutOf } from "../invocation.ts";
import type { Io } from "../io.ts";
import { ProgressBar } from "../progress.ts";

const chunkCharacters = 64 * 1024;
/** Progress appears only after this time, because it could mix with the output of the next command in a pipe. */
const longWorkMs = 500;

/** Tells whether `-w json` is given. @throws CommandError for other formats. */
export function wantsJson(c: Context): boolean {
  if (c.options.hex) throw badArgs("--hex has no effect on this command");
  return writeOutOf(c, "json") === "json";
}

/** Names the cluster that a command is about to change. */
export const clusterLine = ({ endpoints }: Context, clusterId: string): string =>
  `Cluster ${clusterId} at ${escapeControls(endpoints.join())}`;

export const authorTimeText = (timeMs: number): string => new Date(timeMs).toISOString().replace(/\.\d+Z$/, "Z");

/** Prints to standard output at the pace of its reader. It returns after all was written. */
export async function printAll(io: Io, texts: Iterable<string>, ending = ""): Promise<void> {
  let chunk = "";
  for (const text of texts) {
    chunk += text + ending;
    if (chunk.length < chunkCharacters) continue;
    io.out(chunk);
    chunk = "";
    await io.drained();
  }
  io.out(chunk);
  await io.drained();
}

/** Yields a JSON object in parts, because its last field is a list that may not fit one string. */
export function* jsonWithList<Item>(
  fields: object,
  name: string,
  items: Iterable<Item>,
  toJson: (item: Item) => object,
): Generator<string, void> {
  yield jsonText({ ...fields, [name]: [] }).slice(0, -"]}".length);
  let comma = "";
  for (const item of items) {
    yield comma + jsonText(toJson(item));
    comma = ",";
  }
  yield "]}\n";
}

/** Shows the progress of a read on the terminal. An interrupt ends the process, because there is nothing to clean up. */
export async function withProgress<Result>(
  io: Io,
  step: string,
  read: (options: ReadOptions) => Promise<Result>,
): Promise<Result> {
  const progress = new ProgressBar(io, step, String);
  const startMs = io.nowMs();
  try {
    return await read({ onProgress: (done, all) => io.nowMs() - startMs >= longWorkMs && progress.show(done, all) });
  } finally {
    progress.end();
  }
}

const slash = 0x2f;
const isInWord = (byte: number | undefined): boolean =>
  byte !== undefined && /[^\0-/:-@[-`{-\x7f]/.test(String.fromCharCode(byte));

/** Returns a warning if a key suggests that the prefix lacks a slash, or has one too many. */
export function slashWarning(prefix: Uint8Array, key: Uint8Array): string | undefined {
  const last = prefix.at(-1);
  const next = key[prefix.length];
  if (last === slash && next === slash) return `Warning: the key ${keyText(key)} has two slashes after the folder.\n`;
  if (last === slash || !isInWord(last) || next === undefined || next === slash) return undefined;
  return `Warning: the prefix does not end with a slash, so this includes the key ${keyText(key)}.\n`;
}
