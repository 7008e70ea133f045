/**
 * Gives a rebuilt database users that fit its keys, and that revive no ended login.
 *
 * Only snapshots contain users. Suppose that a snapshot has alice at revision 10, an operator deletes her, and revision
 * 11 writes a secret. The snapshot plus that event would let alice read the secret. The users of the next snapshot are no
 * remedy: bob may have been added after the secret was deleted again. So a login gets only the rights that it has in both
 * snapshots, and the price is that a grant from between them is missing. If the agent has seen the change, and has saved no
 * snapshot since, the restore is refused.
 *
 * Suppose also that alice was deleted because she has destroyed keys. A restore to the time before that must not let her
 * in again. So the newest snapshot limits each restore in the same way. The price is that a restore does not take back
 * the deletion of a user by mistake. It prints the commands for that.
 */
import { shellWord } from "@quorate/api";
import type { Backend } from "@quorate/backend";
import { copyBytes, utf8Encode } from "@quorate/base";
import { roleRecords, type StateTable, userRecords } from "@quorate/state";
import { LockedSegmentError, SegmentError, UnrestorableError, UsersChangedError } from "../errors.ts";
import { authStateOf, putAuthState, withDatabase } from "../format/database.ts";
import { fitsSnapshot } from "../format/events.ts";
import { type SnapshotSegment, snapshotsOf, type Timeline } from "../format/names.ts";
import { haveSameUsers } from "../format/setup.ts";
import type { BackupTarget } from "../target.ts";
import { timeText } from "../times.ts";
import type { LongTask } from "../work.ts";
import { lossText, storedNameText } from "./access-text.ts";
import { lackingRights, limitAccess, type StoredAccess } from "./access.ts";
import { changesSetup, identityAdvice, type Rebuilt, withSnapshot } from "./rebuild.ts";
import { lastRevisionOf } from "./retained.ts";
import { answersAfter, type JudgedRun, judgeRuns } from "./user-changes.ts";

const namesShownMax = 10;

/** Its rows stay valid after the database is closed. */
function tableOf({ batch }: Backend, name: string): StateTable {
  const bucket = utf8Encode(name);
  return {
    get: (key) => batch.get(bucket, key),
    put: (key, row) => batch.put(batch.createBucket(bucket), key, row),
    delete: (key) => void batch.delete(bucket, key),
    range: (from, to, visit) => void batch.range(bucket, from, to, (key, row) => visit(key, copyBytes(row))),
  };
}

const readAccess = (database: Backend): StoredAccess => ({
  ...authStateOf(database),
  users: userRecords(tableOf(database, "authUsers")).all(),
  roles: roleRecords(tableOf(database, "authRoles")).all(),
});

function writeAccess(database: Backend, access: StoredAccess): void {
  const [users, roles] = [userRecords(tableOf(database, "authUsers")), roleRecords(tableOf(database, "authRoles"))];
  for (const records of [users, roles]) for (const name of records.names()) records.delete(name);
  for (const user of access.users) users.put(user);
  for (const role of access.roles) roles.put(role);
  putAuthState(database, access);
}

interface SnapshotAccess {
  readonly snapshot: SnapshotSegment;
  readonly access: StoredAccess;
}

/** Reads the users of snapshots, and downloads each snapshot at most once. */
class AccessReader {
  readonly #target: BackupTarget;
  readonly #work: LongTask;
  readonly #read: Map<string, StoredAccess | undefined>;

  constructor(target: BackupTarget, work: LongTask, known: SnapshotAccess) {
    this.#target = target;
    this.#work = work;
    this.#read = new Map([[known.snapshot.path, known.access]]);
  }

