import { escapeControls, leaseHex, plural } from "@quorate/base";
import type { Client } from "@quorate/client";
import { type Authorship, findAuthors } from "@quorate/doctor";
import {
  historyOf,
  isBinary,
  type KeyHistory,
  keyText,
  keyWord,
  previousValuesOf,
  ValueChanges,
  rangeOfPrefix,
  readHead,
  valueText,
} from "@quorate/keys";
import { textToBytes } from "../byte-text.ts";
import { sameClusterCommand } from "../ctl/advice.ts";
import type { Context } from "../ctl/context.ts";
import { badArgs, expectArguments, givenRevision, givenText } from "../invocation.ts";
import { CommandError, Exit } from "../io.ts";
import { columnLines } from "../print/table.ts";
import { authorTimeText, base64Of, jsonWithList, printAll, wantsJson, withProgress } from "./output.ts";
import { noteScan, scanCostFor } from "./scanning.ts";
import { firstRevisionSince } from "./since.ts";

type Authors = ReadonlyMap<number, Authorship>;

/** The difference of two binary values, such as ciphertext, tells nothing, and takes long to compute. */
const unlessBinary = (value: Uint8Array | undefined): Uint8Array | undefined =>
  value === undefined || isBinary(value) ? undefined : value;

const valueCell = (value: Uint8Array): string =>
  isBinary(value) ? `(binary, ${value.length} ${plural(value.length, "byte")})` : valueText(value);

function* tableLines({ versions }: KeyHistory, authors: Authors, showsKeys: boolean): Generator<string, void> {
  const rows = versions.map(({ type, kv }) => {
    const author = authors.get(kv.modRevision);
    return [
      String(kv.modRevision),
      ...(author?.isKnown === true
        ? [authorTimeText(author.timeMs), escapeControls(author.by)]
        : ["unknown", "unknown"]),
      type,
      ...(showsKeys ? [keyText(kv.key)] : []),
      type === "put" ? valueCell(kv.value) : "",
    ];
  });
  const [head = "", ...lines] = columnLines([
    ["REVISION", "TIME", "BY", "CHANGE", ...(showsKeys ? ["KEY"] : []), "VALUE"],
    ...rows,
  ]);
  yield head;
  const previous = previousValuesOf(versions);
  const values = new ValueChanges();
  for (const [at, line] of lines.entries()) {
    yield line;
    yield* values.linesOf(unlessBinary(previous[at]), unlessBinary(versions[at]?.kv.value));
  }
}

/** Yields one line for each reason why authors are unknown. */
function* reasonLines(authors: Authors): Generator<string, void> {
  const revisions = new Map<string, number[]>();
  for (const [revision, author] of authors) {
    if (author.isKnown) continue;
    revisions.getOrInsert(author.reason, []).push(revision);
  }
  for (const [reason, all] of revisions) {
    all.sort((a, b) => a - b);
    const which = all.length === 1 ? `revision ${all[0]}` : `${all.length} revisions from ${all[0]} to ${all.at(-1)}`;
    yield `Unknown for ${which}: ${escapeControls(reason)}.`;
  }
}

function historyJson(history: KeyHistory, authors: Authors): Iterable<string> {
  const { versions, ...fields } = history;
  return jsonWithList(fields, "versions", versions, ({ type, kv }) => {
    const author = authors.get(kv.modRevision);
    return {
      revision: kv.modRevision,
      change: type,
      key: base64Of(kv.key),
      value: type === "put" ? base64Of(kv.value) : undefined,
      lease: kv.lease === 0n ? undefined : leaseHex(kv.lease),
      ...(author?.isKnown === true
        ? {
            time: authorTimeText(author.timeMs),
            by: author.by,
            user: author.user,
            certificate: author.certificate,
            address: author.address,
            member: author.member,
          }
        : { time: null, by: null, unknownReason: author?.reason }),
    };
  });
}

