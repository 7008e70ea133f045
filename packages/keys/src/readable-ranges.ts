/** Finds the keys that a user may read, for a command that names no prefix. */
import { KvError, PermissionType } from "@quorate/api";
import type { Client } from "@quorate/client";
import { KeysError } from "./errors.ts";
import { allKeys, joinRanges, type RequestRange } from "./ranges.ts";

export function unlessDenied(error: unknown): undefined {
  if (error instanceof KvError && error.code === "permissionDenied") return undefined;
  throw error;
}

export const mayReadAll = async (client: Client): Promise<boolean> =>
  (await client.range({ ...allKeys, countOnly: true }).catch(unlessDenied)) !== undefined;

/** Returns undefined if the user may read all keys. Each user may ask for their own roles. @throws KeysError */
export async function readableRanges(client: Client, user: string | undefined): Promise<RequestRange[] | undefined> {
  if (await mayReadAll(client)) return undefined;
  const account = user === undefined ? undefined : await client.auth.userGet(user).catch(unlessDenied);
  const roles = await Promise.all((account?.roles ?? []).map((role) => client.auth.roleGet(role)));
  const readable = roles.flatMap(({ perm }) => perm).filter(({ permType }) => permType !== PermissionType.WRITE);
  if (readable.length === 0)
    throw new KeysError("permission denied: this user may not read all keys", "Name the keys, as in --prefix app/.");
  return joinRanges(readable.map(({ key, rangeEnd }) => (rangeEnd.length === 0 ? { key } : { key, rangeEnd })));
}
