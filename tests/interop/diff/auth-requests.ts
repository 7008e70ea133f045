/** Random requests about users, roles and their keys. They use few names, so that most of them meet. */
import { AuthMethods, KVMethods, LeaseMethods } from "@quorate/api";
import type { Dice } from "./generate.ts";
import { b64, overGrpc } from "./json-calls.ts";
import type { Side } from "./pair.ts";

export const users = ["root", "ann", "bjørn"];
const roles = ["root", "r1", "r2", "rôle"];
const keys = ["a", "b", "b\0", "c", "d", "\xff"].map(b64);

export interface AuthRequest {
  readonly path: string;
  readonly body: object;
  readonly user: string;
}

function range(dice: Dice): object {
  return { key: dice.pick(keys), ...(dice.chance(60) && { range_end: dice.pick([...keys, b64("\0")]) }) };
}

const putOf = (dice: Dice): object => ({
  key: dice.pick(keys),
  value: b64(String(dice.below(99))),
  lease: dice.pick([0, 0, 1, 2]),
  prev_kv: dice.chance(30),
});

function opOf(dice: Dice): object {
  if (dice.chance(20)) return { request_txn: { failure: [opOf(dice)] } };
  return dice.pick([
    { request_put: putOf(dice) },
    { request_range: range(dice) },
    { request_delete_range: { ...range(dice), prev_kv: dice.chance(30) } },
  ]);
}

export function randomAuthRequest(dice: Dice): AuthRequest {
  const name = dice.pick([...users, ...users, ""]);
  const role = dice.pick([...roles, "r1", "r2", ""]);
  const lease = 1 + dice.below(2);
  // The test needs its root.
  const other = name === "root" ? "ann" : name;
  const perm = { permType: dice.pick([0, 1, 2, 2, 2]), ...range(dice) };
  // Quorate refuses to limit the role root, and a password together with `no_password`.
  const grant = { name: role, perm: role === "root" ? { ...perm, permType: 2 } : perm };
  const changes: [string, object][] = [
    [AuthMethods.userAdd, { name, ...(dice.chance(10) ? { options: { no_password: true } } : { password: "pw" }) }],
    [AuthMethods.userGrantRole, { user: name, role }],
    [AuthMethods.userGrantRole, { user: name, role: dice.pick(roles.slice(1)) }],
    [AuthMethods.roleAdd, { name: role }],
    [AuthMethods.roleGrantPermission, grant],
    [AuthMethods.roleGrantPermission, grant],
    [AuthMethods.roleRevokePermission, { role: role === "root" ? "r1" : role, ...range(dice) }],
    [AuthMethods.userRevokeRole, { name, role: dice.pick(["root", role]) }],
    dice.pick([
      [AuthMethods.userDelete, { name }],
      [AuthMethods.roleDelete, { role }],
      [AuthMethods.userChangePassword, { name: other, password: dice.pick(["pw", "pw", ""]) }],
    ]),
    dice.pick([
      [AuthMethods.userGet, { name }],
      [AuthMethods.roleGet, { role }],
      [AuthMethods.userList, {}],
      [AuthMethods.roleList, {}],
    ]),
  ];
  const uses: [string, object][] = [
    [KVMethods.put, putOf(dice)],
    [KVMethods.range, range(dice)],
    [KVMethods.deleteRange, { ...range(dice), prev_kv: dice.chance(30) }],
    [
      KVMethods.txn,
      {
        compare: dice.chance(50) ? [range(dice)] : [],
        success: [opOf(dice)],
        failure: dice.chance(50) ? [opOf(dice)] : [],
      },
    ],
    dice.pick([
      [LeaseMethods.leaseGrant, { ID: lease, TTL: 9000 }],
      [LeaseMethods.leaseRevoke, { ID: lease }],
      [LeaseMethods.leaseKeepAlive, { ID: lease }],
    ]),
  ];
  const isChange = dice.chance(45);
  const [path, body] = dice.pick(isChange ? changes : uses);
  return { path, body, user: isChange && dice.chance(85) ? "root" : dice.pick([...users, ...users.slice(1)]) };
}

export async function enableAuth(side: Side): Promise<void> {
  await overGrpc(side, AuthMethods.userAdd, { name: "root", password: "pw" });
  await overGrpc(side, AuthMethods.userGrantRole, { user: "root", role: "root" });
  const { code, message } = await overGrpc(side, AuthMethods.authEnable, {});
  if (code !== 0) throw new Error(message);
}

/** Tells whether a request gives a password to a user that cannot have one. Only etcd reports success for that. */
export async function isIgnoredPassword(etcd: Side, { path, body }: AuthRequest): Promise<boolean> {
  const { name, password } = body as { name: string; password: string };
  if (path !== AuthMethods.userChangePassword || password === "") return false;
  const { message } = await overGrpc(etcd, AuthMethods.authenticate, { name, password: "wrong" });
  return message.includes("no password user");
}

/** After a grant, takes from etcd the wider permissions for the same range, as Quorate does within that call. */
export async function completeGrant(etcd: Side, { body }: AuthRequest, token: string): Promise<void> {
  const { name, perm } = body as { name: string; perm: { permType: number; key: string; range_end?: string } };
  const role = await overGrpc(etcd, AuthMethods.roleGet, { role: name }, token);
  const all = (role.body?.["perm"] ?? []) as (typeof perm & { permType?: string })[];
  const types = all
    .filter((one) => one.key === perm.key && one.range_end === perm.range_end)
    .map((one) => one.permType);
  if (perm.permType === 2 || new Set(types).size < 2) return;
  await overGrpc(etcd, AuthMethods.roleRevokePermission, { role: name, ...perm }, token);
  await overGrpc(etcd, AuthMethods.roleGrantPermission, body, token);
}

/** Keeps the token of each user, as a client does. */
export class Tokens {
  readonly #known = new Map<string, string>();

  /** Returns the token, or the error of the login. */
  async of(side: Side, name: string): Promise<string> {
    if (this.#known.has(name)) return this.#known.get(name) as string;
    const { body, message } = await overGrpc(side, AuthMethods.authenticate, { name, password: "pw" });
    if (body !== undefined) this.#known.set(name, body["token"] as string);
    return this.#known.get(name) ?? message;
  }

  forget(name: string): void {
    this.#known.delete(name);
  }
}
