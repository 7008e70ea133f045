/**
 * The JSON of the calls between machines, and of small files and rows. Each message has a valibot schema next to its
 * type. `isolatedDeclarations` cannot derive an exported type from a schema, so the compiler checks one against the other.
 *
 * Releases must understand each other. So a schema ignores unknown fields, and has a default for each field that the
 * previous release does not send, or that stored data may lack.
 */
import { hexId, type MemberId, parseHexId } from "@quorate/base";
import { type Span, spansFromJson, spansToJson } from "@quorate/state";
import * as v from "valibot";

export type JsonSchema<T> = v.GenericSchema<unknown, T>;

/** The fields that have another name in JSON than in the code, in all messages. Stored files and the previous release use them. */
const jsonNames: ReadonlyMap<string, string> = new Map([
  ["bootstrap", "found"],
  ["bootstrapIndex", "foundedAt"],
  ["branch", "side"],
  ["conflictingPeer", "rival"],
  ["divergedMembers", "opposites"],
  ["divergentWrites", "stake"],
  ["evictedPeers", "givenUp"],
  ["handshake", "card"],
  ["initialMembers", "founders"],
  ["isAwaitedInitialMember", "isAwaitedFounder"],
  ["isQuorumDisconnected", "isDeserted"],
  ["joiner", "applicant"],
  ["membership", "standing"],
  ["receiver", "about"],
  ["removedMembers", "disowned"],
  ["reservation", "pledge"],
  ["runId", "badge"],
  ["seedPeers", "contacts"],
]);

const jsonName = (name: string): string => jsonNames.get(name) ?? name;

/** Use this instead of `v.object`. It reads each field under its JSON name. */
export function object<Entries extends v.ObjectEntries>(
  entries: Entries,
): JsonSchema<v.InferOutput<v.ObjectSchema<Entries, undefined>>> {
  const names = Object.keys(entries);
  if (!names.some((name) => jsonNames.has(name))) return v.object(entries);
  const withCodeNames = (json: unknown): unknown => {
    if (typeof json !== "object" || json === null) return json;
    const fields: Record<string, unknown> = {};
    for (const name of names) {
      const field: unknown = Reflect.get(json, jsonName(name));
      if (field !== undefined) fields[name] = field;
    }
    return fields;
  };
  return v.pipe(v.unknown(), v.transform(withCodeNames), v.object(entries));
}

/** A field that may be missing. It is then undefined. */
export const maybe = <T>(schema: JsonSchema<T>): v.OptionalSchema<JsonSchema<T>, () => undefined> =>
  v.optional(schema, () => undefined);

/** A list that may be missing. It is then empty. */
export const listOrEmpty = <T>(item: JsonSchema<T>): v.OptionalSchema<JsonSchema<T[]>, () => []> =>
  v.optional(v.array(item), (): [] => []);

export const strings: JsonSchema<string[]> = v.array(v.string());
export const count: JsonSchema<number> = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
/** A boolean field. Any value other than `true` is false, and so is a missing field. */
export const boolean: JsonSchema<boolean> = v.fallback(v.boolean(), false);
/** A 64-bit ID is a hexadecimal text. */
export const id64: JsonSchema<bigint> = v.pipe(v.string(), v.transform(parseHexId), v.bigint());
export const memberId = id64 as JsonSchema<MemberId>;
export const memberIdList: JsonSchema<MemberId[]> = v.array(memberId);
export const spans: JsonSchema<Span[]> = v.pipe(v.unknown(), v.transform(spansFromJson));

/** Returns a value with the names and forms that it has in JSON. */
export function toJsonValue(value: unknown): unknown {
  if (typeof value === "bigint") return hexId(value);
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(toJsonValue);
  const json: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(value))
    json[jsonName(name)] = name === "spans" ? spansToJson(field as readonly Span[]) : toJsonValue(field);
  return json;
}

export const toJson = (value: object): string => JSON.stringify(toJsonValue(value));

/** Throws if `json` does not fit the schema. */
export const fromJsonValue = <T>(schema: JsonSchema<T>, json: unknown): T =>
  v.parse(schema, json, { abortEarly: true });

/** Returns undefined if `body` is no JSON, or does not fit the schema. */
export function fromJson<T>(schema: JsonSchema<T>, body: string): T | undefined {
  try {
    return fromJsonValue(schema, JSON.parse(body));
  } catch {
    return undefined;
  }
}
