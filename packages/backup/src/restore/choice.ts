/** What an operator sees and decides when the cluster has left a history. */
import { allKeys } from "../cluster.ts";
import { BackupError, UnrestorableError } from "../errors.ts";
import { liveKeys, withDatabase } from "../format/database.ts";
import type { History } from "../format/names.ts";
import { withScratchFile } from "../scratch.ts";
import type { Target } from "../target.ts";
import { timeText } from "../times.ts";
import type { Work } from "../work.ts";
import { endOf, heldHistories } from "./held.ts";
import { chooseHistory, type Wish } from "./point.ts";
import { rebuild } from "./rebuild.ts";

async function keysText(target: Target, history: History, path: string, work: Work): Promise<string> {
  try {
    await rebuild(target, history, {}, path, work);
  } catch (error) {
    if (error instanceof UnrestorableError) return `an unknown number of keys (${error.message})`;
    throw error;
  }
  const { size } = await withDatabase(path, "read", (database) => liveKeys(database, [allKeys], () => true));
  return `${size} ${size === 1 ? "key" : "keys"}`;
}

/** Returns a line for each held history and for those after it, with the number of keys at its end. */
export async function historyLines(target: Target, histories: readonly History[], work: Work): Promise<string[]> {
  const from = heldHistories(histories)[0]?.number ?? Infinity;
  const lines: string[] = [];
  for (const history of histories.filter(({ number }) => number >= from)) {
    const keys = await withScratchFile((path) => keysText(target, history, path, work));
    const time = timeText(history.pieces.at(-1)?.lastMs ?? 0);
    lines.push(`  history ${history.name} has ${keys}, and ends with revision ${endOf(history)} of ${time}`);
  }
  return lines;
}

/** Like `chooseHistory`, but the user must name a history that follows a held one. @throws BackupError */
export async function chooseSafely(
  target: Target,
  histories: readonly History[],
  wish: Wish,
  work: Work,
): Promise<History> {
  const chosen = chooseHistory(histories, wish);
  const held = heldHistories(histories).find(({ number }) => number < chosen.number);
  if (held === undefined || wish.history !== undefined || wish.revision !== undefined) return chosen;
  const error = new BackupError(
    `the cluster has left history ${held.name}, so the newer state may lack writes`,
    `Choose a history by its number, such as --history ${held.number}.`,
  );
  error.details = await historyLines(target, histories, work);
  throw error;
}

/** Records that an operator has agreed. The history then expires like any other. */
export const release = (target: Target, history: History): Promise<void> =>
  target.writeNote(history.name, { kind: "released", value: endOf(history) });
