/** The command `history`. */
import { escapeControls } from "@quorate/base";
import { findAuthors } from "@quorate/doctor";
import { historyOf, type KeyHistory, keyWord, rangeOfPrefix, readHead, type RequestRange } from "@quorate/keys";
import { textToBytes } from "../byte-text.ts";
import { sameClusterCommand } from "../ctl/advice.ts";
import { givenBackup, badArgs, expectArguments, givenRevision, givenText } from "../invocation.ts";
import { CommandError, Exit } from "../io.ts";
import type { HistoryContext } from "./flags.ts";
import { type RevisionAuthors, historyJson, noteLines, type Origins, tableLines } from "./history-text.ts";
import { printAll, wantsJson, withProgress } from "./output.ts";
import { noteScan, scanCostFor } from "./scanning.ts";
import { firstRevisionSince } from "./since.ts";

interface Query {
  readonly range: RequestRange;
  readonly isDeletedOnly: boolean;
  readonly limit: number | undefined;
  readonly sinceRevision: number;
  readonly sinceMs: number | undefined;
}

interface Found {
  readonly history: KeyHistory;
  readonly origins: Origins;
  /** Says where the history begins, if that is after the start that the user has asked for. */
  readonly start: string | undefined;
  readonly notes: readonly string[];
  /** What to throw if the history is not complete. */
  readonly incomplete: CommandError;
}

/** Returns a `history` command that forces a scan. It uses --prefix, because a prefix is always scanned. */
function scanCommand({ options, io }: HistoryContext, key: Uint8Array): string {
  const word = keyWord(key);
  return sameClusterCommand(options, io.variables, (flags) =>
    key[0] === 0x2d ? ["history", "--prefix", ...flags, "--", word] : ["history", word, "--prefix", ...flags],
  );
}

async function sinceOf(c: HistoryContext): Promise<Pick<Query, "sinceRevision" | "sinceMs">> {
  const text = givenText(c, "since");
  if (text === undefined || /^\d+$/.test(text))
    return { sinceRevision: givenRevision(c, "since") ?? 1, sinceMs: undefined };
  return { sinceRevision: 1, sinceMs: (await import("../backup/invocation.ts")).timeOfFlag("since", text) };
}

async function searchCluster(
  c: HistoryContext,
  { range, isDeletedOnly, limit, sinceRevision, sinceMs }: Query,
): Promise<Found> {
  const client = await c.client();
  const authorsOf = async (revisions: Iterable<number>): Promise<RevisionAuthors> =>
    await findAuthors(client, await c.callerOptions(), revisions);
  const since =
    sinceMs === undefined
      ? sinceRevision
      : await firstRevisionSince(sinceMs, (await readHead(client, undefined, range.key)).revision, authorsOf);
  const cost = await scanCostFor(c, client, range.key);
  const { silenceMs, warning } = cost;
  const confirmScan = (): boolean => {
    noteScan(c, cost);
    return true;
  };
  const history = await withProgress(c.io, "Searching revisions:", (progress) =>
    historyOf(client, range, {
      ...progress,
      silenceMs,
      since,
      isDeletedOnly,
      countsOmitted: wantsJson(c),
      ...(limit !== undefined && { versionsMax: limit }),
      ...(warning !== undefined && { confirmScan }),
    }),
  );
  const { versions, compactRevision, unsearchedBefore } = history;
  const revisions = new Set(versions.map(({ kv }) => kv.modRevision));
  const unsearched = [
    `The key was created at revision ${unsearchedBefore}. Versions before an earlier deletion are left out.`,
    `${warning} To scan for them anyway: ${scanCommand(c, range.key)}`,
  ];
  return {
    history,
    origins: { authors: revisions.size === 0 ? new Map() : await authorsOf(revisions) },
    start: compactRevision > since ? `Changes before revision ${compactRevision} are compacted.` : undefined,
    notes: unsearchedBefore === undefined ? [] : unsearched,
    incomplete: new CommandError(
      Exit.incomplete,
      `the search did not end: the member sent nothing for ${silenceMs / 1000} s`,
      "The newest changes may be missing. Repeat with a longer --command-timeout. etcd before 3.4.25 and 3.5.8 cannot confirm that there is no change.",
    ),
  };
}

async function searchBackup(
  c: HistoryContext,
  from: string,
  { limit, sinceRevision, sinceMs, ...query }: Query,
): Promise<Found> {
  const { searchHistory } = await import("../backup/invocation.ts");
  const request = { ...query, since: sinceRevision, sinceMs: sinceMs ?? 0, versionsMax: limit ?? Infinity };
  const { history, times, warnings, otherTimelines } = await searchHistory(c, from, request);
  const { compactRevision } = history;
  return {
    history,
    origins: { times },
    start: compactRevision > sinceRevision ? `The backup begins at revision ${compactRevision}.` : undefined,
    notes: otherTimelines.length === 0 ? [] : [`--history searches another timeline: ${otherTimelines.join(", ")}.`],
    incomplete: new CommandError(
      Exit.incomplete,
      "some changes may be missing",
      warnings.map(escapeControls).join("\n"),
    ),
  };
}

export async function printHistory(c: HistoryContext): Promise<number> {
  const { io } = c;
  const isPrefix = c.options.prefix;
  const key = textToBytes(expectArguments(c.args, isPrefix ? "one prefix" : "one key")[0] ?? "");
  if (key.length === 0 && !isPrefix) throw badArgs("the key is empty", "For all keys, add --prefix.");
  const isJson = wantsJson(c);
  const isDeletedOnly = c.options.deleted;
  const limit = givenRevision(c, "limit");
  const from = givenBackup(c);
  const query = { range: isPrefix ? rangeOfPrefix(key) : { key }, isDeletedOnly, limit, ...(await sinceOf(c)) };
  const { history, origins, start, notes, incomplete } = await (from === undefined
    ? searchCluster(c, query)
    : searchBackup(c, from, query));
  const { versions, isComplete, omitted, isOmittedExact } = history;
  if (isJson) await printAll(io, historyJson(history, origins));
  else {
    if (versions.length > 0) await printAll(io, tableLines(history, origins, isPrefix), "\n");
    else if (isComplete)
      io.out(
        `No ${isDeletedOnly ? "deletion" : "change"} was found.${isPrefix || key.at(-1) !== 0x2f ? "" : " For a folder, add --prefix."}\n`,
      );
    if (start !== undefined) io.out(`${start}\n`);
    await io.drained();
    for (const line of noteLines(history, origins)) io.err(`${line}\n`);
  }
  for (const line of notes) io.err(`${line}\n`);
  if (!isComplete) throw incomplete;
  if (omitted === 0 || versions.length === limit) return Exit.success;
  const problem = `left out the older changes (${isOmittedExact ? "" : "at least "}${omitted}), because the history is too large`;
  const otherWay = isPrefix ? "Choose a narrower prefix" : "Read an older value with `quoratectl get --rev`";
  throw new CommandError(
    Exit.incomplete,
    problem,
    from === undefined
      ? `${otherWay}, or stream the changes with \`quoratectl watch --rev\`.`
      : "Choose a narrower prefix, or add --deleted.",
  );
}
