/** The body of a request to the JSON gateway. The first byte selects the method, and the second the size of the chunks. */
import { methodSchemas } from "@quorate/api";
import { concatBytes, SeededRandom, utf8Decode, utf8Encode } from "@quorate/base";
import { methods } from "@quorate/calls";
import { requestFromJson, JsonError, JsonValues, schemaOf, responseToJson } from "@quorate/server/testing";
import type protobuf from "protobufjs";
import { mutatedJson } from "../engine/json.ts";
import { methodOf, randomMessage } from "../engine/schema.ts";
import { Difference, expectSame, refusalOr, type Target } from "../engine/target.ts";

const paths = [...methods.values()].filter(({ http }) => http.length > 0).map(({ path }) => path);
const typeOf = (path: string): protobuf.Type => methodOf(path).resolvedRequestType as protobuf.Type;

/** Returns the first object of a body. */
function firstValue(body: Buffer, chunkBytes: number): object | string {
  const values = new JsonValues({ bytesMax: 1 << 20, itemsMax: 200_000 });
  return refusalOr([JsonError], () => {
    for (let at = 0; at < body.length; at += chunkBytes) {
      values.push(body.subarray(at, at + chunkBytes));
      const value = values.next();
      if (value !== undefined) return value;
    }
    values.end();
    return {};
  });
}

/** The parser turns long numbers into texts before `JSON.parse`. A text that is not JSON must still be refused. */
function expectJson(body: Buffer): void {
  const text = body.toString();
  let end = text.indexOf("}");
  for (let tries = 0; end >= 0; end = text.indexOf("}", end + 1)) {
    if (
      ++tries > 20 ||
      typeof refusalOr([SyntaxError], () => JSON.parse(text.slice(0, end + 1)) as object) !== "string"
    )
      return;
  }
  if (text.trim() !== "") throw new Difference(`accepted as JSON: ${JSON.stringify(text)}`);
}

export const jsonRequests: Target = {
  name: "json-requests",
  words: [
    "\\u0000",
    '\\"',
    "null",
    "1e400",
    "-0",
    "18446744073709551615",
    "-9223372036854775808",
    '"__proto__":',
    "[",
    "{",
    "]",
    "}",
    "=",
    "\\n",
  ],
  seeds: () =>
    paths.map((path, at) => {
      const type = typeOf(path);
      const message = refusalOr([Error], () =>
        type.toObject(type.decode(randomMessage(type, new SeededRandom(at))), { longs: String, bytes: String }),
      );
      return concatBytes([Uint8Array.of(at, at), utf8Encode(JSON.stringify(message))]);
    }),
  mutate: (input, random) =>
    concatBytes([input.subarray(0, 2), utf8Encode(mutatedJson(utf8Decode(input.subarray(2, 4096)), random))]),
  run(input) {
    const path = paths[(input[0] ?? 0) % paths.length] as string;
    const schema = schemaOf(methodSchemas[path]?.[0] ?? "");
    const body = Buffer.from(input.subarray(2));
    const value = firstValue(body, body.length);
    expectSame(firstValue(body, 1 + (input[1] ?? 0)), value, "the size of the chunks matters");
    if (typeof value === "string") return;
    expectJson(body);
    const message = refusalOr([JsonError], () => requestFromJson(schema, value));
    if (typeof message === "string") return;
    const text = responseToJson(schema, message);
    expectSame(
      responseToJson(schema, requestFromJson(schema, JSON.parse(text) as object)),
      text,
      "a second conversion differs",
    );
  },
};
