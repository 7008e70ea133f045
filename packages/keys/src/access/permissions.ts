/** Permissions in the words of the file and of the preview. */
import { type Permission, PermissionType } from "@quorate/api";
import { compareBytes, emptyBytes, equalBytes } from "@quorate/base";
import { keyText } from "../quoting.ts";
import { allKeys, rangeOfPrefix } from "../ranges.ts";

export type PermittedRange = Pick<Permission, "key" | "rangeEnd">;

/** By `PermissionType`. */
export const permissionNames: readonly string[] = ["read", "write", "readwrite"];

/** Equal ranges have equal IDs. */
export const rangeId = ({ key, rangeEnd }: PermittedRange): string => `${key.toHex()} ${rangeEnd.toHex()}`;

/** Returns one permission for each range, sorted. etcd can store several, and then permits what any of them does. */
export function byRange(permissions: readonly Permission[]): Map<string, Permission> {
  const merged = new Map<string, Permission>();
  for (const one of permissions.toSorted(
    (a, b) => compareBytes(a.key, b.key) || compareBytes(a.rangeEnd, b.rangeEnd),
  )) {
    const { permType } = merged.get(rangeId(one)) ?? one;
    merged.set(rangeId(one), permType === one.permType ? one : { ...one, permType: PermissionType.READWRITE });
  }
  return merged;
}

/** Describes a range with the flags and arguments of `role grant-permission`. */
export function rangeFields({ key, rangeEnd }: PermittedRange): (readonly [name: string, key: Uint8Array])[] {
  if (rangeEnd.length === 0) return [["key", key]];
  const isOpen = equalBytes(rangeEnd, rangeOfPrefix(emptyBytes).rangeEnd);
  if (isOpen) return equalBytes(key, allKeys.key) ? [["prefix", emptyBytes]] : [["from-key", key]];
  if (equalBytes(rangeOfPrefix(key).rangeEnd, rangeEnd)) return [["prefix", key]];
  return [
    ["key", key],
    ["range-end", rangeEnd],
  ];
}

export const permittedRangeText = (range: PermittedRange): string =>
  rangeFields(range)
    .map(([name, key]) => `${name} ${key.length === 0 ? '""' : keyText(key)}`)
    .join(" ");
