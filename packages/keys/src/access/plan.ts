/**
 * Plans the calls that give a cluster the users and roles of a file.
 *
 * etcd has no transactions for them, so clients see each state in between, and an interruption can make one last.
 * Suppose that the file takes the role `ops` from alice, and lets `ops` read `secrets/`. If the role changed first, alice
 * could read keys that neither state permits. So a role changes after its holders have left, and before new ones join.
 * Apart from that, grants come before revocations, so that a client keeps its access while a prefix is replaced.
 */
import { type Permission, PermissionType } from "@quorate/api";
import { equalBytes } from "@quorate/base";
import { KeysError } from "../errors.ts";
import { jsonText } from "../quoting.ts";
import { byRange } from "./permissions.ts";
import { type AccessRules, root } from "./rules.ts";

export type AccessChange =
  | { readonly kind: "add-role" | "delete-role"; readonly role: string }
  | { readonly kind: "add-user" | "delete-user"; readonly user: string }
  | { readonly kind: "grant-role" | "revoke-role"; readonly user: string; readonly role: string }
  | { readonly kind: "grant-permission" | "revoke-permission"; readonly role: string; readonly permission: Permission };

export interface AccessPlan {
  /** In the order of their calls. */
  readonly changes: readonly AccessChange[];
  /** The numbers of users and roles that the file lacks, and that only `prunes` would delete. */
  readonly kept: { readonly users: number; readonly roles: number };
}

function permissionChanges(role: string, stored: readonly Permission[], wanted: readonly Permission[]): AccessChange[] {
  const before = byRange(stored);
  const after = byRange(wanted);
  const grant = (permission: Permission): AccessChange => ({ kind: "grant-permission", role, permission });
  const revoke = (permission: Permission): AccessChange => ({ kind: "revoke-permission", role, permission });
  const added = [...after].filter(([id]) => !before.has(id)).map(([, one]) => one);
  const changed = [...after].flatMap(([id, one]) => {
    const old = before.get(id);
    if (old === undefined || old.permType === one.permType) return [];
    // If another permission has the same key, a grant in etcd may add to the old type instead of replacing it.
    const sharesKey = [...stored, ...added].filter(({ key }) => equalBytes(key, one.key)).length > 1;
    return sharesKey && one.permType !== PermissionType.READWRITE ? [revoke(old), grant(one)] : [grant(one)];
  });
  const removed = [...before].filter(([id]) => !after.has(id)).map(([, one]) => one);
  return [...added.map(grant), ...changed, ...removed.map(revoke)];
}

const lacking = (names: Iterable<string>, other: ReadonlyMap<string, unknown>): string[] =>
  [...names].filter((name) => !other.has(name));

/** Returns the roles of the users in `file` that only `has` gives them. */
const onlyIn = (has: AccessRules, other: AccessRules, file: AccessRules): { user: string; role: string }[] =>
  [...file.users.keys()].flatMap((user) =>
    (has.users.get(user) ?? [])
      .filter((role) => !other.users.get(user)?.includes(role))
      .map((role) => ({ user, role })),
  );

/** Each user and role of the file gets exactly its list. @throws KeysError if a user would get a missing role. */
export function planAccess(now: AccessRules, file: AccessRules, prunes: boolean): AccessPlan {
  for (const [user, roles] of file.users) {
    const missing = roles.find((role) => role !== root && !file.roles.has(role) && (prunes || !now.roles.has(role)));
    if (missing !== undefined)
      throw new KeysError(
        `the user ${jsonText(user)} has the role ${jsonText(missing)}, which the file lacks`,
        'Nothing was changed. Add it to "roles", or correct its name.',
      );
  }
  const otherUsers = lacking(now.users.keys(), file.users).filter((user) => user !== root);
  const otherRoles = lacking(now.roles.keys(), file.roles);
  const [deletedUsers, deletedRoles] = prunes ? [otherUsers, otherRoles] : [[], []];
  const leaving = onlyIn(now, file, file);
  const joining = onlyIn(file, now, file);
  const left = new Set([
    ...leaving.map(({ role }) => role),
    ...deletedUsers.flatMap((user) => now.users.get(user) ?? []),
  ]);
  const edits = new Map(
    [...file.roles].map(([role, wanted]) => [role, permissionChanges(role, now.roles.get(role) ?? [], wanted)]),
  );
  const mustWait = (role: string): boolean => left.has(role) && (edits.get(role) ?? []).length > 0;
  const editAndJoin = (waits: boolean): AccessChange[] => [
    ...[...edits].flatMap(([role, changes]) => (mustWait(role) === waits ? changes : [])),
    ...joining.filter(({ role }) => mustWait(role) === waits).map((pair) => ({ kind: "grant-role" as const, ...pair })),
  ];
  return {
    changes: [
      ...lacking(file.roles.keys(), now.roles).map((role) => ({ kind: "add-role" as const, role })),
      ...lacking(file.users.keys(), now.users).map((user) => ({ kind: "add-user" as const, user })),
      ...editAndJoin(false),
      ...leaving.map((pair) => ({ kind: "revoke-role" as const, ...pair })),
      ...deletedUsers.map((user) => ({ kind: "delete-user" as const, user })),
      ...editAndJoin(true),
      ...deletedRoles.map((role) => ({ kind: "delete-role" as const, role })),
    ],
    kept: prunes ? { users: 0, roles: 0 } : { users: otherUsers.length, roles: otherRoles.length },
  };
}

/** @param caller the user who imports, if known. @throws KeysError if the plan could leave the cluster without an administrator. */
export function checkNoLockout({ changes }: AccessPlan, now: AccessRules, caller: string | undefined): void {
  for (const change of changes) {
    if (change.kind === "add-user" && change.user === root)
      throw new KeysError(
        "the cluster has no user root, and an import would give it no password to log in with",
        "Nothing was changed. Run `quoratectl user add root`, and import the file again.",
      );
    if (change.kind !== "delete-user" && !(change.kind === "revoke-role" && change.role === root)) continue;
    if (change.user === root)
      throw new KeysError(
        "the file takes the role root from the user root",
        "Nothing was changed. Give it that role in the file.",
      );
    if (change.user === caller && now.users.get(caller)?.includes(root) === true)
      throw new KeysError(
        `the import would take the role root from ${jsonText(caller)}, who runs it`,
        "Nothing was changed. Give this user that role in the file, or import it as another administrator.",
      );
  }
}
