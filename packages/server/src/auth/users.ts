import { KvError, unproposed } from "@quorate/api";
import { type Call, noMember, sleepOn, textOfBytes, utf8Encode } from "@quorate/base";
import type { Access } from "@quorate/calls";
import { BootError } from "@quorate/datadir";
import type { Member } from "@quorate/member";
import {
  anonymous,
  type AuthStore,
  type Denial,
  indexOfToken,
  type MissingPermission,
  type Requester,
} from "@quorate/state";
import { pageHeaderIn } from "../http/credential-headers.ts";
import type { JwtTokens } from "./jwt.ts";
import type { OpenedTokens } from "./token-opening.ts";

/** What tells the user of a call. */
export type CallCredentials = Pick<Call, "peer"> & { readonly metadata: Pick<Call["metadata"], "get"> };

/** Converts a name to the form in which the state has it: one character for each byte. */
export const storedName = (name: string): string => textOfBytes(utf8Encode(name));

export function tokenOf({ metadata }: CallCredentials): string | undefined {
  const token = metadata.get("token") ?? metadata.get("authorization");
  return token?.startsWith("Bearer ") === true ? token.slice("Bearer ".length) : token;
}

/**
 * Returns the user that the client certificate names, unless its holder calls for somebody else. A gateway does so for
 * its clients. A browser does so for any web page, which would allow cross-site request forgery, also over gRPC.
 */
function certificateUser({ metadata, peer }: CallCredentials): string | undefined {
  const isForOthers = metadata.get("grpcgateway-accept") !== undefined || pageHeaderIn(metadata) !== undefined;
  return isForOthers ? undefined : peer.commonName;
}

export function refuse(denial: Denial): void {
  if (denial !== undefined) throw new KvError(denial);
}

/** `permissionDenied` with its cause. */
export class DeniedError extends KvError {
  readonly missing: MissingPermission | undefined;

  constructor(missing: MissingPermission | undefined) {
    super("permissionDenied");
    this.missing = missing;
  }
}

/** Finds out who has made a call, from its token or its client certificate. */
export class Users {
  /** Undefined with simple tokens. */
  readonly jwt: JwtTokens | undefined;
  readonly #hasUnusableKey: boolean;
  readonly #member: Member;
  readonly #usesCertificates: boolean;

  /** @param usesCertificates whether the common name of a client certificate is a user. */
  constructor(member: Member, jwt: OpenedTokens, usesCertificates: boolean) {
    this.#member = member;
    this.#hasUnusableKey = jwt instanceof BootError;
    this.jwt = jwt instanceof BootError ? undefined : jwt;
    this.#usesCertificates = usesCertificates;
  }

  get auth(): AuthStore {
    return this.#member.stateMachine.auth;
  }

  /** Returns undefined for a token that is invalid, or that `admit` has not seen. */
  #find(call: CallCredentials): Requester | undefined {
    const { auth } = this;
    if (!auth.isEnabled) return anonymous;
    const token = tokenOf(call);
    if (token === undefined) {
      const name = this.#usesCertificates ? certificateUser(call) : undefined;
      return name === undefined ? anonymous : { username: storedName(name), authRevision: auth.revision };
    }
    if (this.jwt !== undefined) return this.#findByJwt(this.jwt, token, call);
    if (this.#hasUnusableKey) return undefined;
    const username = auth.tokens.use(token);
    return username === undefined ? undefined : { username, authRevision: auth.revision };
  }

