/** The JSON of questions between members, and of small files. IDs are hexadecimal texts. */
import { hexId, type MemberId, parseHexId } from "@quorate/base";
import { type Span, spansToJson } from "@quorate/state";

/** The fields that have another name in JSON than in the code. Earlier releases read and write the JSON names. */
const jsonNames: ReadonlyMap<string, string> = new Map([
  ["bootstrapIndex", "foundedAt"],
  ["branch", "side"],
  ["divergentWrites", "stake"],
  ["evictedPeers", "givenUp"],
  ["handshake", "card"],
  ["initialMembers", "founders"],
  ["isAwaitedInitialMember", "isAwaitedFounder"],
  ["isQuorumDisconnected", "isDeserted"],
  ["removedMembers", "disowned"],
  ["reservation", "pledge"],
  ["runId", "badge"],
  ["seedPeers", "contacts"],
]);

export const jsonName = (name: string): string => jsonNames.get(name) ?? name;

function encode(value: unknown): unknown {
  if (typeof value === "bigint") return hexId(value);
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(encode);
  const json: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(value))
    json[jsonName(name)] = name === "spans" ? spansToJson(field as readonly Span[]) : encode(field);
  return json;
}

/** Encodes a value with IDs and lineages. */
export const toJson = (value: object): string => JSON.stringify(encode(value));

/** Reads the fields of a JSON object. Each method throws a `TypeError` if its field has another type. */
export class Fields {
  readonly #json: Readonly<Record<string, unknown>>;

  constructor(json: unknown) {
    if (typeof json !== "object" || json === null) throw new TypeError("an object is missing");
    this.#json = json as Record<string, unknown>;
  }

  /** Returns undefined if `body` is no JSON, or if `read` throws. */
  static parse<T>(body: string, read: (fields: Fields) => T): T | undefined {
    try {
      return read(new Fields(JSON.parse(body)));
    } catch {
      return undefined;
    }
  }

  raw(name: string): unknown {
    return this.#json[name];
  }

  has(name: string): boolean {
    return this.#json[name] !== undefined;
  }

  text(name: string): string {
    return textOf(this.#json[name]);
  }

  texts(name: string): string[] {
    return (this.#json[name] as readonly unknown[]).map(textOf);
  }

  count(name: string): number {
    const value = this.#json[name];
    if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0) throw new TypeError(`bad ${name}`);
    return value;
  }

  flag(name: string): boolean {
    return this.#json[name] === true;
  }

  id(name: string): MemberId {
    return idOf(this.text(name));
  }

  ids(name: string): MemberId[] {
    return this.texts(name).map(idOf);
  }

  choice<const Text extends string>(name: string, texts: readonly Text[]): Text {
    const text = texts.find((one) => one === this.#json[name]);
    if (text === undefined) throw new TypeError(`unknown ${name}`);
    return text;
  }

  object<T>(name: string, read: (fields: Fields) => T): T {
    return read(new Fields(this.#json[name]));
  }

  objects<T>(name: string, read: (fields: Fields) => T): T[] {
    return (this.#json[name] as readonly unknown[]).map((json) => read(new Fields(json)));
  }

  optional<T>(name: string, read: (fields: Fields) => T): T | undefined {
    return this.#json[name] === undefined ? undefined : this.object(name, read);
  }
}

function textOf(value: unknown): string {
  if (typeof value !== "string") throw new TypeError("a text is missing");
  return value;
}

function idOf(text: string): MemberId {
  const id = parseHexId(text);
  if (id === undefined) throw new TypeError("an ID is malformed");
  return id as MemberId;
}
