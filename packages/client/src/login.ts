/** The token that authenticates calls. Tokens expire, and members forget them when they restart. */
import {
  AuthMethods,
  decodeAuthenticateResponse,
  encodeAuthenticateRequest,
  KvError,
  type KvErrorCode,
} from "@quorate/api";
import type { Fields } from "./transport.ts";

export interface User {
  readonly name: string;
  readonly password: string;
}

/** Errors that a new token may avoid. The server has not executed calls with these errors. */
const stale: ReadonlySet<KvErrorCode> = new Set(["invalidAuthToken", "authOldRevision", "userEmpty"]);

export function isStaleToken(error: unknown): boolean {
  return error instanceof KvError && stale.has(error.code);
}

/** Tells whether a refused watch is worth a new login. etcd 3.4 answers an expired token with "permission denied". */
export function mayNeedNewToken(
  refusal: unknown,
  token: { readonly isNew: boolean; readonly hasWorked: boolean },
): boolean {
  if (isStaleToken(refusal)) return !token.isNew || token.hasWorked;
  return !token.isNew && refusal instanceof KvError && refusal.code === "permissionDenied";
}

export class Login {
  readonly #user: User;
  readonly #ask: (path: string, message: Uint8Array) => Promise<Uint8Array>;
  #fields: Fields | undefined = undefined;
  #renewal: Promise<void> | undefined = undefined;

  constructor(user: User, ask: (path: string, message: Uint8Array) => Promise<Uint8Array>) {
    this.#user = user;
    this.#ask = ask;
  }

  /** Metadata for calls. Undefined before the first `renew`, empty if the cluster does not use authentication. */
  get fields(): Fields | undefined {
    return this.#fields;
  }

  /** Gets a new token. Concurrent callers share it. */
  renew(): Promise<void> {
    this.#renewal ??= this.#renew().finally(() => {
      this.#renewal = undefined;
    });
    return this.#renewal;
  }

  async #renew(): Promise<void> {
    try {
      const answer = await this.#ask(AuthMethods.authenticate, encodeAuthenticateRequest(this.#user));
      this.#fields = [["token", decodeAuthenticateResponse(answer).token]];
    } catch (error) {
      if (!(error instanceof KvError) || error.code !== "authNotEnabled") throw error;
      this.#fields = [];
    }
  }
}