  /** An administrator may use a token after other changes of users, but no token outlasts its user or its password. */
  #findByJwt(jwt: JwtTokens, token: string, call: CallCredentials): Requester | undefined {
    const who = jwt.known(token, call);
    if (who === undefined || who.authRevision >= this.auth.revision) return who;
    const user = this.auth.users.get(who.username);
    return user === undefined || jwt.isOfOtherPassword(token, call, user.hash) ? undefined : who;
  }

  /** @throws KvError if the key in `--auth-token` is unusable, so that nobody could log in here. */
  checkKey(): void {
    if (!this.#hasUnusableKey) return;
    const explanation =
      "This member cannot use its --auth-token. Its log names the cause. Correct the flag, and restart it.";
    throw new KvError("verifyOnlyKey", { explanation });
  }

  /** Returns the user of an admitted call as it is now. @throws KvError if its token is not valid any more. */
  identify(call: CallCredentials): Requester {
    const who = this.#find(call);
    if (who === undefined) throw new KvError("invalidAuthToken");
    return who;
  }

  /** Identifies the user again if users or roles have changed since `who` was found. */
  current(call: CallCredentials, who: Requester): Requester {
    return who.authRevision === this.auth.revision ? who : this.identify(call);
  }

  /**
   * Returns a function that finds the user of an admitted call that stays open. A login outlasts the expiry of its token,
   * and a snapshot from the leader, which ends all simple tokens. It ends with its user or its password: then the function
   * returns undefined.
   */
  lasting(call: CallCredentials): () => Requester | undefined {
    if (tokenOf(call) === undefined) return () => this.#find(call);
    const username = this.#find(call)?.username ?? "";
    const hash = this.auth.users.get(username)?.hash;
    return () => {
      const { auth } = this;
      if (!auth.isEnabled) return anonymous;
      const isValid = username !== "" && auth.users.get(username)?.hash === hash;
      return isValid ? { username, authRevision: auth.revision } : undefined;
    };
  }

  /** Like `refuse`, for the check that has just run. It keeps the cause, which the next check would replace. */
  refuse(denial: Denial): void {
    if (denial === "permissionDenied") throw new DeniedError(this.auth.lastMissing);
    refuse(denial);
  }

  #denial(who: Requester | undefined, access: Access): Denial {
    if (who === undefined) return "invalidAuthToken";
    return access === "admin" ? this.auth.checkAdmin(who) : access === "user" ? this.auth.checkUser(who) : undefined;
  }

  /** Returns the user of a new call. @throws KvError, or rejects with it, if the user may not make such a call. */
  admit(call: CallCredentials, access: Access): Requester | Promise<Requester> {
    if (access === "anybody") return anonymous;
    const who = this.#find(call);
    return who !== undefined && this.#denial(who, access) === undefined ? who : this.#admitLater(call, access);
  }

  async #admitLater(call: CallCredentials, access: Access): Promise<Requester> {
    const token = tokenOf(call);
    if (token !== undefined) await this.jwt?.verify(token, call);
    let who = this.#find(call);
    if ((who !== undefined || this.#isAhead(token)) && this.#denial(who, access) !== undefined) {
      const isCurrent = await this.catchUp();
      if (!isCurrent && access === "handler") await this.#awaitToken(token);
      who = this.#find(call);
    }
    if (access !== "handler") this.refuse(this.#denial(who, access));
    return who ?? anonymous;
  }

  /** Tells whether a simple token is newer than this member's state. The entry that issues it follows the index in it. */
  #isAhead(token: string | undefined): boolean {
    return (indexOfToken(token ?? "") ?? -1) >= this.#member.applied;
  }

  /**
   * A client can log in at a healthy member, and then open its watch at a partitioned one. Go's client gives up a watch
   * whose token is called invalid, but resumes it after the error of a shutdown. The wait keeps it from spinning.
   */
  async #awaitToken(token: string | undefined): Promise<void> {
    await sleepOn(this.#member.clock, this.#member.options.electionMs);
    const explanation = "This member has no quorum, and has not learnt of this login. Use another member.";
    if (this.#isAhead(token)) throw unproposed("stopped", { explanation });
  }

  /**
   * Waits until this member knows all acknowledged changes, before it refuses a call: another member may just have issued
   * the token, or granted the permission. Without a quorum, what it knows counts.
   *
   * @returns false without a quorum.
   */
  async catchUp(): Promise<boolean> {
    if (this.#member.lead === noMember) return false;
    return this.#member.whenLinearizable().then(
      () => true,
      () => false,
    );
  }

  /** Returns the user of an admitted call if `check` permits it, at the latest after `catchUp`. Rejects with `KvError`. */
  async permitted(call: CallCredentials, check: (auth: AuthStore, who: Requester) => Denial): Promise<Requester> {
    const first = this.identify(call);
    if (check(this.auth, first) === undefined) return first;
    await this.catchUp();
    const who = this.identify(call);
    this.refuse(check(this.auth, who));
    return who;
  }
}
