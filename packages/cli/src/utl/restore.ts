/** The command `snapshot restore`: with etcd's flags for one member, or with `--cluster` for a whole new cluster. */
import { shellWord } from "@quorate/api";
import { createHash, randomBytes } from "node:crypto";
import { normalize } from "node:path";
import { cleanSetting, hexId, invariant, settingItems, silentLogger } from "@quorate/base";
import { checkDescription } from "@quorate/machine";
import {
  clockRevision,
  inspectBackup,
  isRecentRevision,
  newCluster,
  type NewCluster,
  restoreBackup,
  restoredRevisionMax,
  type RestorePorts,
  revisionGap,
  verifyBackup,
} from "@quorate/datadir";
import { sameUrls } from "@quorate/peer";
import { NodeClock, withoutTrailingSeparator } from "@quorate/platform";
import { parseInitialCluster, ValueError } from "@quorate/config";
import { CommandError, Exit } from "../io.ts";
import { ProgressBar } from "../progress.ts";
import { consoleLogger } from "./console-logger.ts";
import { requireFile, soleArgument, type UtlContext } from "./context.ts";
import type { restoreOptions } from "./flags.ts";
import { findLaterWrites, withLaterWrites } from "./member-database.ts";
import { revisionWarnings } from "./restore-revision.ts";
import { clusterLines, contentLines, restoreCommand, type RestoreDescription, toRestoreError } from "./restore-text.ts";
import { requireIntact } from "./snapshot-status.ts";

type RestoreContext = UtlContext<typeof restoreOptions>;

const defaultToken = "etcd-cluster";
const sameToolNote =
  "raised the revision, so restore the other members with quorateutl too; if one is restored with etcdutl, pass --bump-revision 0 here";

type Cluster = ReadonlyMap<string, readonly string[]>;

/** Returns a list of members without the spaces and quotation marks around its names and URLs. */
function cleanClusterText(text: string): string {
  return settingItems(text)
    .map((pair) =>
      pair.replace(
        /^([^=]*)=(.*)$/s,
        (_pair, name: string, url: string) => `${cleanSetting(name)}=${cleanSetting(url)}`,
      ),
    )
    .join(",");
}

function parseCluster(c: RestoreContext, text: string): Cluster {
  const names = cleanClusterText(text)
    .split(",")
    .map((pair) => pair.slice(0, Math.max(0, pair.indexOf("="))));
  const repeated = names.find((name, at) => name !== "" && names.indexOf(name) < at);
  if (repeated !== undefined) {
    c.io.err(
      `Warning: the name ${repeated} appears more than once. This means one member with several URLs, not several members.\n`,
    );
  }
  return new Map([...parseInitialCluster(text)].map(([name, urls]) => [name, urls.map((url) => url.text)]));
}

/** Returns `--bump-revision`, or `fallback`, which needs no `--mark-compacted`. @throws CommandError */
function revisionBump(c: RestoreContext, fallback: number): number {
  const { options } = c;
  const bump = options.given("bump-revision") ? options.bumpRevision : fallback;
  const marks = options.given("mark-compacted") ? options.markCompacted : fallback > 0 && bump > 0;
  if (bump > 0 !== marks) throw new CommandError(Exit.badArgs, "--mark-compacted required if --revision-bump > 0");
  return bump;
}

/** @throws CommandError if the restored cluster would run out of revisions. */
function checkRevisionsLeft(revision: number, bump: number): void {
  if (bump === 0 || revision + bump <= restoredRevisionMax) return;
  const bumpMax = Math.max(0, restoredRevisionMax - revision);
  throw new CommandError(
    Exit.badArgs,
    `--bump-revision must be at most ${bumpMax} for this backup, because it ends at revision ${revision}`,
  );
}

/** What all restores of one invocation share. */
interface Tools {
  readonly clock: NodeClock;
  readonly ports: RestorePorts;
}

interface Target {
  readonly cluster: NewCluster;
  readonly name: string;
  readonly dataDir: string;
  readonly bump: number;
  /** False for printed commands too, because they can be used again. */
  readonly isByClock: boolean;
  readonly dropsSpaceAlarms: boolean;
}

/** Returns `--wal-dir`, unless it is the default. */
function ownWalDir(c: RestoreContext, dataDir: string): string | undefined {
  const walDir = withoutTrailingSeparator(normalize(c.options.walDir || "."));
  return walDir === "." || walDir === normalize(`${dataDir}/member/wal`) ? undefined : walDir;
}

