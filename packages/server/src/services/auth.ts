import type { PathOf, MethodRequest } from "@quorate/calls";
import { randomInt, randomUUID } from "node:crypto";
import {
  AuthMethods,
  encodeAuthRoleGrantPermissionRequest,
  encodeAuthRoleRevokePermissionRequest,
  encodeAuthUserAddRequest,
  encodeAuthUserChangePasswordRequest,
  encodeInternalAuthenticateRequest,
  encodeResponseHeader,
  KvError,
  type Permission,
  PermissionType,
} from "@quorate/api";
import { type Call, emptyBytes, LogLimit } from "@quorate/base";
import { patientCaller, type Proposer } from "@quorate/member";
import {
  anonymous,
  type AuthStore,
  checkAuthRequest,
  type Denial,
  nameBytesMax,
  namesResponse,
  parseVersion,
  RequestKind,
  type Requester,
  rootName,
} from "@quorate/state";
import {
  allowMoreThan,
  type PasswordFields,
  passwordRefusal,
  permissionRefusal,
  typesFor,
} from "../auth/change-rules.ts";
import { checkPassword } from "../auth/login.ts";
import { isEmptyPassword, type Passwords } from "../auth/passwords.ts";
import { refuse, storedName } from "../auth/users.ts";
import { proposerOf } from "../calls/author.ts";
import type { CallContext, ServiceRoutes } from "../calls/context.ts";

const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const everything: Permission = { permType: PermissionType.READWRITE, key: emptyBytes, rangeEnd: Uint8Array.of(0) };

/** The changes whose requests go into the log as they are. */
const plainChanges = [
  [AuthMethods.authEnable, RequestKind.authEnable],
  [AuthMethods.authDisable, RequestKind.authDisable],
  [AuthMethods.userDelete, RequestKind.authUserDelete],
  [AuthMethods.userGrantRole, RequestKind.authUserGrantRole],
  [AuthMethods.userRevokeRole, RequestKind.authUserRevokeRole],
  [AuthMethods.roleAdd, RequestKind.authRoleAdd],
  [AuthMethods.roleDelete, RequestKind.authRoleDelete],
] as const;

const minorOf = ({ member }: CallContext): number =>
  parseVersion(member.stateMachine.membership.clusterVersion)?.minor ?? 0;

function throwIf(refusal: KvError | undefined): void {
  if (refusal !== undefined) throw refusal;
}

/**
 * Replaces all permissions of a role for one range with the granted one.
 *
 * A grant replaces a permission only if that is the first one with its key. Otherwise it adds a second one. So a role
 * with the key `shop/` and the prefix `shop/` would still write after a grant of `read` for that prefix.
 */
async function replacePermission(
  { member, users }: CallContext,
  name: string,
  perm: Permission,
  proposer: Proposer,
): Promise<void> {
  const { key, rangeEnd, permType } = perm;
  const ignoreMissing = (error: unknown): void => {
    if (!(error instanceof KvError && error.code === "permissionNotGranted")) throw error;
  };
  // The role must get its permission back even if the client gives up.
  const who = { ...proposer, caller: patientCaller };
  const revocation = encodeAuthRoleRevokePermissionRequest({ role: name, key, rangeEnd });
  const grant = encodeAuthRoleGrantPermissionRequest({ name, perm });
  // Both are proposed in one turn, so that no request of the role's users comes between them.
  while (allowMoreThan(typesFor(users.auth, storedName(name), perm), permType)) {
    await Promise.all([
      member.whenProposed(RequestKind.authRoleRevokePermission, revocation, who).catch(ignoreMissing),
      member.whenProposed(RequestKind.authRoleGrantPermission, grant, who),
    ]);
  }
}

function registerChanges(routes: ServiceRoutes, context: CallContext, passwords: Passwords): void {
  const { member, headers, users } = context;
  const change = async (
    kind: number,
    body: Uint8Array,
    { call, who }: { call: Call; who: Requester },
    name = "",
  ): Promise<object> => {
    if (storedName(name).length > nameBytesMax) {
      throw new KvError("requestTooLarge", { explanation: `A name can have at most ${nameBytesMax} bytes.` });
    }
    checkAuthRequest(body, kind);
    if (kind === RequestKind.authEnable) users.checkKey();
    return { header: headers.at((await member.whenProposed(kind, body, proposerOf(call, who))).revision) };
  };
  for (const [path, kind] of plainChanges) {
    routes.async(path, (request, { call, who }) =>
      change(kind, call.message, { call, who }, "name" in request ? request.name : ""),
    );
  }
  routes.async(AuthMethods.roleGrantPermission, async ({ name, perm }, { call, who }) => {
    throwIf(perm && permissionRefusal(name, perm.permType));
    const response = await change(RequestKind.authRoleGrantPermission, call.message, { call, who }, name);
    if (perm !== undefined) await replacePermission(context, name, perm, proposerOf(call, who));
    return response;
  });
  routes.async(AuthMethods.roleRevokePermission, async ({ role }, { call, who }) => {
    throwIf(permissionRefusal(role, undefined));
    return await change(RequestKind.authRoleRevokePermission, call.message, { call, who });
  });
  const secretOf = async (
    request: PasswordFields,
    hasNoPassword: boolean,
    signal: AbortSignal,
  ): Promise<PasswordFields> => {
    throwIf(passwordRefusal(request, hasNoPassword, minorOf(context)));
    if (hasNoPassword || request.hashedPassword !== "") return request;
    // Members of etcd would let anybody log in with an empty password. So the user gets one that nobody knows.
    const password = isEmptyPassword(request.password) ? randomUUID() : request.password;
    return {
      hashedPassword: Buffer.from(await passwords.hash(password, signal)).toString("base64"),
      // etcd 3.4 ignores the hash.
      password: minorOf(context) < 5 ? password : "",
    };
  };
  routes.async(AuthMethods.userAdd, async (request, { call, who, signal }) => {
    const secret = await secretOf(request, request.options?.noPassword === true, signal);
    const body = encodeAuthUserAddRequest({ ...request, ...secret });
    return await change(RequestKind.authUserAdd, body, { call, who }, request.name);
  });
  routes.async(AuthMethods.userChangePassword, async (request, { call, signal }) => {
    await context.redirects.whenLinearizable(call);
    const who = users.identify(call);
    const hasNoPassword = users.auth.users.get(storedName(request.name))?.hasNoPassword === true;
    const body = encodeAuthUserChangePasswordRequest({
      ...request,
      ...(await secretOf(request, hasNoPassword, signal)),
    });
    return await change(RequestKind.authUserChangePassword, body, { call, who });
  });
}

