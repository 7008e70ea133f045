/** Tokens of clients. If the first byte is odd, the rest is the header and the claims of a token, which gets a valid signature. */
import { createHmac } from "node:crypto";
import { concatBytes, utf8Decode, utf8Encode } from "@quorate/base";
import { openJwt } from "@quorate/server/testing";
import { indexOfToken } from "@quorate/state";
import { mutatedJson } from "../engine/json.ts";
import { Difference, type Target } from "../engine/target.ts";

const secret = utf8Encode("the secret of the fuzzer");
const nowMs = 1_000_000;
const claims = '[{"alg":"HS256","typ":"JWT"},\n{"username":"root","revision":3,"exp":2000}]';

const signatureOf = (text: string): Buffer => createHmac("sha256", secret).update(text).digest();

function signed(text: string): string {
  const parts = text
    .slice(1, -1)
    .split(/,\n|(?<=\}),(?=\{)/, 2)
    .map((part) => Buffer.from(part).toString("base64url"))
    .join(".");
  return `${parts}.${signatureOf(parts).toString("base64url")}`;
}

export const tokens: Target = {
  name: "tokens",
  words: ['"none"', '"HS512"', '"crit":["b64"]', '"nbf":', "1e400", "-1", "null", ".", "="],
  seeds: () => [`1${claims}`, `0${signed(claims)}`, "0AbCdEfGhIjKlMnOp.42"].map(utf8Encode),
  mutate: (input, random) =>
    concatBytes([input.subarray(0, 1), utf8Encode(mutatedJson(utf8Decode(input.subarray(1, 4096)), random))]),
  async run(input) {
    const text = Buffer.from(input.subarray(1)).toString("latin1");
    const token = (input[0] ?? 0) % 2 === 1 ? signed(text) : text;
    if (!Number.isSafeInteger(indexOfToken(token) ?? 0))
      throw new Difference(`${token} has an index that is no counter`);
    const jwt = await openJwt(
      new Map([
        ["sign-method", "HS256"],
        ["priv-key", "file"],
      ]),
      () => secret,
      () => nowMs,
    );
    await jwt.verify(token, {});
    const who = jwt.known(token, {});
    if (who === undefined) return;
    const [header, payload = "", signature = ""] = token.split(".");
    if (!signatureOf(`${header}.${payload}`).equals(Buffer.from(signature, "base64url")))
      throw new Difference(`accepted without a signature: ${token}`);
    const { exp = Number.POSITIVE_INFINITY } = JSON.parse(
      Buffer.from(payload, "base64url")
        .toString()
        .replace(/^\ufeff/, ""),
    ) as { exp?: number };
    if (!(exp * 1000 > nowMs) || !Number.isSafeInteger(who.authRevision))
      throw new Difference(`accepted with wrong claims: ${token}`);
  },
};
