/** Finds today what would fail on the day of a restore. */
import { encodeKeyValue, KvError, type Setting } from "@quorate/api";
import { checkDatabase } from "@quorate/backend";
import { bytesOfText, callFailureOf, errorText, goQuoteBytes, textOfBytes } from "@quorate/base";
import { type Client, ClientError, isTemporary, Status } from "@quorate/client";
import { allKeys, type ClusterHead, isCompactedError, readHead, readKeys } from "@quorate/keys";
import { NodeDisk } from "@quorate/platform";
import { storedShortening } from "../agent/shortening.ts";
import { SegmentError, UnrestorableError, UsersChangedError } from "../errors.ts";
import { authStateOf, liveKeys, withDatabase } from "../format/database.ts";
import { digestOf, hasNote, type Timeline, snapshotsOf } from "../format/names.ts";
import type { AuthState } from "../format/setup.ts";
import { withScratchFile } from "../scratch.ts";
import type { BackupTarget } from "../target.ts";
import { skewMsMax, timeText } from "../times.ts";
import type { LongTask } from "../work.ts";
import { isBehindCluster, storedSettings, waitForAgent, withTimeForSnapshot, type AgentWait } from "./catching-up.ts";
import { lastRevisionOf, retainedAdvice, retainedTimelines, retainedText } from "./retained.ts";
import { chooseTimeline } from "./point.ts";
import { rebuild } from "./rebuild.ts";
import { spansWithUsers } from "./user-changes.ts";
import { fitUsers } from "./users.ts";
import { type Check, checkSegments } from "./verify-segments.ts";

const failed = (text: string): Check => ({ level: "error", text });
const warned = (text: string): Check => ({ level: "warning", text });
const seeLog = "See whether `quoratectl backup run` is running, and read its log.";

/** What the cluster had when the check began. */
interface ClusterBaseline extends ClusterHead {
  readonly atMs: number;
  /** Or why it is unknown, as with etcd 3.4, and for a user who may not read it. */
  readonly auth: AuthState | string;
  /** Empty if they are unknown, as with etcd. */
  readonly settings: readonly Setting[];
}

/** One member may hang, or be cut off from a quorum. After a deadline, the client asks the next one. */
async function headOfAny(client: Client, signal: AbortSignal): Promise<ClusterHead> {
  for (let left = client.endpoints.length - 1; ; left--) {
    try {
      return await readHead(client, signal);
    } catch (error) {
      const hasAskedAll =
        error instanceof ClientError && error.reason === undefined && callFailureOf(error.explanation ?? "").isDialing;
      if (left <= 0 || signal.aborted || hasAskedAll) throw error;
    }
  }
}

async function readGoal(client: Client, { signal }: LongTask): Promise<ClusterBaseline> {
  const atMs = Date.now();
  const head = await headOfAny(client, signal);
  const auth = await client.auth.status({ signal }).catch(errorText);
  const settings = await client.membership.getSettings({ signal }).catch(() => []);
  return { ...head, atMs, auth, settings };
}

/** A backup must be verifiable after the loss of its cluster. But a cluster that refuses the question or the credentials is running. */
function notCompared(client: Client, error: unknown): Check {
  if (!(error instanceof KvError || error instanceof ClientError)) throw error;
  const why = `${client.endpoints.join()}: ${error.message}${error.explanation ? ` (${error.explanation})` : ""}`;
  // A port with TLS closes a plain connection. A machine that waits, or has no quorum, says so instead.
  const { isDialing, fault } = callFailureOf(why);
  const isRejected = fault === "tls" || (isDialing && fault === "closed");
  const isExcused =
    !isRejected && (error.status === Status.deadlineExceeded || isCompactedError(error) || isTemporary(error));
  return {
    isUncompared: true,
    level: isExcused ? "warning" : "error",
    text: `not compared with the cluster, so later writes may be missing: ${why}`,
  };
}

function checkAge(timeline: Timeline, goal: ClusterBaseline): Check {
  if (timeline.clusterId !== goal.clusterId)
    return failed(
      `this is the backup of cluster ${timeline.clusterId}, but the endpoints belong to cluster ${goal.clusterId}`,
    );
  if (isBehindCluster(timeline, goal))
    return failed(
      `the backup ends at revision ${lastRevisionOf(timeline)}, but the cluster is at revision ${goal.revision}. ${seeLog} After a gap, the agent first takes a new snapshot.`,
    );
  return { level: "ok", text: `the backup has every write from before ${timeText(goal.atMs)}` };
}