/** The reads are linearizable. They need no log entry, although etcd writes one. */
function registerReads(routes: ServiceRoutes, context: CallContext): void {
  const { headers, users } = context;
  const serve = <Path extends PathOf<"unary">>(
    path: Path,
    read: (auth: AuthStore, who: Requester, request: MethodRequest<Path>) => object,
  ): void =>
    routes.async(path, async (request, { call }) => {
      await context.redirects.whenLinearizable(call);
      return read(users.auth, users.identify(call), request);
    });
  // The generated codecs would change names that are not UTF-8.
  const listOf = (names: readonly string[]): Uint8Array[] => [
    namesResponse.encode({ header: encodeResponseHeader(headers.now()), names }),
  ];
  const adminOr = (isOwn: boolean, auth: AuthStore, who: Requester): Denial =>
    isOwn ? undefined : auth.checkAdmin(who);
  serve(AuthMethods.authStatus, (auth, who) => {
    refuse(adminOr(minorOf(context) >= 7, auth, who));
    return { header: headers.now(), enabled: auth.isEnabled, authRevision: auth.revision };
  });
  serve(AuthMethods.userList, (auth, who) => {
    refuse(auth.checkAdmin(who));
    return listOf(auth.users.names());
  });
  serve(AuthMethods.roleList, (auth, who) => {
    refuse(auth.checkAdmin(who));
    return listOf(auth.roles.names());
  });
  serve(AuthMethods.userGet, (auth, who, request) => {
    const name = storedName(request.name);
    refuse(adminOr(name === who.username, auth, who));
    const user = auth.users.get(name);
    if (user === undefined) throw new KvError("userNotFound");
    return listOf(user.roles);
  });
  serve(AuthMethods.roleGet, (auth, who, request) => {
    const name = storedName(request.role);
    refuse(adminOr(auth.users.get(who.username)?.roles.includes(name) === true, auth, who));
    const role = auth.roles.get(name);
    if (role === undefined) throw new KvError("roleNotFound");
    const perm = role.permissions.map(({ type, key, rangeEnd }) => ({ permType: type, key, rangeEnd }));
    return { header: headers.now(), perm: name === rootName ? [everything] : perm };
  });
}

/** `etcdserverpb.Auth`. */
export function registerAuth(routes: ServiceRoutes, context: CallContext, passwords: Passwords): void {
  const { member, headers, users } = context;
  const log = new LogLimit(context.logger, context.clock);
  const simpleToken = async (name: string, caller: Call): Promise<string> => {
    const prefix = Array.from({ length: 16 }, () => letters[randomInt(letters.length)]).join("");
    const body = encodeInternalAuthenticateRequest({ name, simpleToken: prefix });
    const outcome = await member.whenProposed(RequestKind.authenticate, body, { ...anonymous, caller });
    const index = outcome.kind === "login" ? outcome.index : 0;
    // The form that the members of etcd in this cluster know.
    return `${prefix}.${minorOf(context) < 5 ? index : index - 1}`;
  };
  routes.async(AuthMethods.authenticate, async ({ name, password }, { call, signal }) => {
    await context.redirects.whenLinearizable(call);
    for (;;) {
      const { who, hash } = await checkPassword(users, passwords, name, password, signal, call.peer).catch(
        (error: unknown) => {
          // The log has no name, because people also type their password there.
          const isWrong = error instanceof KvError && error.code === "authFailed";
          if (isWrong) log.log("warn", "invalid authentication was requested", { "remote-addr": call.peer.address });
          throw error;
        },
      );
      users.checkKey();
      const token = await (users.jwt?.sign(who, hash) ?? simpleToken(name, call));
      // The password may have changed meanwhile.
      if (users.auth.users.get(who.username)?.hash === hash) return { header: headers.now(), token };
    }
  });
  registerChanges(routes, context, passwords);
  registerReads(routes, context);
}
