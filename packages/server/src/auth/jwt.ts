/** JSON web tokens with the claims of etcd. Loaded only if `--auth-token` asks for them. */
import { createHash, createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from "node:crypto";
import { jwtVerify, SignJWT } from "jose";
import { KvError } from "@quorate/api";
import { bytesOfText, errorText, textOfBytes, utf8Decode, utf8Encode } from "@quorate/base";
import { BootError } from "@quorate/datadir";
import { pemText } from "@quorate/platform";
import type { Requester } from "@quorate/state";
import { parseDurationMs } from "@quorate/config";

const signMethods = /^(?:(?:RS|PS|ES|HS)(?:256|384|512)|EdDSA)$/;
const ttlMsDefault = 300_000;
/** A signature is checked only once, because that costs more than a put. */
const knownMax = 10_000;
const tokenLengthMax = 8192;

interface Claims {
  readonly who: Requester;
  readonly endMs: number;
  /** See `markOf`. Tokens of etcd have none. */
  readonly passwordMark: unknown;
}

/** Changes with each new password. It tells nothing about the password, because the hash has a secret, random salt. */
const markOf = (passwordHash: string): string =>
  createHash("sha256").update(passwordHash).digest("base64url").slice(0, 16);

interface Keys {
  /** Undefined if this member only verifies tokens. */
  readonly sign: KeyObject | undefined;
  readonly verify: KeyObject;
}

export class JwtTokens {
  readonly #method: string;
  readonly #keys: Keys;
  readonly #ttlMs: number;
  readonly #wallMs: () => number;
  /** The oldest first. */
  readonly #known: Map<string, Claims> = new Map();
  /** A stream needs the claims of its token for days. */
  readonly #ofCalls: WeakMap<object, Claims> = new WeakMap();

  constructor(method: string, keys: Keys, ttlMs: number, wallMs: () => number) {
    this.#method = method;
    this.#keys = keys;
    this.#ttlMs = ttlMs;
    this.#wallMs = wallMs;
  }

  /** Rejects with `KvError` without a private key. @param passwordHash the token ends when the user gets another one. */
  async sign({ username, authRevision }: Requester, passwordHash?: string): Promise<string> {
    if (this.#keys.sign === undefined) throw new KvError("verifyOnlyKey");
    const exp = Math.floor((this.#wallMs() + this.#ttlMs) / 1000);
    const mark = passwordHash === undefined ? undefined : markOf(passwordHash);
    const claims = { exp, mark, revision: authRevision, username: utf8Decode(bytesOfText(username)) };
    return await new SignJWT(claims).setProtectedHeader({ alg: this.#method, typ: "JWT" }).sign(this.#keys.sign);
  }

  /** Returns the user of a token that was verified, and has not expired. */
  known(token: string, call: object): Requester | undefined {
    const claims = this.#known.get(token) ?? this.#ofCalls.get(call);
    return claims !== undefined && this.#wallMs() < claims.endMs ? claims.who : undefined;
  }

  /** Tells whether a known token was issued for another password. */
  isOfOtherPassword(token: string, call: object, passwordHash: string): boolean {
    const mark = (this.#known.get(token) ?? this.#ofCalls.get(call))?.passwordMark;
    return mark !== undefined && mark !== markOf(passwordHash);
  }

  /** Makes a valid token known. Never rejects. */
  async verify(token: string, call: object): Promise<void> {
    if (token.length > tokenLengthMax || this.#known.has(token)) return;
    const options = { algorithms: [this.#method], currentDate: new Date(this.#wallMs()) };
    const verified = await jwtVerify(token, this.#keys.verify, options).catch(() => undefined);
    const { username, revision, mark, exp = Number.POSITIVE_INFINITY } = verified?.payload ?? {};
    if (typeof username !== "string" || typeof revision !== "number" || !(revision >= 0)) return;
    const who = {
      username: textOfBytes(utf8Encode(username)),
      authRevision: Math.min(Math.floor(revision), Number.MAX_SAFE_INTEGER),
    };
    const claims = { who, endMs: exp * 1000, passwordMark: mark };
    this.#known.set(token, claims);
    this.#ofCalls.set(call, claims);
    if (this.#known.size > knownMax) this.#known.delete(this.#known.keys().next().value as string);
  }
}

function readKeys(method: string, file: (option: string) => Uint8Array | undefined): Keys {
  const secret = file("priv-key");
  const shared = file("pub-key");
  if (method.startsWith("HS")) {
    if (secret === undefined || secret.length === 0)
      throw new Error(`${method} needs a file with the secret in priv-key`);
    return { sign: createSecretKey(secret), verify: createSecretKey(secret) };
  }
  const parse = (option: string, create: (pem: string) => KeyObject, bytes?: Uint8Array): KeyObject | undefined => {
    try {
      return bytes && create(pemText(bytes));
    } catch {
      throw new Error(`${option} has no such key in PEM format, or it has a passphrase`);
    }
  };
  const sign = parse("priv-key", createPrivateKey, secret);
  const derived = sign && createPublicKey(sign);
  const verify = parse("pub-key", createPublicKey, shared) ?? derived;
  if (verify === undefined) throw new Error(`${method} needs priv-key, pub-key or both`);
  if (derived !== undefined && !derived.equals(verify)) throw new Error("pub-key does not belong to priv-key");
  const type = method === "EdDSA" ? "ed25519" : method.startsWith("ES") ? "ec" : "rsa";
  if (verify.asymmetricKeyType !== type)
    throw new Error(`${method} needs a key of type ${type}, not ${verify.asymmetricKeyType}`);
  return { sign, verify };
}

/** @param options those of `--auth-token`. Rejects with a `BootError` that names the cause. */
export async function openJwt(
  options: ReadonlyMap<string, string>,
  readFile: (path: string) => Uint8Array,
  wallMs: () => number,
): Promise<JwtTokens> {
  try {
    const method = options.get("sign-method") ?? "";
    const ttl = options.get("ttl");
    if (!signMethods.test(method))
      throw new Error("sign-method must be EdDSA, or RS, PS, ES or HS with 256, 384 or 512");
    const keys = readKeys(method, (option) =>
      options.get(option) ? readFile(options.get(option) as string) : undefined,
    );
    const tokens = new JwtTokens(method, keys, ttl === undefined ? ttlMsDefault : parseDurationMs(ttl), wallMs);
    // Finds a key that is too short, or has the wrong curve.
    if (keys.sign !== undefined) await tokens.sign({ username: "", authRevision: 0 });
    return tokens;
  } catch (error) {
    throw new BootError(`--auth-token: ${errorText(error)}`, { cause: error });
  }
}