  /** Returns the first snapshot that is intact. @throws UnrestorableError if a secret key is missing. */
  async first(snapshots: readonly SnapshotSegment[]): Promise<SnapshotAccess | undefined> {
    for (const snapshot of snapshots) {
      if (!this.#read.has(snapshot.path))
        this.#read.set(
          snapshot.path,
          await withSnapshot(this.#target, snapshot, this.#work, readAccess).catch(skipDamaged),
        );
      const access = this.#read.get(snapshot.path);
      if (access !== undefined) return { snapshot, access };
    }
    return undefined;
  }
}

function skipDamaged(error: unknown): undefined {
  if (!(error instanceof SegmentError)) throw error;
  if (!(error instanceof LockedSegmentError)) return undefined;
  throw new UnrestorableError(
    `${error.message}, so the restore could revive logins that have ended`,
    `${identityAdvice} If that key is lost, restore from a copy of the target without these segments.`,
  );
}

function newerRightsText(usersRevision: number, own: StoredAccess, { snapshot, access }: SnapshotAccess): string {
  const text = `users may have changed after revision ${usersRevision}, so the passwords and revocations are those of revision ${snapshot.last}`;
  const lacking = lackingRights(own, access).map(({ kind, name }) => `${kind} ${storedNameText(name)}`);
  const more = lacking.splice(namesShownMax).length;
  const names = [...lacking, ...(more > 0 ? [`${more} more`] : [])].join(", ");
  return lacking.length === 0 ? text : `${text}, and the newer rights of these are left out: ${names}`;
}

/** Judges a revision after the newest intact snapshot. @returns warnings. @throws UsersChangedError */
function checkRevision(
  target: BackupTarget,
  timeline: Timeline,
  revision: number,
  newest: SnapshotSegment,
  runs: readonly JudgedRun[],
): string[] {
  const verdict = runs.find(({ last }) => last >= revision)?.verdict;
  if (verdict === "same") return [];
  const safe = runs.findLast((run) => run.verdict === "same" && run.last < revision)?.last ?? newest.last;
  if (verdict !== "changed" && !changesSetup(timeline, newest, revision))
    return [`the agent could not check the users after revision ${safe}. If you have changed one since, repeat that`];
  throw new UsersChangedError(
    safe,
    `users or roles have changed after revision ${safe}, and timeline ${timeline.name} has no snapshot with that change, so an ended login could read newer keys`,
    `The last safe revision is ${safe}. Restore with --to-revision ${safe}, and repeat the changes of users. ` +
      `Then get the newer keys with \`quoratectl undo --all-keys --from ${shellWord(target.store.name)} --history ${timeline.number} --to-revision ${revision}\`.`,
  );
}

/** @returns warnings. @throws UnrestorableError */
export async function fitUsers(
  target: BackupTarget,
  timeline: Timeline,
  { revision, usersRevision, base }: Rebuilt,
  path: string,
  work: LongTask,
): Promise<string[]> {
  const own = { snapshot: base, access: await withDatabase(path, "read", readAccess) };
  const reader = new AccessReader(target, work, own);
  const snapshots = snapshotsOf(timeline.segments);
  const fromBase = snapshots.filter(({ last, lastMs }) => (last - base.last || lastMs - base.lastMs) >= 0);
  const isInDoubt = usersRevision < revision;
  const next = isInDoubt ? await reader.first(fromBase.filter(({ last }) => last >= revision)) : undefined;
  const newest = (await reader.first(fromBase.toReversed())) ?? own;

  const needsCheck = isInDoubt && next === undefined;
  const needsAnswers = needsCheck || revision < lastRevisionOf(timeline);
  const answers = needsAnswers ? await answersAfter(target, timeline, newest.snapshot, work).catch(skipDamaged) : [];
  const runs = judgeRuns(answers ?? [], (users) => fitsSnapshot(users, newest.snapshot, newest.access));
  const warnings = needsCheck ? checkRevision(target, timeline, revision, newest.snapshot, runs) : [];
  if (
    runs.some(({ verdict }) => verdict === "changed") ||
    !haveSameUsers((fromBase.at(-1) ?? base).setup, newest.snapshot.setup)
  ) {
    const since = timeText(newest.snapshot.lastMs);
    warnings.push(`no intact snapshot has the changes of users after ${since}. Repeat them before clients connect`);
  }

  let { access } = own;
  for (const later of [next, newest]) {
    if (later === undefined || later.snapshot.path === base.path) continue;
    const limited = limitAccess(access, later.access);
    if (later === next) warnings.push(newerRightsText(usersRevision, limited.access, later));
    if (limited.access.enabled && !access.enabled) {
      const text = `authentication was enabled later, so the users and roles are those of ${timeText(later.snapshot.lastMs)}`;
      warnings.push(`${text}. To let everybody in as before, run \`quoratectl auth disable\``);
    }
    warnings.push(...limited.losses.map(lossText));
    ({ access } = limited);
  }
  if (access !== own.access) await withDatabase(path, "write", (database) => writeAccess(database, access));
  return [...new Set(warnings)];
}