async function restore(c: RestoreContext, backupPath: string, target: Target, ports: RestorePorts): Promise<void> {
  const { cluster, name, dataDir, bump, isByClock, dropsSpaceAlarms } = target;
  const member = cluster.members.find((one) => one.name === name);
  invariant(member !== undefined, "the member to restore belongs to the cluster");
  await restoreBackup(
    {
      backupPath,
      dataDir,
      walDir: ownWalDir(c, dataDir),
      cluster,
      memberId: member.id,
      skipChecksum: c.options.skipHashCheck,
      bumpRevision: bump,
      marksCompacted: c.options.markCompacted,
      isByClock,
      dropsSpaceAlarms,
    },
    ports,
  );
}

/** Restores one member with etcd's flags. */
async function restoreLikeEtcd(c: RestoreContext, backupPath: string, { clock, ports }: Tools): Promise<void> {
  const { options } = c;
  const name = options.name;
  const isChosen = !options.given("bump-revision") && !options.given("mark-compacted");
  const typedBump = isChosen ? revisionGap : revisionBump(c, 0);
  // An empty token is valid: it gives the IDs that etcd gives with it.
  const token = options.given("initial-cluster-token") ? options.initialClusterToken : defaultToken;
  const cluster = parseCluster(c, options.initialCluster);
  const urls = settingItems(options.initialAdvertisePeerUrls).map((url) => `${name}=${url}`);
  const advertised = parseInitialCluster(urls.join(",")).get(name) ?? [];
  await checkDescription(
    { initialCluster: cluster, name, advertisePeerUrls: advertised.map((url) => url.text) },
    { sameUrls: (a, b) => sameUrls(a, b, { clock, timeoutMs: 5_000 }) },
  );
  if (cluster.size === 1) {
    c.io.err(
      "Warning: this makes a cluster with one member. The same command on another machine makes another cluster with the " +
        "same IDs, not a second member. To restore several machines as one cluster, use --cluster.\n",
    );
  } else if (token === defaultToken) {
    c.io.err(
      "Warning: this cluster gets the default token. Clusters with the same token and URLs have the same IDs, so a member of " +
        "another cluster could join this one by mistake. Use --cluster, or set --initial-cluster-token.\n",
    );
  }
  const dataDir = options.dataDir || `${name}.etcd`;
  const fields = {
    path: backupPath,
    "wal-dir": options.walDir || `${dataDir}/member/wal`,
    "data-dir": dataDir,
    "snap-dir": `${dataDir}/member/snap`,
  };
  const logger = consoleLogger(c.io);
  const revision = typedBump > 0 ? (await inspectBackup(backupPath, ports)).revision : 0;
  // Several machines restore at different times, so only a single member can take its revision from the clock.
  const { bump, warning } =
    isChosen && cluster.size === 1
      ? planRaise(c, revision, clock.wallMs())
      : { bump: typedBump, warning: revisionWarnings.typed };
  checkRevisionsLeft(revision, bump);
  const ids = newCluster(cluster, token);
  // etcdutl does not raise the revision, and etcd would not notice that its peer has. It does refuse another cluster ID.
  const { clusterId } = isChosen && cluster.size > 1 ? newCluster(cluster, `${token} ${revision + bump}`) : ids;
  const target = {
    cluster: { ...ids, clusterId },
    name,
    bump,
    isByClock: warning === undefined,
    dropsSpaceAlarms: false,
  };
  logger.log("info", "restoring snapshot", fields);
  await restore(c, backupPath, { ...target, dataDir }, { ...ports, logger });
  for (const member of target.cluster.members) {
    logger.log("info", "added member", {
      "cluster-id": hexId(target.cluster.clusterId),
      "added-peer-id": hexId(member.id),
      "added-peer-peer-urls": member.peerUrls,
    });
  }
  logger.log("info", "restored snapshot", fields);
  if (clusterId !== ids.clusterId) logger.log("info", sameToolNote);
  if (warning !== undefined) logger.log("warn", warning);
}

/** Returns a text that differs between two backups. Their first pages and the checksum at their end differ. */
function fingerprint(c: RestoreContext, backupPath: string): string {
  using file = c.disk.open(backupPath, "read");
  const size = file.size();
  const hash = createHash("sha256").update(String(size));
  const part = new Uint8Array(Math.min(size, 64 * 1024));
  for (const at of [0, size - part.length]) {
    file.readAt(part, at);
    hash.update(part);
  }
  return hash.digest("hex").slice(0, 16);
}

