/** Applies the entries that change users and roles. The order of the checks is that of etcd. */
import { ProtoError } from "@quorate/api";
import { compareBytes, equalBytes, type LogIndex } from "@quorate/base";
import { type RaftRequest, RequestKind } from "../request.ts";
import { type AuthStore, type AuthOptions, type Denial, rootName } from "./auth.ts";
import { decodeGoBase64 } from "./base64.ts";
import {
  loginRequest,
  namedRequest,
  type NewPassword,
  passwordChangeRequest,
  permissionGrantRequest,
  permissionRevokeRequest,
  userAddRequest,
  userRoleRequest,
} from "./messages.ts";
import { isValidRange } from "./permitted-keys.ts";

/** A name is a key in the database. With a longer one, members of etcd end. */
export const nameBytesMax = 32_768;

/** A permission can have two long keys. */
const requestBytesMax = 256 * 1024;

/** `unchanged` is a success that leaves the revision as it is. */
type Change = (auth: AuthStore, body: Uint8Array, options: AuthOptions) => Denial | "unchanged";

/** Returns the bcrypt text. Undefined if it is malformed. */
function hashOf({ password, hashedPassword }: NewPassword, options: AuthOptions): string | undefined {
  return password.length > 0 && hashedPassword === "" ? options.hashPassword(password) : decodeGoBase64(hashedPassword);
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
  [RequestKind.authUserAdd]: ({ users }, body, options) => {
    const request = userAddRequest.decode(body);
    const { name, hasNoPassword } = request;
    if (name === "") return "userEmpty";
    if (name.length > nameBytesMax) return "requestTooLarge";
    if (users.get(name) !== undefined) return "userAlreadyExist";
    const hash = hasNoPassword ? "" : hashOf(request, options);
    if (hash === undefined) return "noPasswordUser";
    users.put({ name, hash, roles: [], hasNoPassword });
    return undefined;
  },
  [RequestKind.authUserDelete]: (auth, body) => {
    const { name } = namedRequest.decode(body);
    if (auth.isEnabled && name === rootName) return "invalidAuthMgmt";
    if (auth.users.get(name) === undefined) return "userNotFound";
    auth.users.delete(name);
    auth.tokens.end(name);
    return undefined;
  },
  [RequestKind.authUserChangePassword]: ({ users, tokens }, body, options) => {
    const request = passwordChangeRequest.decode(body);
    const user = users.get(request.name);
    if (user === undefined) return "userNotFound";
    const hash = user.hasNoPassword ? "" : hashOf(request, options);
    if (hash === undefined) return "noPasswordUser";
    users.put({ ...user, hash });
    tokens.end(user.name);
    return undefined;
  },
  [RequestKind.authUserGrantRole]: ({ users, roles }, body) => {
    const { name, role } = userRoleRequest.decode(body);
    const user = users.get(name);
    if (user === undefined) return "userNotFound";
    if (role !== rootName && roles.get(role) === undefined) return "roleNotFound";
    if (user.roles.includes(role)) return "unchanged";
    users.put({ ...user, roles: [...user.roles, role].sort() });
    return undefined;
  },
  [RequestKind.authUserRevokeRole]: (auth, body) => {
    const { name, role } = userRoleRequest.decode(body);
    if (auth.isEnabled && name === rootName && role === rootName) return "invalidAuthMgmt";
    const user = auth.users.get(name);
    if (user === undefined) return "userNotFound";
    if (!user.roles.includes(role)) return "roleNotGranted";
    auth.users.put({ ...user, roles: user.roles.filter((other) => other !== role) });
    return undefined;
  },
  [RequestKind.authRoleAdd]: ({ roles }, body) => {
    const { name } = namedRequest.decode(body);
    if (name === "") return "roleEmpty";
    if (name.length > nameBytesMax) return "requestTooLarge";
    if (roles.get(name) !== undefined) return "roleAlreadyExist";
    roles.put({ name, permissions: [] });
    return undefined;
  },
  [RequestKind.authRoleDelete]: (auth, body) => {
    const { name } = namedRequest.decode(body);
    if (auth.isEnabled && name === rootName) return "invalidAuthMgmt";
    if (auth.roles.get(name) === undefined) return "roleNotFound";
    auth.roles.delete(name);
    for (const user of auth.users.all()) {
      if (user.roles.includes(name)) auth.users.put({ ...user, roles: user.roles.filter((other) => other !== name) });
    }
    return undefined;
  },
  [RequestKind.authRoleGrantPermission]: ({ roles }, body) => {
    const { name, permission: granted } = permissionGrantRequest.decode(body);
    if (granted === undefined) return "permissionNotGiven";
    if (!isValidRange(granted)) return "invalidAuthMgmt";
    const role = roles.get(name);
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
  [RequestKind.authRoleRevokePermission]: ({ roles }, body) => {
    const { name, key, rangeEnd } = permissionRevokeRequest.decode(body);
    const role = roles.get(name);
    if (role === undefined) return "roleNotFound";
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
export function applyAuthChange(auth: AuthStore, request: RaftRequest, options: AuthOptions): Denial {
  const result = auth.checkAdmin(request) ?? changes[request.kind]?.(auth, request.body, options);
  if (result === undefined) auth.onChange();
  return result === "unchanged" ? undefined : result;
}

/** Applies an `InternalAuthenticateRequest`. The member that has proposed it has checked the password. */
export function applyLogin(auth: AuthStore, body: Uint8Array, index: LogIndex): Denial {
  if (!auth.isEnabled) return "authNotEnabled";
  const { name, simpleToken } = loginRequest.decode(body);
  const user = auth.users.get(name);
  if (user === undefined || user.hasNoPassword) return "authFailed";
  auth.tokens.add(simpleToken, index, user.name);
  return undefined;
}

/** Checks a request about users or roles that is not committed yet. @throws ProtoError if a member could not apply it. */
export function checkAuthRequest(body: Uint8Array, kind: number): void {
  if (body.length > requestBytesMax) throw new ProtoError("request is too long");
  // Only these two have a message inside. Any codec finds the other faults.
  if (kind === RequestKind.authUserAdd) userAddRequest.decode(body);
  else if (kind === RequestKind.authRoleGrantPermission) permissionGrantRequest.decode(body);
  else namedRequest.decode(body);
}