/** Compares keys, and not `HashKV`, which depends on compactions. @param rows the digest of each key's row. */
async function compare(client: Client, revision: number, rows: Map<string, string>, work: LongTask): Promise<Check> {
  const head = await readHead(client, work.signal);
  if (head.revision < revision)
    return failed(`the cluster is only at revision ${head.revision}, so it has lost writes or was restored`);
  const differs = (key: Uint8Array): Check =>
    failed(`the backup and the cluster differ in the key ${goQuoteBytes(key)} at revision ${revision}`);
  const count = rows.size;
  for await (const kv of readKeys(client, allKeys, revision, { signal: work.signal })) {
    const key = textOfBytes(kv.key);
    if (rows.get(key) !== digestOf(encodeKeyValue(kv))) return differs(kv.key);
    rows.delete(key);
    work.onProgress("Comparing keys:", count - rows.size, count, "items");
  }
  const [extra] = rows.keys();
  if (extra !== undefined) return differs(bytesOfText(extra));
  return { level: "ok", text: `the cluster had the same keys then, and is now at revision ${head.revision}` };
}

const isOlder = (a: AuthState, b: AuthState): boolean =>
  (a.authRevision - b.authRevision || Number(a.enabled) - Number(b.enabled)) < 0;

const lacksChangeOf = (what: string): Check =>
  failed(
    `the backup lacks the latest change of ${what}. That needs a new snapshot, which the agent may still be taking. ` +
      `Repeat this command after it has logged "saved a snapshot". ${seeLog}`,
  );
const lacksUsers = lacksChangeOf("users, roles or authentication");
const lacksSettings = lacksChangeOf("the settings of `cluster set`");

/** A newer cluster may have settings that this release does not know. */
const hasOtherValue = (stored: readonly Setting[], current: readonly Setting[]): boolean =>
  stored.some(({ name, value }) => current.some((one) => one.name === name && one.value !== value));

/** Tells what keeps a member from serving the rebuilt database, and which settings that member would have. */
type Inspect = (
  path: string,
) => Promise<{ readonly obstacles: readonly Check[]; readonly settings: readonly Setting[] }>;

interface VerifyContext {
  readonly inspect: Inspect | undefined;
  readonly target: BackupTarget;
  readonly client: Client;
  readonly work: AgentWait;
  /** What the backup must contain, or a check that says why this is unknown. */
  readonly goal: ClusterBaseline | Check;
}

async function checkState(
  { target, client, work, goal, inspect }: VerifyContext,
  timeline: Timeline,
  path: string,
): Promise<Check[]> {
  const rebuilt = await rebuild(target, timeline, {}, path, work);
  const { revision, atMs, warnings } = rebuilt;
  const [problem] = checkDatabase(new NodeDisk(), path);
  if (problem !== undefined) return [failed(`the rebuilt database is damaged: ${problem.message}`)];
  const rows = await withDatabase(path, "read", (database) => liveKeys(database, [allKeys], digestOf));
  const { obstacles = [], settings = [] } = (await inspect?.(path)) ?? {};
  const checks: Check[] = [
    { level: "ok", text: `rebuilt revision ${revision} of ${timeText(atMs)}; keys: ${rows.size}` },
    ...warnings.map(warned),
    ...obstacles,
  ];
  let lacksChange = false;
  try {
    checks.push(...(await fitUsers(target, timeline, rebuilt, path, work)).map(warned));
  } catch (error) {
    if (!(error instanceof UsersChangedError)) throw error;
    // A running agent has had no time for a change after the start of this command.
    lacksChange = "level" in goal || error.safeRevision < goal.revision;
    checks.push((lacksChange ? failed : warned)(`${error.message}. ${error.advice}`));
  }
  if (atMs > Date.now() + skewMsMax) {
    const text = "that time is in the future, so the clock of the agent or of this machine was wrong";
    // Without the cluster, nothing else tells the age of the backup.
    checks.push({ level: "level" in goal ? "error" : "warning", text });
  }
  if ("level" in goal) return [...checks, goal];
  const age = checkAge(timeline, goal);
  if (age.level !== "ok") return [...checks, age];
  const comparison = await compare(client, revision, rows, work).catch((error: unknown) => notCompared(client, error));
  if (comparison.level === "error") return [...checks, comparison];
  if (lacksChange) return [...checks, comparison, lacksUsers];
  if (hasOtherValue(settings, goal.settings)) return [...checks, comparison, lacksSettings];
  if (typeof goal.auth === "string")
    return [...checks, comparison, age, { level: "warning", text: `users and roles were not compared: ${goal.auth}` }];
  return [...checks, comparison, isOlder(await withDatabase(path, "read", authStateOf), goal.auth) ? lacksUsers : age];
}