/**
 * Returns a token that all machines derive from the same backup and description. So three operators who type the same
 * command restore one cluster, not three.
 */
function derivedToken(c: RestoreContext, backupPath: string, clusterText: string): string {
  const members = clusterText.split(",").sort().join(",");
  const facts = [fingerprint(c, backupPath), members, c.options.bumpRevision].join(" ");
  return `restore-${createHash("sha256").update(facts).digest("hex").slice(0, 16)}`;
}

/**
 * The printed commands contain a token with the fingerprint of the backup and the new revision. Each machine must restore
 * the same backup to the same revision.
 */
const plannedToken = /^restore-([0-9a-f]{16})-[0-9a-f]{8}-(\d{1,16})$/;

function checkSameBackup(c: RestoreContext, backupPath: string, token: string): void {
  const planned = plannedToken.exec(token)?.[1];
  if (planned === undefined || planned === fingerprint(c, backupPath)) return;
  throw new CommandError(
    Exit.error,
    `${backupPath} is not the backup for which this command was printed`,
    "Copy the same backup to all machines. With different ones, the members would have different data.",
  );
}

/** Parses `--cluster`. @throws CommandError */
function parseDescription(c: RestoreContext, text: string): Cluster {
  const example = "write all members as name=http://host:2380,…";
  try {
    const cluster = parseCluster(c, text);
    if (cluster.size === 0) throw new CommandError(Exit.badArgs, `--cluster is empty; ${example}`);
    return cluster;
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new CommandError(Exit.badArgs, `--cluster: ${error.message}; ${example}`);
  }
}

/** How much the revision is raised, and why it may be too low. */
interface RevisionBump {
  readonly bump: number;
  readonly warning: string | undefined;
}

/** Chooses the revision for all machines. */
function planRaise(c: RestoreContext, revision: number, wallMs: number): RevisionBump {
  const byClock = clockRevision(revision, wallMs);
  const bump = revisionBump(c, byClock === undefined ? revisionGap : byClock - revision);
  if (c.options.given("bump-revision")) return { bump, warning: revisionWarnings.typed };
  return { bump, warning: byClock === undefined ? revisionWarnings.clock : undefined };
}

/**
 * Finds the revision on one machine. It must not depend on the time, because the other machines restore earlier or
 * later.
 */
function memberRaise(c: RestoreContext, revision: number, wallMs: number): RevisionBump {
  const planned = plannedToken.exec(c.options.initialClusterToken)?.[2];
  if (planned === undefined) return { bump: revisionBump(c, revisionGap), warning: revisionWarnings.typed };
  const plannedBump = Number(planned) - revision;
  const bump = revisionBump(c, Math.max(0, plannedBump));
  if (bump !== plannedBump) {
    throw new CommandError(
      Exit.badArgs,
      `this command was printed with --bump-revision ${plannedBump}`,
      "All members need the same revision. To change it, print new commands.",
    );
  }
  return { bump, warning: isRecentRevision(revision + bump, wallMs) ? undefined : revisionWarnings.old };
}

/** Returns the token of the new cluster, which continues at `revision`. */
function tokenOf(c: RestoreContext, backupPath: string, clusterText: string, revision: number): string {
  const given = c.options.initialClusterToken;
  if (given !== "") return given;
  if (c.options.given("name")) return derivedToken(c, backupPath, clusterText);
  return `restore-${fingerprint(c, backupPath)}-${randomBytes(4).toString("hex")}-${revision}`;
}

/** Checks the options of a restore with `--cluster` that do not depend on the content of the backup. */
async function checkedCluster(c: RestoreContext, clusterText: string, clock: NodeClock): Promise<Cluster> {
  const { options } = c;
  const conflict = options.firstGiven("initial-cluster", "initial-advertise-peer-urls");
  if (conflict !== undefined) {
    throw new CommandError(Exit.badArgs, `--cluster already describes all members; remove --${conflict}`);
  }
  const cluster = parseDescription(c, clusterText);
  const [first = ""] = cluster.keys();
  const name = options.given("name") ? options.name : first;
  const own = cluster.get(name);
  if (own === undefined) throw new CommandError(Exit.badArgs, `--cluster has no member named ${JSON.stringify(name)}`);
  await checkDescription(
    { initialCluster: cluster, name, advertisePeerUrls: own },
    { sameUrls: (a, b) => sameUrls(a, b, { clock, timeoutMs: 5_000 }) },
  );
  const unused = options.given("name") ? undefined : options.firstGiven("data-dir", "wal-dir");
  if (unused !== undefined) {
    throw new CommandError(
      Exit.badArgs,
      `--${unused} has no effect without --name; add --name to restore a member, or remove --${unused}`,
    );
  }
  return cluster;
}

