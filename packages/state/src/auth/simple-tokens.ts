import type { LogIndex } from "@quorate/base";

interface Session {
  readonly user: string;
  usedMs: number;
}

/** Returns the index at the end of a simple token, or undefined if the text has another form. */
export function indexOfToken(token: string): LogIndex | undefined {
  const digits = /^[^.]{1,100}\.(\d{1,15})$/.exec(token)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/**
 * The simple tokens that this member knows: random letters, a dot, and the index of their entry. Every member creates them
 * when it applies this entry. They are not stored, and each use prolongs a token only on the member that sees it.
 */
export class SimpleTokens {
  readonly #ttlMs: number;
  readonly #nowMs: () => number;
  readonly #sessions: Map<string, Session> = new Map();
  #sweepAtSize = 1024;

  constructor(ttlMs: number, nowMs: () => number) {
    this.#ttlMs = ttlMs;
    this.#nowMs = nowMs;
  }

  add(letters: string, index: LogIndex, user: string): void {
    const usedMs = this.#nowMs();
    if (this.#sessions.size >= this.#sweepAtSize) {
      this.#deleteIf((session) => usedMs - session.usedMs > this.#ttlMs);
      this.#sweepAtSize = Math.max(1024, 2 * this.#sessions.size);
    }
    if (indexOfToken(`${letters}.0`) === undefined) return;
    // etcd 3.4 ends a token with the index of its entry, and later versions with the one before.
    const session = { user, usedMs };
    this.#sessions.set(`${letters}.${index}`, session).set(`${letters}.${index - 1}`, session);
  }

  /** Returns the user of a valid token, and starts its time again. */
  use(token: string): string | undefined {
    const session = this.#sessions.get(token);
    const nowMs = this.#nowMs();
    if (session === undefined || nowMs - session.usedMs > this.#ttlMs) return undefined;
    session.usedMs = nowMs;
    return session.user;
  }

  /** Ends the tokens of one user, or of all. */
  end(user?: string): void {
    this.#deleteIf((session) => user === undefined || session.user === user);
  }

  #deleteIf(isOver: (session: Session) => boolean): void {
    for (const [token, session] of this.#sessions) if (isOver(session)) this.#sessions.delete(token);
  }
}
