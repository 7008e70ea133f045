/** Limits the users and roles of one state to the access that a later state gives. */
import { isDeepStrictEqual } from "node:util";
import { PermissionType } from "@quorate/api";
import { compareBytes, equalBytes } from "@quorate/base";
import { type PermissionRecord, PermittedKeys, type RoleRecord, type UserRecord } from "@quorate/state";
import type { AuthState } from "../format/setup.ts";

export interface StoredAccess extends AuthState {
  readonly users: readonly UserRecord[];
  readonly roles: readonly RoleRecord[];
}

/** What a user had in the earlier state, and lacks now. */
export type AccessLoss = { readonly user: UserRecord } & (
  | { readonly kind: "deleted" }
  /** `none`: the later user has no password. */
  | { readonly kind: "password"; readonly now: "later" | "none" }
  | { readonly kind: "role"; readonly role: string }
  | { readonly kind: "permissions"; readonly role: string; readonly permissions: readonly PermissionRecord[] }
);

const zero = Uint8Array.of(0);
const isOpen = ({ rangeEnd }: PermissionRecord): boolean => equalBytes(rangeEnd, zero);
const includes = (range: PermissionRecord, key: Uint8Array): boolean =>
  range.rangeEnd.length === 0
    ? equalBytes(range.key, key)
    : compareBytes(range.key, key) <= 0 && (isOpen(range) || compareBytes(key, range.rangeEnd) < 0);
const grants = ({ type }: PermissionRecord, wanted: number): boolean =>
  type === wanted || type === PermissionType.READWRITE;

/** Returns what both permit, if anything. */
export function sharedPermission(a: PermissionRecord, b: PermissionRecord): PermissionRecord | undefined {
  const type = a.type === PermissionType.READWRITE ? b.type : a.type;
  const key = compareBytes(a.key, b.key) > 0 ? a.key : b.key;
  if (!grants(b, type) || !includes(a, key) || !includes(b, key)) return undefined;
  // The empty end of a single key is the lowest one.
  const endsFirst = isOpen(b) || (!isOpen(a) && compareBytes(a.rangeEnd, b.rangeEnd) < 0);
  return { type, key, rangeEnd: endsFirst ? a.rangeEnd : b.rangeEnd };
}

const byName = <Named extends { readonly name: string }>(all: readonly Named[]): Map<string, Named> =>
  new Map(all.map((one) => [one.name, one]));

type Rights = (permission: PermissionRecord) => boolean;

/** Returns a function that tells whether some permissions together include another one. */
function rightsOf(permissions: readonly PermissionRecord[]): Rights {
  const keysByType = [PermissionType.READ, PermissionType.WRITE].map((type) => ({
    type,
    keys: new PermittedKeys(
      permissions.filter((one) => grants(one, type)),
      () => true,
    ),
  }));
  // Versions of etcd differ in what a malformed range permits, so only an equal one includes it.
  return (wanted) =>
    keysByType.every(({ type, keys }) => !grants(wanted, type) || keys.contains(wanted.key, wanted.rangeEnd)) ||
    permissions.some((one) => isDeepStrictEqual(one, wanted));
}

/**
 * A user keeps each permission that it still has in `later`, through whichever role. A role that no user keeps stays as it
 * was, so that an operator can grant it again. Tokens from before `later` are refused, because of their older revision.
 */
export function limitAccess(own: StoredAccess, later: StoredAccess): { access: StoredAccess; losses: AccessLoss[] } {
  // While authentication is off, everybody has all rights.
  if (!own.enabled || !later.enabled) return { access: later.enabled ? later : own, losses: [] };
  const [ownRoles, laterRoles, laterUsers] = [byName(own.roles), byName(later.roles), byName(later.users)];
  const laterPermissions = (role: string): readonly PermissionRecord[] => laterRoles.get(role)?.permissions ?? [];
  const losses: AccessLoss[] = [];
  const holders = new Map<string, { user: UserRecord; has: Rights }[]>(own.roles.map(({ name }) => [name, []]));
  const users = own.users.flatMap((user) => {
    const now = laterUsers.get(user.name);
    if (now === undefined) {
      losses.push({ kind: "deleted", user });
      return [];
    }
    const hash = user.hasNoPassword ? user.hash : now.hash;
    if (hash !== user.hash) losses.push({ kind: "password", user, now: hash === "" ? "none" : "later" });
    const has = now.roles.includes("root") ? () => true : rightsOf(now.roles.flatMap(laterPermissions));
    const roles = user.roles.filter(
      (role) => now.roles.includes(role) || (role !== "root" && ownRoles.get(role)?.permissions.every(has) === true),
    );
    for (const role of user.roles) {
      if (roles.includes(role)) holders.get(role)?.push({ user, has });
      else losses.push({ kind: "role", user, role });
    }
    return { ...user, hash, roles };
  });
  const roles = own.roles.map((role) => {
    const all = holders.get(role.name) ?? [];
    const lost = role.permissions.filter((one) => !all.every(({ has }) => has(one)));
    if (lost.length === 0) return role;
    for (const { user } of all) losses.push({ kind: "permissions", user, role: role.name, permissions: lost });
    const permissions = role.permissions.flatMap((one) =>
      lost.includes(one) ? laterPermissions(role.name).flatMap((other) => sharedPermission(one, other) ?? []) : one,
    );
    return { ...role, permissions: permissions.sort((a, b) => compareBytes(a.key, b.key)) };
  });
  return { access: { ...later, users, roles }, losses };
}

/** Names the users and roles of `later` that lack some of their rights in `own`. */
export function lackingRights(own: StoredAccess, later: StoredAccess): { kind: "user" | "role"; name: string }[] {
  if (!later.enabled) return [];
  const [users, roles] = [byName(own.users), byName(own.roles)];
  const lacksRole = ({ name, roles: wanted }: UserRecord): boolean =>
    !users.has(name) || wanted.some((role) => users.get(name)?.roles.includes(role) !== true);
  const lacksPermission = ({ name, permissions }: RoleRecord): boolean =>
    !roles.has(name) || !permissions.every(rightsOf(roles.get(name)?.permissions ?? []));
  return [
    ...later.users.filter(lacksRole).map(({ name }) => ({ kind: "user" as const, name })),
    ...later.roles.filter(lacksPermission).map(({ name }) => ({ kind: "role" as const, name })),
  ];
}
