/** Decides whether the caller may have meant an unknown field of a write to change its effect. */
import { distance } from "fastest-levenshtein";
import type { Schema } from "./schema.ts";

/** An ID or a name alone decides the effect of these requests, so no other field can be meant. */
const decidedByName: ReadonlySet<string> = new Set([
  "AuthDisableRequest",
  "AuthEnableRequest",
  "AuthRoleAddRequest",
  "AuthRoleDeleteRequest",
  "AuthUserDeleteRequest",
  "AuthUserGrantRoleRequest",
  "AuthUserRevokeRoleRequest",
  "DefragmentRequest",
  "LeaseRevokeRequest",
  "MemberPromoteRequest",
  "MemberRemoveRequest",
  "MoveLeaderRequest",
  "OperationRequest",
  "ResignRequest",
  "UnlockRequest",
]);

const expiry = ["ttl", "expire", "expiry", "expiration", "expires_in", "expires_at", "duration"];
const manyKeys = ["prefix", "recursive", "from_key"];
const conditions = ["version", "revision", "create_revision", "mod_revision", "compare", "prev_exist", "prev_index"];

/** What callers ask of a message that cannot do it. Each name counts like one of its fields. */
const lacking: Readonly<Record<string, readonly string[]>> = {
  PutRequest: [...expiry, ...conditions, "if_not_exists"],
  DeleteRangeRequest: [...manyKeys, ...conditions, "value", "lease", "limit"],
  TxnRequest: ["if", "then", "else", "ops"],
  Compare: [...manyKeys, "op", "operator"],
  LeaseGrantRequest: [...expiry, "timeout", "seconds"],
  LockRequest: [...expiry, "timeout"],
  CampaignRequest: [...expiry, "timeout"],
  AuthUserAddRequest: ["roles", "no_password"],
  AuthRoleGrantPermissionRequest: [...manyKeys, "range_end", "perm_type"],
  AuthRoleRevokePermissionRequest: manyKeys,
  Permission: manyKeys,
};

/** Words that callers add to the name of a field. Other words make it a name of their own, such as `api_key`. */
const qualifiers = /^(new|old|prev|previous|expected|if|is|with|id|lease|member|seconds|secs?|ms)$/;
/** No name that resembles a field is longer. */
const lengthMax = 40;

const wordsOf = (name: string): string[] =>
  name
    .replaceAll(/(?<=[a-z])(?=[A-Z])/g, "_")
    .toLowerCase()
    .split(/[^a-z\d]+/)
    .filter((word) => word !== "");

const sorted = (word: string): string => word.split("").sort().join("");

function resembles(typed: readonly string[], known: readonly string[]): boolean {
  const [a, b] = [typed.join(""), known.join("")];
  const editsMax = b.length >= 8 ? 2 : b.length >= 4 ? 1 : 0;
  if (distance(a, b) <= editsMax || (b.length >= 4 && sorted(a) === sorted(b))) return true;
  const shortens = (word: string): boolean => known.some((one) => word.length >= 3 && one.startsWith(word));
  const isShortened = typed.length > 0 && typed.every(shortens);
  const isQualified =
    known.every((word) => typed.includes(word)) && typed.every((word) => known.includes(word) || qualifiers.test(word));
  return isShortened || isQualified;
}

/** @param name of a field that `schema` lacks. */
export function mayBeMeant(schema: Schema, name: string): boolean {
  if (name.length > lengthMax) return false;
  const fields = schema.byNumber.flatMap((field) => field?.name ?? []);
  const typed = wordsOf(name);
  return [...fields, ...(lacking[schema.name] ?? []), "dry_run"].some((known) => resembles(typed, wordsOf(known)));
}

/** Tells whether each field passes, also inside the fields of this message. */
export const takesAnyField = (schema: Schema): boolean => decidedByName.has(schema.name);