const lines = (...texts: readonly string[]): string => texts.map((text) => `${text}\n`).join("");

/** Restores a whole cluster: one member with `--name`, or prints the commands for all members. */
async function restoreCluster(c: RestoreContext, backupPath: string, { clock, ports }: Tools): Promise<void> {
  const { options } = c;
  const clusterText = cleanClusterText(options.cluster);
  const members = await checkedCluster(c, clusterText, clock);
  const isPlan = !options.given("name");
  const skipsChecksum = options.skipHashCheck;
  checkSameBackup(c, backupPath, options.initialClusterToken);
  // Only a plan needs this check. A restore verifies the backup itself.
  if (isPlan && !skipsChecksum) verifyBackup(backupPath, ports);
  const content = await inspectBackup(backupPath, ports);
  // Check the pages too: a member with a damaged database sends a snapshot with a correct checksum.
  if (isPlan) requireIntact(c.disk, backupPath);
  // With the token of printed commands, a plan prints these commands again.
  const isNewPlan = isPlan && !plannedToken.test(options.initialClusterToken);
  const { bump, warning } = (isNewPlan ? planRaise : memberRaise)(c, content.revision, clock.wallMs());
  checkRevisionsLeft(content.revision, bump);
  if (warning !== undefined) c.io.err(`Warning: ${warning}\n`);
  const token = tokenOf(c, backupPath, clusterText, content.revision + bump);
  const cluster = newCluster(members, token);
  const description: RestoreDescription = {
    backupPath,
    cluster,
    names: [...members.keys()],
    clusterText,
    token,
    bump,
    options: skipsChecksum ? ["--skip-hash-check"] : [],
  };
  const facts = [...clusterLines(description), ...contentLines(content, bump)];
  if (isPlan) {
    c.io.out(lines(`${backupPath} is complete. It can start this new cluster:`, "", ...facts, ""));
    c.io.out(lines("Copy the backup to each machine, and run there:", ""));
    for (const each of description.names) c.io.out(lines(`  ${restoreCommand(description, each)}`));
    c.io.out(lines("", "Nothing was written yet. Each of these commands prints how to start its member."));
    c.io.out(
      lines("Use them for one restore only. For the next one, print new commands: they have a higher revision."),
    );
    return;
  }
  const name = options.name;
  const dataDir = options.dataDir || `${name}.etcd`;
  await restore(c, backupPath, { cluster, name, dataDir, bump, isByClock: false, dropsSpaceAlarms: true }, ports);
  const start = `--name ${shellWord(name)} --data-dir ${shellWord(dataDir)}`;
  c.io.out(lines(`Restored member ${name} to ${dataDir}.`, "", ...facts, ""));
  c.io.out(lines(`Start it with its usual flags and: ${start}`));
}

/** Runs `snapshot restore`. */
export async function runRestore(c: RestoreContext): Promise<number> {
  const path = soleArgument(c, "snapshot restore requires exactly one argument");
  requireFile(c, path, "open");
  const clock = new NodeClock();
  const progress = new ProgressBar(c.io, "Reading the backup:");
  const ports: RestorePorts = {
    disk: c.disk,
    clock,
    logger: silentLogger,
    sha256: () => createHash("sha256"),
    onRead: (done, all) => progress.show(done, all),
  };
  const run = (file: string): Promise<void> =>
    (c.options.given("cluster") ? restoreCluster : restoreLikeEtcd)(c, file, { clock, ports });
  try {
    // The commands of a plan need one file that each machine can get.
    const isPlan = c.options.given("cluster") && !c.options.given("name");
    const later = isPlan ? await findLaterWrites(c.disk, path) : undefined;
    if (later !== undefined) throw new CommandError(Exit.error, later.text, later.advice);
    await (!isPlan && c.options.skipHashCheck ? withLaterWrites(c, path, run) : run(path));
    return Exit.success;
  } catch (error) {
    throw toRestoreError(error);
  } finally {
    progress.end();
  }
}
