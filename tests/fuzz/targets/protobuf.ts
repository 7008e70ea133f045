/** The generated codecs of all messages of etcd's API. */
import * as api from "@quorate/api";
import { concatBytes, utf8Encode } from "@quorate/base";
import protobuf from "protobufjs";
import { expectStable } from "../engine/cuts.ts";
import { mutatedMessage, varint, wrapped } from "../engine/protobuf.ts";
import { randomMessage, typeOf } from "../engine/schema.ts";
import { Difference, refusalOr, type Target } from "../engine/target.ts";
import { checkLongTxn } from "./transactions.ts";

interface Codec {
  readonly name: string;
  readonly decode: (bytes: Uint8Array) => object;
  readonly encode: (message: object) => Uint8Array;
}

/** Finds the pairs `decodeNAME` and `encodeNAME`. */
function codecsOf(module: object): Codec[] {
  const functions = module as Record<string, unknown>;
  return Object.keys(module).flatMap((key) => {
    const name = /^decode(.+)$/.exec(key)?.[1];
    const encode = functions[`encode${name}`];
    if (name === undefined || encode === undefined) return [];
    return [{ name, decode: functions[key] as Codec["decode"], encode: encode as Codec["encode"] }];
  });
}

const codecs: readonly Codec[] = [api, api.leasepb, api.membershippb, api.authpb]
  .flatMap(codecsOf)
  // This pair is not generated, and has no message of its own.
  .filter(({ name }) => name !== "StatusDetails")
  .toSorted((a, b) => (a.name < b.name ? -1 : 1));

/** Returns a message with a value in every field. */
function filled(type: protobuf.Type, levels: number): Uint8Array {
  const fields = type.fieldsArray.map((field) => {
    const { id, type: kind, resolvedType } = field.resolve();
    if (resolvedType instanceof protobuf.Type) {
      return wrapped(id * 8 + 2, levels === 0 ? new Uint8Array(0) : filled(resolvedType, levels - 1));
    }
    if (kind === "string" || kind === "bytes") return wrapped(id * 8 + 2, utf8Encode("a"));
    return concatBytes([varint(id * 8), Uint8Array.of(1)]);
  });
  return concatBytes(fields);
}

/** Decodes with protobufjs. Returns undefined if it refuses the message. */
function otherDecoder(type: protobuf.Type, bytes: Uint8Array): protobuf.Message | undefined {
  try {
    return type.decode(bytes);
  } catch {
    return undefined;
  }
}

const of = (name: string, message: Uint8Array): Uint8Array =>
  concatBytes([Uint8Array.of(codecs.findIndex((codec) => codec.name === name)), message]);

/** The first byte selects the type of the message. */
export const protobufMessages: Target = {
  name: "protobuf",
  seeds: () => {
    const put = wrapped(18, concatBytes([wrapped(10, utf8Encode("key")), wrapped(18, utf8Encode("value"))]));
    const txn = wrapped(18, wrapped(34, wrapped(18, put)));
    return [...codecs.map(({ name }) => of(name, filled(typeOf(name), 2))), of("TxnRequest", txn)];
  },
  mutate: (input, random) => {
    if (random.below(16) === 0) return of("TxnRequest", randomMessage(typeOf("TxnRequest"), random));
    return concatBytes([input.subarray(0, 1), mutatedMessage(input.subarray(1), random)]);
  },
  microsecondsPerByte: 6,
  run(input) {
    const codec = codecs[(input[0] ?? 0) % codecs.length] as Codec;
    const bytes = input.subarray(1);
    if (codec.name === "TxnRequest") checkLongTxn(bytes);
    const message = refusalOr([api.ProtoError], () => codec.decode(bytes));
    if (typeof message === "string") return;
    expectStable(message, codec.encode, codec.decode);
    // protobufjs cannot read deep messages, and does not check texts and lengths in the same way.
    const type = typeOf(codec.name);
    if (otherDecoder(type, bytes) === undefined) return;
    if (otherDecoder(type, codec.encode(message)) === undefined) {
      throw new Difference(`protobufjs refuses the encoded ${codec.name}`);
    }
  },
};
