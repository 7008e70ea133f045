/** The protobuf definitions of etcd's API, and random messages that follow them. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { concatBytes, type SeededRandom, utf8Encode } from "@quorate/base";
import protobuf from "protobufjs";
import { root } from "../root.ts";
import { pick } from "./mutate.ts";
import { varint, wrapped } from "./protobuf.ts";

const protoFolder = join(root, "packages/api/proto");
const schema = new protobuf.Root();
for (const file of readdirSync(protoFolder)) {
  protobuf.parse(readFileSync(join(protoFolder, file), "utf8"), schema, { keepCase: true });
}
schema.resolveAll();

/** Finds the types in all packages. */
function* typesIn(namespace: protobuf.NamespaceBase): Generator<protobuf.Type> {
  for (const nested of namespace.nestedArray) {
    if (nested instanceof protobuf.Type) yield nested;
    if (nested instanceof protobuf.Namespace) yield* typesIn(nested);
  }
}

const types: ReadonlyMap<string, protobuf.Type> = new Map([...typesIn(schema)].map((type) => [type.name, type]));

export function typeOf(name: string): protobuf.Type {
  const type = types.get(name);
  if (type === undefined) throw new Error(`${name} is in no definition`);
  return type;
}

/** @param path for example `/etcdserverpb.KV/Range`. */
export function methodOf(path: string): protobuf.Method {
  const [, service = "", name = ""] = path.split("/");
  return schema.lookupService(service).methods[name] as protobuf.Method;
}

// There are only few values, so that different requests often use the same key, lease or revision.
const keys = ["a", "a", "a", "b", "a/1", "a/2", "a0", "z", "\0", "\0", "", "l".repeat(1500)].map(utf8Encode);
const texts = ["3.5", "3.5.0", "3.6.0", "3.7.0", "http://a:1", "unix://b:2", "PUT", "/0/version", ""].map(utf8Encode);
/** 2^31, 9 billion (the longest time of a lease), 2^53 - 1, 2^63 - 1, -2^63 and -1. */
const borders = [
  ...[2 ** 31, 9e9, Number.MAX_SAFE_INTEGER].map(varint),
  ...["ffffffffffffffff7f", "80808080808080808001", "ffffffffffffffffff01"].map((hex) => Buffer.from(hex, "hex")),
];

function randomField({ id, type, resolvedType }: protobuf.Field, random: SeededRandom, levels: number): Uint8Array {
  if (resolvedType instanceof protobuf.Type)
    return wrapped(id * 8 + 2, randomMessage(resolvedType, random, levels - 1));
  if (type === "string" || type === "bytes") return wrapped(id * 8 + 2, pick(type === "bytes" ? keys : texts, random));
  const value = random.below(8) === 0 ? pick(borders, random) : varint(1 + random.below(1 + random.below(6)));
  return concatBytes([varint(id * 8), value]);
}

/** Returns a valid message. Later fields are rarer, because many of them would make most requests invalid. */
export function randomMessage(type: protobuf.Type, random: SeededRandom, levels = 5): Uint8Array {
  if (levels === 0) return new Uint8Array(0);
  const chosen = type.fieldsArray.flatMap((field, at) => {
    if (field.partOf !== null) return [];
    if (field.repeated) return Array.from({ length: random.below(4) }, () => field);
    return random.below(10) < (at < 2 || field.name === "key" ? 8 : 2) ? [field] : [];
  });
  const alternatives = type.oneofsArray.map((oneOf) => pick(oneOf.fieldsArray, random));
  return concatBytes([...chosen, ...alternatives].map((field) => randomField(field, random, levels)));
}
