import type { LeaseId } from "@quorate/base";
import type { Client } from "@quorate/client";
import { leaseOf } from "@quorate/mvcc";
import { decodeChanges, type Recorded } from "../format/events.ts";
import { mapAhead } from "../work.ts";

const knownMax = 50_000;
const callsMax = 64;

/** Asks for the granted time of leases, which events do not contain. */
export class LeaseTimes {
  readonly #client: Pick<Client, "leaseTimeToLive">;
  readonly #onUnanswered: () => void;
  readonly #known: Map<LeaseId, number> = new Map();

  constructor(client: Pick<Client, "leaseTimeToLive">, onUnanswered: () => void) {
    this.#client = client;
    this.#onUnanswered = onUnanswered;
  }

  /** Never fails, because the last events of a lost cluster matter most. @returns `leases` of `Events`. */
  async of(revisions: readonly Recorded[]): Promise<Map<LeaseId, number>> {
    if (this.#known.size > knownMax) this.#known.clear();
    const ids = revisions.flatMap(({ changes }) => decodeChanges(changes).map(({ row }) => leaseOf(row)));
    const times = new Map(ids.filter((id) => id !== 0n).map((id) => [id, this.#known.get(id) ?? 0]));
    const unknown = [...times.keys()].filter((id) => !this.#known.has(id));
    const ask = async (id: LeaseId) => [id, (await this.#client.leaseTimeToLive(id)).grantedTtl] as const;
    try {
      for await (const [id, seconds] of mapAhead(unknown, callsMax, ask)) {
        times.set(id, seconds);
        if (seconds > 0) this.#known.set(id, seconds);
      }
    } catch {
      this.#onUnanswered();
    }
    return times;
  }
}
