import { Client, type User } from "@quorate/client";
import { ctl, type Outcome, ownBinary, type Scope, type ServerMember } from "../../support/index.ts";

export const root: User = { name: "root", password: "root's secret:1" };
/** May read and write the keys with the prefix `app/`. */
export const app: User = { name: "äpp", password: "secret of the äpp" };
export const cheapHashes = "--bcrypt-cost=4";

export function clientAs(scope: Scope, endpoints: readonly string[], user?: User): Client {
  const client = new Client({ endpoints, user, timeoutMs: 15_000, followMembers: false });
  scope.defer(() => client.close());
  return client;
}

/** Adds both users, and enables authentication. */
export async function addUsers({ auth }: Client): Promise<void> {
  for (const { name, password } of [root, app]) {
    await auth.userAdd(name, password);
    await auth.roleAdd(name);
    await auth.userGrantRole(name, name);
  }
  await auth.roleGrantPermission(app.name, { permType: 2, key: Buffer.from("app/"), rangeEnd: Buffer.from("app0") });
  await auth.enable();
}

export const ctlAs = (user: User | undefined, at: ServerMember, ...args: string[]): Promise<Outcome> =>
  ctl([...(user === undefined ? [] : [`--user=${user.name}:${user.password}`]), ...args], {
    program: ownBinary("quoratectl"),
    endpoints: [at.clientUrl],
    timeoutMs: 60_000,
  });
