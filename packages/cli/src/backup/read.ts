/** The commands `backup list`, `backup verify` and `backup export`. */
import {
  BackupError,
  exportSnapshot,
  type ListedSpan,
  retainedAdvice,
  retainedTimelines,
  retainedText,
  spansOf,
  spansWithUsers,
  storedShortening,
  timeText,
  verifyTarget,
  withJumps,
} from "@quorate/backup";
import { cleanSetting, escapeControls, typedVariableName } from "@quorate/base";
import { NodeDisk } from "@quorate/platform";
import { hasOtherBytes } from "../byte-text.ts";
import type { Context, ContextWith } from "../ctl/context.ts";
import { CommandError, Exit } from "../io.ts";
import { warnOfStrayCharacters } from "../pflag.ts";
import { asciiTable, columns } from "../print/table.ts";
import { badArgs, expectArguments, writeOutOf } from "../invocation.ts";
import type { identityOption, PointOptions } from "./flags.ts";
import { printRebuilt, restoreRequestOf, withTarget } from "./invocation.ts";

const stateTexts: Readonly<Record<ListedSpan["state"], string>> = {
  restorable: "can be restored",
  jumped: "no gap: skipped by a recovery or a restore",
  unrecorded: "GAP: compacted or skipped before an agent read it",
  missing: "GAP: a segment is missing",
  baseless: "GAP: its snapshot is missing",
  usersChanged: "GAP: follows a change of users that no snapshot has",
};

const spanJson = (history: string, { state, first, last, firstMs, lastMs }: ListedSpan) => ({
  history,
  state,
  firstRevision: first,
  lastRevision: last,
  from: timeText(firstMs),
  to: timeText(lastMs),
});

export async function listBackup(c: ContextWith<typeof identityOption>): Promise<number> {
  const [name = ""] = expectArguments(c.args, "a target");
  const form = writeOutOf(c, "json", "table");
  const spans: ReturnType<typeof spanJson>[] = [];
  const warnings: string[] = [];
  await withTarget(c, name, async (target, work) => {
    const timelines = await target.existingTimelines({ isOutline: true });
    for (const timeline of timelines) {
      const readable = timeline.isFolded ? await target.timeline(timeline) : timeline;
      const listed = await spansWithUsers(target, readable, work).catch((error: unknown) => {
        if (!(error instanceof BackupError)) throw error;
        const text = `the last revisions of timeline ${timeline.name} were not checked for a change of users: ${error.message}.`;
        warnings.push(`${text} ${error.advice ?? ""}`.trim());
        return spansOf(timeline.segments);
      });
      spans.push(...withJumps(listed, timeline.notes).map((span) => spanJson(timeline.name, span)));
    }
    for (const retained of retainedTimelines(timelines))
      warnings.push(`${retainedText(retained)}. ${retainedAdvice(target, retained)}`);
    const shortening = await storedShortening(target, timelines);
    if (shortening !== undefined) warnings.push(`${shortening.text}. ${shortening.advice}`);
  });
  const header = ["HISTORY", "FROM", "TO", "REVISIONS", "STATE"];
  const rows = spans.map((s) => [s.history, s.from, s.to, `${s.firstRevision}-${s.lastRevision}`, stateTexts[s.state]]);
  const note = "The times are from the agent's clock. Only backup verify reads all segments, and finds damage.";
  if (form === "json") c.io.out(`${JSON.stringify({ spans })}\n`);
  else c.io.out(form === "table" ? asciiTable(header, rows) : `${columns([header, ...rows])}\n${note}\n`);
  for (const warning of warnings) c.io.err(`Warning: ${escapeControls(warning)}\n`);
  return Exit.success;
}

const namesCluster = ({ options, io: { variables } }: Context): boolean =>
  options.firstGiven("endpoints", "peers", "discovery-srv", "cluster-key", "credentials") !== undefined ||
  ["QUORATE_PEERS", "QUORATE_CLUSTER_KEY"].some(
    (name) => cleanSetting(variables[typedVariableName(variables, name)] ?? "") !== "",
  );

export async function verifyBackupTarget(c: ContextWith<typeof identityOption>): Promise<number> {
  const [name = ""] = expectArguments(c.args, "a target");
  const form = writeOutOf(c, "json");
  const client = await c.statusClient();
  const { inspectContent } = await import("../utl/restorable.ts");
  const checks = await withTarget(c, name, (target, work) =>
    verifyTarget(target, client, work, (path) => inspectContent(new NodeDisk(), path)),
  );
  const isUncompared = checks.some((check) => check.isUncompared);
  if (isUncompared)
    checks.push({
      level: "warning",
      text: "only the files were checked, and not whether they have the writes of a cluster",
    });
  if (form === "json") c.io.out(`${JSON.stringify({ checks })}\n`);
  else for (const { level, text } of checks) c.io.out(`${level.padEnd(8)} ${escapeControls(text)}\n`);
  if (checks.some(({ level }) => level === "error")) return Exit.error;
  if (!isUncompared || !namesCluster(c)) return Exit.success;
  const advice =
    "Repeat the command when the cluster answers. If it is lost, the lines above tell what the backup has.";
  throw new CommandError(Exit.incomplete, "the backup was not compared with the named cluster", advice);
}

export async function exportFile(c: ContextWith<PointOptions>): Promise<number> {
  const [name = "", path = ""] = expectArguments(c.args, "a target", "a file name");
  writeOutOf(c);
  const request = restoreRequestOf(c);
  if (path === "" || hasOtherBytes(path)) throw badArgs("the file name must be valid UTF-8, and not empty");
  warnOfStrayCharacters("the file name", path, (text) => c.io.err(text));
  // The export replaces the file at this path. For root, that could even be /dev/null.
  if (((await c.io.openDisk()).info(path)?.kind ?? "file") !== "file")
    throw badArgs(`${path} exists and is not a regular file`);
  const rebuilt = await withTarget(c, name, (target, work) => exportSnapshot(target, request, path, work));
  c.io.out(`Snapshot saved at ${path}\n`);
  printRebuilt(c.io, request, rebuilt);
  return Exit.success;
}
