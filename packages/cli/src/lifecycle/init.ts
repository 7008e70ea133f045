/** The command `quorate init`. */
import { createHash } from "node:crypto";
import { layoutWarnings } from "@quorate/api";
import { escapeControls, silentLogger } from "@quorate/base";
import { bootstrapRow, changedSettings } from "@quorate/datadir";
import { initCluster, type InitResult } from "@quorate/machine";
import { evictedHosts, type OpenedBackup, openInitBackup } from "@quorate/daemon/start";
import { pointOptions, type PointOptions } from "../backup/flags.ts";
import { CommandError, Exit } from "../io.ts";
import { columns } from "../print/table.ts";
import { ProgressBar } from "../progress.ts";
import { type Command, defineCommand } from "../tool.ts";
import { requireFile } from "../utl/context.ts";
import { withLaterWrites } from "../utl/member-database.ts";
import { contentLines, toRestoreError } from "../utl/restore-text.ts";
import type { LifecycleContext } from "./context.ts";

const fromOption = [
  "from",
  "string",
  "",
  "A snapshot of Quorate or etcd, or a target of quoratectl backup run, from which the cluster continues",
] as const;
const ownOptions = [
  ["without", "list", "", "A seed peer that is gone for good, and need not answer"],
  ["skip-hash-check", "bool", "false", "--from is a copy of a member's database file"],
  ["timeout", "duration", "10s", "How long to wait for machines that are still starting"],
] as const;

export const initOptions: readonly [typeof fromOption, ...PointOptions, ...typeof ownOptions] = [
  fromOption,
  ...pointOptions,
  ...ownOptions,
];

interface InitContext extends LifecycleContext<typeof initOptions> {
  /** See `initCluster`. */
  readonly beforeBootstrap?: () => Promise<void>;
}

const wrongClock =
  "Warning: the clock of this machine is wrong, or the backup is ahead of it. If clients have seen a higher revision " +
  "after an earlier restore, restart those that watch.\n";

const compactionNote =
  "Near its quota or its memory limit, the cluster compacts its oldest revisions. `quoratectl cluster set compact-near-quota=off` keeps all.";

async function openBackup({ io, options, ports }: InitContext, path: string): Promise<OpenedBackup | undefined> {
  if (path === "") {
    // An unset variable in a script must not bootstrap an empty cluster.
    if (options.given("from")) throw new CommandError(Exit.error, "--from is empty; name the backup");
    if (options.given("skip-hash-check")) throw new CommandError(Exit.error, "--skip-hash-check needs --from");
    return undefined;
  }
  const disk = await io.openDisk();
  requireFile({ disk }, path, "open");
  using progress = new ProgressBar(io, "Checking the backup:");
  try {
    return await openInitBackup(path, options.skipHashCheck, {
      disk,
      clock: ports.clock,
      logger: silentLogger,
      sha256: () => createHash("sha256"),
      onRead: (done, all) => progress.show(done, all),
    });
  } catch (error) {
    throw toRestoreError(error);
  }
}

function notesOn({ isNew, hasLeader, members }: InitResult, backup: OpenedBackup | undefined): string[] {
  if (isNew) {
    const warnings = layoutWarnings(
      members.map(({ zone, isVoter }) => ({ role: isVoter ? "voter" : "learner", zone, half: "" })),
    );
    const settings = changedSettings(backup?.content.settingRows ?? [], [bootstrapRow]);
    return [
      ...(backup === undefined ? [] : contentLines(backup.content, backup.bump, settings)),
      ...(settings.some(({ name }) => name === "compact-near-quota") ? [] : [compactionNote]),
      ...warnings.map(({ problem, advice }) => escapeControls(`Warning: ${problem}. ${advice}`)),
    ];
  }
  return hasLeader ? [] : ["No leader has answered. If most members are lost for good, run `quorate recover`."];
}

function resultText(result: InitResult, backup: OpenedBackup | undefined): string {
  const { isNew, clusterId, members } = result;
  const title = isNew
    ? `Bootstrapped cluster ${clusterId}.`
    : `Cluster ${clusterId} exists already. Nothing was changed.`;
  const rows = members.map(({ name, id, zone, isVoter, peerUrls, clientUrls }) =>
    [name, id, zone, peerUrls.join(), clientUrls.join(), isVoter ? "yes" : "no"].map(
      (cell) => escapeControls(cell) || "-",
    ),
  );
  const notes = notesOn(result, backup).map((line) => `${line}\n`);
  const table = columns([["NAME", "ID", "ZONE", "PEER URLS", "CLIENT URLS", "VOTES"], ...rows]);
  return `${title}\n\n${table}${notes.length === 0 ? "" : "\n"}${notes.join("")}`;
}

/** @param path the path of a snapshot file, or empty. */
async function bootstrap(c: InitContext, path: string): Promise<InitResult> {
  const opened = await openBackup(c, path);
  const progress = new ProgressBar(c.io, "Sending the backup:");
  const backup = opened && { ...opened, onSent: (done: number, all: number) => progress.show(done, all) };
  const options = { timeoutMs: c.options.timeout, backup, beforeBootstrap: c.beforeBootstrap };
  const result = await initCluster(c.ports, options).finally(() => {
    progress.end();
    opened?.close();
  });
  c.io.out(resultText(result, opened));
  if (!result.isNew && opened !== undefined) {
    throw new CommandError(
      Exit.error,
      "this run has NOT restored the backup, because the machines have a cluster",
      "A restore needs empty data directories. If an earlier run was interrupted, it may have restored the backup, so look at the keys first.",
    );
  }
  if (opened?.isByClock === false) c.io.err(wrongClock);
  return result;
}

async function bootstrapFromTarget(c: InitContext): Promise<InitResult> {
  if (c.options.given("skip-hash-check"))
    throw new CommandError(Exit.error, "--skip-hash-check needs a file in --from");
  const { withExport } = await import("../backup/for-init.ts");
  const result = await withExport(c, (path) => bootstrap(c, path));
  c.io.out(
    `If this cluster replaces the old one, add --accept-cluster ${result.clusterId} to quoratectl backup run. A drill or a copy needs a target of its own.\n`,
  );
  return result;
}

export async function runInit(given: InitContext): Promise<InitResult> {
  const c = { ...given, ports: { ...given.ports, without: await evictedHosts(given.options.without) } };
  const from = c.options.from;
  const disk = await c.io.openDisk();
  const kind = from === "" ? undefined : disk.info(from)?.kind;
  if (kind === "directory" || (kind === undefined && /^\w{2,}:/.test(from))) return await bootstrapFromTarget(c);
  const pointFlag = c.options.firstGiven(...pointOptions.map(([name]) => name));
  if (pointFlag !== undefined)
    throw new CommandError(Exit.error, `--${pointFlag} needs --from with an existing folder or bucket of backup run`);
  if (!c.options.skipHashCheck) return await bootstrap(c, from);
  return await withLaterWrites({ io: c.io, disk }, from, (path) => bootstrap(c, path));
}

export const initSubcommand: Command<LifecycleContext> = defineCommand({
  path: ["init"],
  usage: "",
  help: "Bootstraps one cluster of the machines that wait in quorate start. If they have one, it changes nothing",
  options: initOptions,
  async run(c) {
    await runInit(c);
    return Exit.success;
  },
});
