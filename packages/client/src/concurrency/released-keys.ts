/** The keys that a session has released. A late request or a restored backup can bring such a key back. */
import type { Session } from "./session.ts";

/** A session that takes a lock for each order or user must not grow without end. */
const keysMax = 10_000;

export class ReleasedKeys {
  /** The oldest comes first. */
  readonly #keys: Set<string> = new Set();

  add(key: string): void {
    this.#keys.delete(key);
    this.#keys.add(key);
    if (this.#keys.size <= keysMax) return;
    const [oldest = ""] = this.#keys;
    this.#keys.delete(oldest);
  }

  has(key: string): boolean {
    return this.#keys.has(key);
  }

  /** Also true if the key may have been forgotten. */
  mayHave(key: string): boolean {
    return this.#keys.has(key) || this.#keys.size === keysMax;
  }
}

const ofSessions: WeakMap<Session, ReleasedKeys> = new WeakMap();

export function releasedKeysOf(session: Session): ReleasedKeys {
  let keys = ofSessions.get(session);
  if (keys === undefined) ofSessions.set(session, (keys = new ReleasedKeys()));
  return keys;
}