/** Returns a `history` command that forces a scan. It uses --prefix, because a prefix is always scanned. */
function scanCommand({ options, io }: Context, key: Uint8Array): string {
  const word = keyWord(key);
  return sameClusterCommand(options, io.variables, (flags) =>
    key[0] === 0x2d ? ["history", "--prefix", ...flags, "--", word] : ["history", word, "--prefix", ...flags],
  );
}

/** Returns the first revision that `--since` selects. @param key one that the user may read. */
async function sinceRevision(c: Context, client: Client, key: Uint8Array): Promise<number> {
  const text = givenText(c, "since");
  if (text === undefined || /^\d+$/.test(text)) return givenRevision(c, "since") ?? 1;
  const timeMs = (await import("../backup/invocation.ts")).timeOfFlag("since", text);
  const options = await c.callerOptions();
  const { revision } = await readHead(client, undefined, key);
  return await firstRevisionSince(timeMs, revision, (revisions) => findAuthors(client, options, revisions));
}

export async function printHistory(c: Context): Promise<number> {
  const { io } = c;
  const isPrefix = c.options.bool("prefix");
  const key = textToBytes(expectArguments(c.args, isPrefix ? "one prefix" : "one key")[0] ?? "");
  if (key.length === 0 && !isPrefix) throw badArgs("the key is empty", "For all keys, add --prefix.");
  const isJson = wantsJson(c);
  const isDeletedOnly = c.options.bool("deleted");
  const limit = givenRevision(c, "limit");
  const client = await c.client();
  const range = isPrefix ? rangeOfPrefix(key) : { key };
  const since = await sinceRevision(c, client, range.key);
  const cost = await scanCostFor(c, client, range.key);
  const { silenceMs, warning } = cost;
  const confirmScan = (): boolean => {
    noteScan(c, cost);
    return true;
  };
  const history = await withProgress(io, "Searching revisions:", (progress) =>
    historyOf(client, range, {
      ...progress,
      silenceMs,
      since,
      isDeletedOnly,
      countsOmitted: isJson,
      ...(limit !== undefined && { versionsMax: limit }),
      ...(warning !== undefined && { confirmScan }),
    }),
  );
  const { versions, compactRevision, isComplete, omitted, isOmittedExact, unsearchedBefore } = history;
  const revisions = new Set(versions.map(({ kv }) => kv.modRevision));
  const authors: Authors =
    revisions.size === 0 ? new Map() : await findAuthors(client, await c.callerOptions(), revisions);
  if (isJson) await printAll(io, historyJson(history, authors));
  else {
    if (versions.length > 0) await printAll(io, tableLines(history, authors, isPrefix), "\n");
    else if (isComplete)
      io.out(
        `No ${isDeletedOnly ? "deletion" : "change"} was found.${isPrefix || key.at(-1) !== 0x2f ? "" : " For a folder, add --prefix."}\n`,
      );
    if (compactRevision > since) io.out(`Changes before revision ${compactRevision} are compacted.\n`);
    await io.drained();
    for (const line of reasonLines(authors)) io.err(`${line}\n`);
  }
  if (unsearchedBefore !== undefined) {
    io.err(`The key was created at revision ${unsearchedBefore}. Versions before an earlier deletion are left out.\n`);
    io.err(`${warning} To scan for them anyway: ${scanCommand(c, key)}\n`);
  }
  if (!isComplete) {
    const problem = `the search did not end: the member sent nothing for ${silenceMs / 1000} s`;
    const advice =
      "The newest changes may be missing. Repeat with a longer --command-timeout. etcd before 3.4.25 and 3.5.8 cannot confirm that there is no change.";
    throw new CommandError(Exit.incomplete, problem, advice);
  }
  if (omitted === 0 || versions.length === limit) return Exit.success;
  const problem = `left out the older changes (${isOmittedExact ? "" : "at least "}${omitted}), because the history is too large`;
  throw new CommandError(
    Exit.incomplete,
    problem,
    `${isPrefix ? "Choose a narrower prefix" : "Read an older value with `quoratectl get --rev`"}, or stream the changes with \`quoratectl watch --rev\`.`,
  );
}
