import { KvError } from "@quorate/api";
import type { Call, Signal } from "@quorate/base";
import type { Requester } from "@quorate/state";
import type { HttpCall } from "../http/http-call.ts";
import { isCredentialHeader } from "../http/credential-headers.ts";
import type { Passwords } from "./passwords.ts";
import { refuse, storedName, type Users } from "./users.ts";

/** Returns the user, and the hash that the password has matched. Rejects with `KvError`. */
export async function checkPassword(
  users: Users,
  passwords: Passwords,
  name: string,
  password: string,
  signal: Signal,
  peer?: Call["peer"],
): Promise<{ readonly who: Requester; readonly hash: string }> {
  if (!users.auth.isEnabled) throw new KvError("authNotEnabled");
  const user = users.auth.users.get(storedName(name));
  if (user?.hasNoPassword === true) throw new KvError("noPasswordUser");
  if (user === undefined || !(await passwords.matches(password, user.hash, signal, peer)))
    throw new KvError("authFailed");
  return { who: { username: user.name, authRevision: users.auth.revision }, hash: user.hash };
}

/**
 * Rejects with `KvError` unless authentication is off, or the user is an administrator.
 *
 * The header `Authorization` may have a token, or a name and a password as the tools for API version 2 send them.
 */
export async function admitHttpAdmin(
  users: Users,
  passwords: Passwords,
  call: Pick<HttpCall, "header" | "peer" | "signal">,
): Promise<void> {
  const { peer, signal } = call;
  const basic = /^Basic (\S+)$/i.exec(call.header("authorization") ?? "")?.[1];
  if (basic === undefined || !users.auth.isEnabled) {
    const get = (name: string): string | undefined => (isCredentialHeader(name) ? call.header(name) : undefined);
    await users.admit({ peer, metadata: { get } }, "admin");
    return;
  }
  const [name = "", ...password] = Buffer.from(basic, "base64").toString().split(":");
  refuse(users.auth.checkAdmin((await checkPassword(users, passwords, name, password.join(":"), signal, peer)).who));
}
