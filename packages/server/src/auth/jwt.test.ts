import { createHmac, generateKeyPairSync, type KeyObject } from "node:crypto";
import { utf8Encode } from "@quorate/base";
import { BootError } from "@quorate/datadir";
import { jwtVerify } from "jose";
import { expect, test, vi } from "vitest";
import { openJwt } from "./jwt.ts";

vi.mock("jose", { spy: true });

const pem = (key: KeyObject): string =>
  key.export({ type: key.type === "private" ? "pkcs8" : "spki", format: "pem" }).toString();
const ed = generateKeyPairSync("ed25519");
const ec = generateKeyPairSync("ec", { namedCurve: "P-256" });
const otherEc = generateKeyPairSync("ec", { namedCurve: "P-256" });
const files: Record<string, string> = {
  secret: "a shared secret",
  empty: "",
  ed: pem(ed.privateKey),
  ec: pem(ec.privateKey),
  "ec.pub": pem(ec.publicKey),
  "other.pub": pem(otherEc.publicKey),
};
const ann = { username: "ann", authRevision: 5 };
const startMs = 1_700_000_000_000;

/** @param flag as in `--auth-token`. */
async function open(flag = "sign-method=HS256,priv-key=secret") {
  const time = { wallMs: startMs };
  const options = new Map(flag.split(",").map((option) => option.split("=") as [string, string]));
  const tokens = await openJwt(
    options,
    (path) => utf8Encode(files[path] as string),
    () => time.wallMs,
  );
  const userOf = async (token: string, call: object = {}) => {
    await tokens.verify(token, call);
    return tokens.known(token, call);
  };
  return { tokens, time, userOf };
}

/** Returns a token as another program would sign it. */
function signed(claims: object, bits = 256, secret = files["secret"] as string): string {
  const text = [{ alg: `HS${bits}` }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${text}.${createHmac(`sha${bits}`, secret).update(text).digest("base64url")}`;
}

test("a JWT has the claims of etcd, and its user name is UTF-8", async () => {
  const { tokens, time, userOf } = await open();
  time.wallMs += 999;
  const who = { username: "\xc3\xa9", authRevision: 5 };
  const token = await tokens.sign(who);
  expect(token.split(".", 2).map((part) => JSON.parse(Buffer.from(part, "base64url").toString()))).toEqual([
    { alg: "HS256", typ: "JWT" },
    { exp: startMs / 1000 + 300, revision: 5, username: "é" },
  ]);
  expect([tokens.known(token, {}), await userOf(token), tokens.known(token, {})]).toEqual([undefined, who, who]);
});

test("a JWT ends after its time to live, even if it was used before", async () => {
  const { tokens, time, userOf } = await open("sign-method=HS256,priv-key=secret,ttl=10s");
  const used = await tokens.sign(ann);
  const unused = await tokens.sign({ ...ann, username: "bob" });
  const stream = {};
  time.wallMs += 9999;
  expect(await userOf(used, stream)).toEqual(ann);
  time.wallMs += 1;
  expect([tokens.known(used, stream), await userOf(used), await userOf(unused)]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test.each([
  ["no end", signed({ username: "ann", revision: 5 }), ann],
  ["the revision 0", signed({ username: "ann", revision: 0 }), { ...ann, authRevision: 0 }],
  ["a fraction in its revision", signed({ username: "ann", revision: 5.9 }), ann],
  ["a huge revision", signed({ username: "ann", revision: 1e30 }), { ...ann, authRevision: Number.MAX_SAFE_INTEGER }],
  ["a negative revision", signed({ username: "ann", revision: -1 }), undefined],
  ["a text as its revision", signed({ username: "ann", revision: "5" }), undefined],
  ["no user", signed({ revision: 5 }), undefined],
  ["another secret", signed({ username: "ann", revision: 5 }, 256, "other"), undefined],
  ["another method", signed({ username: "ann", revision: 5 }, 384), undefined],
  ["the form of a simple token", "abc.7", undefined],
])("a JWT with %s is judged by its signature and its claims", async (_what, token, who) => {
  expect(await (await open()).userOf(token)).toEqual(who);
});

test("a JWT can have 8,192 characters", async () => {
  const { userOf } = await open();
  const [longest, longer] = [6054, 6055].map((size) =>
    signed({ username: "ann", revision: 5, more: "x".repeat(size) }),
  ) as [string, string];
  expect([longest.length, await userOf(longest), await userOf(longer)]).toEqual([8192, ann, undefined]);
});

test("the signatures of the last 10,000 tokens are not checked again, and an open call keeps an older token", async () => {
  const { tokens, userOf } = await open();
  const first = await tokens.sign(ann);
  const stream = {};
  const check = vi.mocked(jwtVerify).mockClear();
  expect([await userOf(first, stream), await userOf(first), check.mock.calls.length]).toEqual([ann, ann, 1]);
  check.mockResolvedValue({ payload: { username: "bob", revision: 1 } } as never);
  for (let count = 2; count <= 10_000; count++) await tokens.verify(`${count}`, {});
  expect(tokens.known(first, {})).toEqual(ann);
  await tokens.verify("one more", {});
  check.mockReset();
  expect([tokens.known(first, {}), tokens.known(first, stream), tokens.known("2", {})?.username]).toEqual([
    undefined,
    ann,
    "bob",
  ]);
});

test.each(["sign-method=EdDSA,priv-key=ed,pub-key=", "sign-method=ES256,priv-key=ec,pub-key=ec.pub"])(
  "a member with --auth-token=jwt,%s accepts its own tokens",
  async (flag) => {
    const { tokens, userOf } = await open(flag);
    expect(await userOf(await tokens.sign(ann))).toEqual(ann);
  },
);

test("a member with only the public key accepts the tokens of others, and issues none", async () => {
  const signer = await open("sign-method=ES256,priv-key=ec");
  const verifier = await open("sign-method=ES256,pub-key=ec.pub");
  expect(await verifier.userOf(await signer.tokens.sign(ann))).toEqual(ann);
  await expect(verifier.tokens.sign(ann)).rejects.toMatchObject({ code: "verifyOnlyKey" });
});

test.each([
  ["priv-key=secret", "sign-method must be"],
  ["sign-method=HS128,priv-key=secret", "sign-method must be"],
  ["sign-method=HS256,pub-key=secret", "HS256 needs a file with the secret"],
  ["sign-method=HS256,priv-key=empty", "HS256 needs a file with the secret"],
  ["sign-method=ES256", "ES256 needs priv-key, pub-key or both"],
  ["sign-method=ES256,priv-key=ec.pub", "priv-key has no such key in PEM format"],
  ["sign-method=ES256,pub-key=secret", "pub-key has no such key in PEM format"],
  ["sign-method=ES256,priv-key=ec,pub-key=other.pub", "pub-key does not belong to priv-key"],
  ["sign-method=RS256,priv-key=ec", "RS256 needs a key of type rsa, not ec"],
  ["sign-method=EdDSA,priv-key=ec", "EdDSA needs a key of type ed25519, not ec"],
  ["sign-method=ES256,priv-key=ed", "ES256 needs a key of type ec, not ed25519"],
  ["sign-method=ES384,priv-key=ec", ""],
])("--auth-token=jwt,%s is refused with its cause", async (flag, cause) => {
  const error = await open(flag).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(BootError);
  expect((error as Error).message).toContain(`--auth-token: ${cause}`);
});
