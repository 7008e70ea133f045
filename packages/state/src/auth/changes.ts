/** Applies the entries that change users and roles. The order of the checks is that of etcd. */
import { ProtoError } from "@quorate/api";
import { compareBytes, equalBytes, type LogIndex } from "@quorate/base";
import { type RaftRequest, RequestKind } from "../request.ts";
import { type Auth, type AuthOptions, type Denial, rootName } from "./auth.ts";
import { Fields, fromBase64 } from "./fields.ts";
import { isValidRange } from "./permitted-keys.ts";
import { decodePermission } from "./records.ts";

/** A name is a key in the database. With a longer one, members of etcd end. */
export const nameBytesMax = 32_768;

/** A permission can have two long keys. */
const requestBytesMax = 256 * 1024;

/** `unchanged` is a success that leaves the revision as it is. */
type Change = (auth: Auth, request: Fields, options: AuthOptions) => Denial | "unchanged";

/** @param hashField the field with the bcrypt text in base64. Without one, the password in field 2 is hashed. */
function hashOf(request: Fields, hashField: number, options: AuthOptions): string | undefined {
  const [password, hashed] = [request.bytes(2), request.text(hashField)];
  return password.length > 0 && hashed === "" ? options.hashPassword(password) : fromBase64(hashed);
}

const changes: Readonly<Partial<Record<number, Change>>> = {
  [RequestKind.authEnable]: (auth) => {
    if (auth.isEnabled) return "unchanged";
    const root = auth.users.get(rootName);
    if (root === undefined) return "rootUserNotExist";
    if (!root.roles.includes(rootName)) return "rootRoleNotExist";
    auth.setEnabled(true);
    return "unchanged";
  },
  [RequestKind.authDisable]: (auth) => {
    if (!auth.isEnabled) return "unchanged";
    auth.setEnabled(false);
    auth.tokens.end();
    return undefined;
  },
  [RequestKind.authUserAdd]: ({ users }, request, options) => {
    const name = request.text(1);
    if (name === "") return "userEmpty";
    if (name.length > nameBytesMax) return "requestTooLarge";
    if (users.get(name) !== undefined) return "userAlreadyExist";
    const hasNoPassword = new Fields(request.bytes(3)).number(1) !== 0;
    const hash = hasNoPassword ? "" : hashOf(request, 4, options);
    if (hash === undefined) return "noPasswordUser";
    users.put({ name, hash, roles: [], hasNoPassword });
    return undefined;
  },
  [RequestKind.authUserDelete]: (auth, request) => {
    const name = request.text(1);
    if (auth.isEnabled && name === rootName) return "invalidAuthMgmt";
    if (auth.users.get(name) === undefined) return "userNotFound";
    auth.users.delete(name);
    auth.tokens.end(name);
    return undefined;
  },
  [RequestKind.authUserChangePassword]: ({ users, tokens }, request, options) => {
    const user = users.get(request.text(1));
    if (user === undefined) return "userNotFound";
    const hash = user.hasNoPassword ? "" : hashOf(request, 3, options);
    if (hash === undefined) return "noPasswordUser";
    users.put({ ...user, hash });
    tokens.end(user.name);
    return undefined;
  },
  [RequestKind.authUserGrantRole]: ({ users, roles }, request) => {
    const [user, role] = [users.get(request.text(1)), request.text(2)];
    if (user === undefined) return "userNotFound";
    if (role !== rootName && roles.get(role) === undefined) return "roleNotFound";
    if (user.roles.includes(role)) return "unchanged";
    users.put({ ...user, roles: [...user.roles, role].sort() });
    return undefined;
  },
  [RequestKind.authUserRevokeRole]: (auth, request) => {
    const [name, role] = [request.text(1), request.text(2)];
    if (auth.isEnabled && name === rootName && role === rootName) return "invalidAuthMgmt";
    const user = auth.users.get(name);
    if (user === undefined) return "userNotFound";
    if (!user.roles.includes(role)) return "roleNotGranted";
    auth.users.put({ ...user, roles: user.roles.filter((other) => other !== role) });
    return undefined;
  },
  [RequestKind.authRoleAdd]: ({ roles }, request) => {
    const name = request.text(1);
    if (name === "") return "roleEmpty";
    if (name.length > nameBytesMax) return "requestTooLarge";
    if (roles.get(name) !== undefined) return "roleAlreadyExist";
    roles.put({ name, permissions: [] });
    return undefined;
  },
  [RequestKind.authRoleDelete]: (auth, request) => {
    const name = request.text(1);
    if (auth.isEnabled && name === rootName) return "invalidAuthMgmt";
    if (auth.roles.get(name) === undefined) return "roleNotFound";
    auth.roles.delete(name);
    for (const user of auth.users.all()) {
      if (user.roles.includes(name)) auth.users.put({ ...user, roles: user.roles.filter((other) => other !== name) });
    }
    return undefined;
  },
  [RequestKind.authRoleGrantPermission]: ({ roles }, request) => {
    if (request.all(2).length === 0) return "permissionNotGiven";
    const granted = decodePermission(request.bytes(2));
    if (!isValidRange(granted)) return "invalidAuthMgmt";
    const role = roles.get(request.text(1));
    if (role === undefined) return "roleNotFound";
    // Like etcd, this compares only the first permission with the key. Otherwise members of both would permit other things.
    const first = role.permissions.find(({ key }) => equalBytes(key, granted.key));
    const permissions =
      first !== undefined && equalBytes(first.rangeEnd, granted.rangeEnd)
        ? role.permissions.map((other) => (other === first ? granted : other))
        : [...role.permissions, granted].sort((a, b) => compareBytes(a.key, b.key));
    roles.put({ ...role, permissions });
    return undefined;
  },
  [RequestKind.authRoleRevokePermission]: ({ roles }, request) => {
    const role = roles.get(request.text(1));
    if (role === undefined) return "roleNotFound";
    const [key, rangeEnd] = [request.bytes(2), request.bytes(3)];
    const permissions = role.permissions.filter(
      (one) => !equalBytes(one.key, key) || !equalBytes(one.rangeEnd, rangeEnd),
    );
    if (permissions.length === role.permissions.length) return "permissionNotGranted";
    roles.put({ ...role, permissions });
    return undefined;
  },
};

export const isAuthChange = (kind: number): boolean => changes[kind] !== undefined;

/** Applies an entry for which `isAuthChange` is true. */
export function applyAuthChange(auth: Auth, request: RaftRequest, options: AuthOptions): Denial {
  const result = auth.checkAdmin(request) ?? changes[request.kind]?.(auth, new Fields(request.body), options);
  if (result === undefined) auth.onChange();
  return result === "unchanged" ? undefined : result;
}

/** Applies an `InternalAuthenticateRequest`. The member that has proposed it has checked the password. */
export function applyLogin(auth: Auth, body: Uint8Array, index: LogIndex): Denial {
  if (!auth.isEnabled) return "authNotEnabled";
  const request = new Fields(body);
  const user = auth.users.get(request.text(1));
  if (user === undefined || user.hasNoPassword) return "authFailed";
  auth.tokens.add(request.text(3), index, user.name);
  return undefined;
}

/** Checks a request about users or roles that is not committed yet. @throws ProtoError if a member could not apply it. */
export function checkAuthRequest(body: Uint8Array, kind: number): void {
  if (body.length > requestBytesMax) throw new ProtoError("request is too long");
  const request = new Fields(body);
  // These two have a message inside.
  if (kind === RequestKind.authUserAdd) void new Fields(request.bytes(3));
  if (kind === RequestKind.authRoleGrantPermission) decodePermission(request.bytes(2));
}
