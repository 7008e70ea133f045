/** The users, roles and permissions of a cluster, and how to read them through etcd's API. */
import type { Permission } from "@quorate/api";
import { hexId, mapAhead } from "@quorate/base";
import type { Auth } from "@quorate/client";

/** The name of the first user, and of the role that may do everything. */
export const root = "root";
const parallelReads = 32;

export interface AccessRules {
  /** Without the role root, whose permissions are fixed. */
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
  /** The roles of each user. */
  readonly users: ReadonlyMap<string, readonly string[]>;
}

async function readEach<Value>(names: string[], read: (name: string) => Promise<Value>): Promise<Map<string, Value>> {
  const values = new Map<string, Value>();
  const entries = mapAhead(names.sort(), parallelReads, async (name) => [name, await read(name)] as const);
  for await (const [name, value] of entries) values.set(name, value);
  return values;
}

export async function readAccess(auth: Auth): Promise<AccessRules & { readonly clusterId: string }> {
  const [{ header, users }, { roles }] = await Promise.all([auth.userList(), auth.roleList()]);
  return {
    clusterId: hexId(header?.clusterId ?? 0n),
    users: await readEach(users, async (name) => (await auth.userGet(name)).roles),
    roles: await readEach(
      roles.filter((name) => name !== root),
      async (name) => (await auth.roleGet(name)).perm,
    ),
  };
}
