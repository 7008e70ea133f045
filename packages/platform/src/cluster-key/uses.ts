/** Remembers when each user has last used each generation of the cluster key. */
import { type Revocable, type Revocation, revocationOf } from "./revocations.ts";

/** For each generation. Above this, the user who has been away for the longest time is forgotten. */
const usersMax = 1000;
/** For each user. */
const certificatesMax = 16;

export interface Use {
  /** Empty for credentials without one. */
  readonly user: string;
  /** Of the latest connection. */
  readonly address: string;
  readonly connections: number;
  /** 0 while a connection is open. */
  readonly agoMs: number;
}

interface Entry {
  /** The latest ones with which the user has connected. */
  certificates: readonly Revocable[];
  address: string;
  connections: number;
  endedMs: number;
}

export class Uses {
  readonly #nowMs: () => number;
  readonly #startedMs: number;
  /** By the fingerprint of the generation, and by user. */
  readonly #entries: Map<string, Map<string, Entry>> = new Map();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#startedMs = nowMs();
  }

  /** Nothing is known of the time before. */
  get watchedMs(): number {
    return Math.round(this.#nowMs() - this.#startedMs);
  }

  /** Counts a connection until the result is called. */
  begin(fingerprint: string, certificate: Revocable, address: string): () => void {
    const { user = "" } = certificate;
    const users = this.#entries.get(fingerprint) ?? new Map<string, Entry>();
    const entry = users.get(user) ?? { certificates: [], address, connections: 0, endedMs: 0 };
    const others = entry.certificates.filter(({ id }) => id !== certificate.id);
    entry.certificates = [...others, certificate].slice(-certificatesMax);
    entry.address = address;
    entry.connections += 1;
    this.#entries.set(fingerprint, users.set(user, entry));
    return () => {
      entry.connections -= 1;
      entry.endedMs = this.#nowMs();
      // The order of the map is that of the ends.
      users.delete(user);
      for (const [name, { connections }] of users) {
        if (users.size < usersMax) break;
        if (connections === 0) users.delete(name);
      }
      users.set(user, entry);
    };
  }

  /** Leaves out each user whose certificates are all revoked. */
  of(fingerprint: string, revocations: readonly Revocation[] = []): Use[] {
    const valid = [...(this.#entries.get(fingerprint) ?? [])].filter(([, { certificates }]) =>
      certificates.some((one) => revocationOf(revocations, one) === undefined),
    );
    return valid.map(([user, { address, connections, endedMs }]) => ({
      user,
      address,
      connections,
      agoMs: connections > 0 ? 0 : Math.round(this.#nowMs() - endedMs),
    }));
  }
}