const checkNewest = (verifying: VerifyContext, timelines: readonly Timeline[]): Promise<Check[]> =>
  withScratchFile((path) => checkState(verifying, chooseTimeline(timelines, {}), path)).catch((error: unknown) => {
    if (!(error instanceof UnrestorableError)) throw error;
    return [failed(`${error.message}. ${error.advice}`)];
  });

/** No agent can mend an earlier timeline, so these are only warnings. */
async function checkEarlierUsers(target: BackupTarget, timeline: Timeline, work: LongTask): Promise<Check[]> {
  const spans = await spansWithUsers(target, timeline, work).catch((error: unknown) => {
    // `checkSegments` reports the segments that cannot be read.
    if (!(error instanceof SegmentError)) throw error;
    return [];
  });
  const cause = "cannot be restored, because they follow a change of users that no snapshot has";
  return spans
    .filter(({ state }) => state === "usersChanged")
    .map(({ first, last }) => warned(`revisions ${first} to ${last} of timeline ${timeline.name} ${cause}`));
}

/** This leaves time for a large snapshot and the pause after it. */
const snapshotDelayMsMax = 3_600_000;

/** A snapshot that hangs leaves no note, but the events go on. */
export function checkSnapshots(timeline: Timeline, intervalMs: number = Infinity): Check[] {
  const base = snapshotsOf(timeline.segments).at(-1);
  const end = timeline.segments.at(-1);
  if (base === undefined || end === undefined) return [];
  const isLate = Math.min(end.lastMs, Date.now()) - base.lastMs > intervalMs + snapshotDelayMsMax;
  if (!isLate && !hasNote(timeline, "overdue", base.lastMs)) return [];
  return [failed(`the agent has failed to save a snapshot after that of ${timeText(base.lastMs)}. ${seeLog}`)];
}

/** Rebuilds the newest state, compares it with the cluster if that answers, and reads every segment. */
export async function verifyTarget(
  target: BackupTarget,
  client: Client,
  work: AgentWait,
  inspect?: Inspect,
): Promise<Check[]> {
  const goal = await readGoal(client, work).catch((error: unknown) => notCompared(client, error));
  const verifying = { target, client, work, goal, inspect };
  let timelines = await waitForAgent(target, (newest) => "level" in goal || !isBehindCluster(newest, goal), work);
  // This comes first, because the cluster may soon compact the revision.
  let checks = await checkNewest(verifying, timelines);
  if (checks.includes(lacksUsers) || checks.includes(lacksSettings)) {
    const setupOf = ({ segments }: Timeline): string | undefined => snapshotsOf(segments).at(-1)?.setup;
    const old = setupOf(chooseTimeline(timelines, {}));
    const status = await client.status({ signal: work.signal }).catch(() => undefined);
    const wait = withTimeForSnapshot(work, status?.dbSize ?? 0);
    timelines = await waitForAgent(target, (newest) => setupOf(newest) !== old, wait);
    checks = await checkNewest(verifying, timelines);
  }
  checks.push(...checkSnapshots(chooseTimeline(timelines, {}), (await storedSettings(target)).snapshotIntervalMs));
  for (const retained of retainedTimelines(timelines))
    checks.push(failed(`${retainedText(retained)}. ${retainedAdvice(target, retained)}`));
  const shortening = await storedShortening(target, timelines);
  if (shortening !== undefined) checks.push(warned(`${shortening.text}. ${shortening.advice}`));
  for (const timeline of timelines.slice(0, -1)) checks.push(...(await checkEarlierUsers(target, timeline, work)));
  for (const timeline of timelines) checks.push(...(await checkSegments(target, timeline, work)));
  return checks;
}
