/**
 * Gives a rebuilt database users that fit its keys.
 *
 * Only snapshots contain users. Suppose that a snapshot has alice at revision 10, an operator deletes her, and revision
 * 11 writes a secret. The snapshot plus that event would let alice read the secret. The users of the next snapshot are no
 * remedy: bob may have been added after the secret was deleted again. So a login gets only the rights that it has in both
 * snapshots, and the price is that a grant from between them is missing. If the agent has seen the change, and has saved no
 * snapshot since, the restore is refused.
 */
import { isDeepStrictEqual } from "node:util";
import { authpb, type Permission, PermissionType, shellWord } from "@quorate/api";
import type { Backend } from "@quorate/backend";
import { bytesOfText, compareBytes, copyBytes, emptyBytes, equalBytes, textOfBytes, utf8Encode } from "@quorate/base";
import { keyText } from "@quorate/keys";
import { SegmentError, UsersChangedError } from "../errors.ts";
import { authStateOf, withDatabase } from "../format/database.ts";
import { fitsSnapshot } from "../format/events.ts";
import { snapshotsOf, type Timeline } from "../format/names.ts";
import type { BackupTarget } from "../target.ts";
import type { LongTask } from "../work.ts";
import { changesSetup, type Rebuilt, withSnapshot } from "./rebuild.ts";
import { answersAfter, judgeRuns } from "./user-changes.ts";

const namesShownMax = 10;
const zero = Uint8Array.of(0);

/** By `textOfBytes` of the key. */
type Rows = ReadonlyMap<string, Uint8Array>;

function rowsOf({ batch }: Backend, bucket: string): Rows {
  const rows = new Map<string, Uint8Array>();
  batch.range(utf8Encode(bucket), emptyBytes, undefined, (key, row) => void rows.set(textOfBytes(key), copyBytes(row)));
  return rows;
}

const isOpen = ({ rangeEnd }: Permission): boolean => equalBytes(rangeEnd, zero);
const includes = (range: Permission, key: Uint8Array): boolean =>
  range.rangeEnd.length === 0
    ? equalBytes(range.key, key)
    : compareBytes(range.key, key) <= 0 && (isOpen(range) || compareBytes(key, range.rangeEnd) < 0);

/** Returns what both permit, if anything. */
export function sharedPermission(a: Permission, b: Permission): Permission | undefined {
  const permType = a.permType === PermissionType.READWRITE ? b.permType : a.permType;
  const key = compareBytes(a.key, b.key) > 0 ? a.key : b.key;
  if ((b.permType !== permType && b.permType !== PermissionType.READWRITE) || !includes(a, key) || !includes(b, key))
    return undefined;
  // The empty end of a single key is the lowest one.
  const endsFirst = isOpen(b) || (!isOpen(a) && compareBytes(a.rangeEnd, b.rangeEnd) < 0);
  return { permType, key, rangeEnd: endsFirst ? a.rangeEnd : b.rangeEnd };
}

/** Each returns the later row without the rights that the earlier one lacks. */
const narrowers = {
  authUsers(earlier: Uint8Array, later: Uint8Array): Uint8Array {
    const user = authpb.decodeUser(later);
    const { roles } = authpb.decodeUser(earlier);
    const shared = user.roles.filter((role) => roles.includes(role));
    return shared.length === user.roles.length ? later : authpb.encodeUser({ ...user, roles: shared });
  },
  authRoles(earlier: Uint8Array, later: Uint8Array): Uint8Array {
    const role = authpb.decodeRole(later);
    const before = authpb.decodeRole(earlier).keyPermission;
    const shared = role.keyPermission.flatMap((one) => {
      const parts = before.flatMap((other) => sharedPermission(one, other) ?? []);
      return parts.some((part) => isDeepStrictEqual(part, one)) ? [one] : parts;
    });
    if (isDeepStrictEqual(shared, role.keyPermission)) return later;
    return authpb.encodeRole({ ...role, keyPermission: shared.sort((a, b) => compareBytes(a.key, b.key)) });
  },
};

/** @returns the users and roles that lack rights of `later`. */
function narrowUsers(database: Backend, later: Backend): string[] {
  // While authentication is off, everybody has all rights.
  const wasOpen = !authStateOf(database).enabled;
  if (!wasOpen && !authStateOf(later).enabled) return [];
  const narrowed: string[] = [];
  for (const bucket of ["auth", "authUsers", "authRoles"] as const) {
    const name = database.batch.createBucket(utf8Encode(bucket));
    const earlier = rowsOf(database, bucket);
    for (const key of earlier.keys()) database.batch.delete(name, bytesOfText(key));
    for (const [key, row] of rowsOf(later, bucket)) {
      const old = earlier.get(key);
      const kept = wasOpen || bucket === "auth" ? row : old && narrowers[bucket](old, row);
      if (kept !== undefined) database.batch.put(name, bytesOfText(key), kept);
      if (kept !== row) narrowed.push(`${bucket === "authUsers" ? "user" : "role"} ${keyText(bytesOfText(key))}`);
    }
  }
  return narrowed;
}

/** @returns warnings. @throws UsersChangedError */
export async function fitUsers(
  target: BackupTarget,
  timeline: Timeline,
  { revision, usersRevision, base }: Rebuilt,
  path: string,
  work: LongTask,
): Promise<string[]> {
  if (usersRevision === revision) return [];
  for (const snapshot of snapshotsOf(timeline.segments).filter(({ last }) => last >= revision)) {
    const narrowed = await withSnapshot(target, snapshot, work, (later) =>
      withDatabase(path, "write", (own) => narrowUsers(own, later)),
    ).catch((error: unknown) => {
      if (!(error instanceof SegmentError)) throw error;
    });
    if (narrowed === undefined) continue;
    const text = `users may have changed after revision ${usersRevision}, so the passwords and revocations are those of revision ${snapshot.last}`;
    const more = narrowed.splice(namesShownMax).length;
    const names = [...narrowed, ...(more > 0 ? [`${more} more`] : [])].join(", ");
    return [narrowed.length === 0 ? text : `${text}, and the newer rights of these are left out: ${names}`];
  }
  const auth = await withDatabase(path, "read", authStateOf);
  const runs = judgeRuns(await answersAfter(target, timeline, base, work), (users) => fitsSnapshot(users, base, auth));
  const verdict = runs.find(({ last }) => last >= revision)?.verdict;
  if (verdict === "same") return [];
  const safe = runs.findLast((run) => run.verdict === "same" && run.last < revision)?.last ?? base.last;
  if (verdict !== "changed" && !changesSetup(timeline, base, revision))
    return [`the agent could not check the users after revision ${safe}. If you have changed one since, repeat that`];
  throw new UsersChangedError(
    safe,
    `users or roles have changed after revision ${safe}, and timeline ${timeline.name} has no snapshot with that change, so an ended login could read newer keys`,
    `The last safe revision is ${safe}. Restore with --to-revision ${safe}, and repeat the changes of users. ` +
      `Then get the newer keys with \`quoratectl undo --all-keys --from ${shellWord(target.store.name)} --history ${timeline.number} --to-revision ${revision}\`.`,
  );
}
