import type { LeaseId } from "@quorate/base";
import type { Client } from "@quorate/client";
import { mapAhead } from "@quorate/base";
import { decodeKeyValue, leaseOf } from "@quorate/mvcc";
import { decodeChanges, type Recorded } from "../format/events.ts";

const knownMax = 50_000;
const idleMsMax = 600_000;
const callsMax = 64;

/** Asks for the granted time of leases, which events do not contain. */
export class LeaseTimes {
  readonly #client: Pick<Client, "leaseTimeToLive">;
  readonly #onUnanswered: () => void;
  readonly #known: Map<LeaseId, { readonly seconds: number; readonly usedMs: number }> = new Map();

  constructor(client: Pick<Client, "leaseTimeToLive">, onUnanswered: () => void) {
    this.#client = client;
    this.#onUnanswered = onUnanswered;
  }

  /** Never fails, because the last events of a lost cluster matter most. @returns `leases` of `Events`. */
  async of(revisions: readonly Recorded[]): Promise<Map<LeaseId, number>> {
    if (this.#known.size > knownMax) this.#known.clear();
    const rows = revisions
      .flatMap(({ changes }) => decodeChanges(changes).map(({ row }) => row))
      .filter((row) => leaseOf(row) !== 0n);
    const times = new Map(rows.map((row) => [leaseOf(row), this.#known.get(leaseOf(row))?.seconds ?? 0]));
    // A client may grant an ID again, with another time. The keys of the earlier lease have ended, so it creates them again.
    const unsure = rows.filter((row) => !this.#known.has(leaseOf(row)) || decodeKeyValue(row).version === 1);
    const unknown = new Set(unsure.map((row) => leaseOf(row)));
    const ask = async (id: LeaseId) => [id, (await this.#client.leaseTimeToLive(id)).grantedTtl] as const;
    try {
      for await (const [id, seconds] of mapAhead(unknown, callsMax, ask)) {
        if (seconds > 0) times.set(id, seconds);
      }
    } catch {
      this.#onUnanswered();
    }
    for (const [id, seconds] of times) {
      const usedMs = Math.max(revisions.at(-1)?.atMs ?? 0, this.#known.get(id)?.usedMs ?? 0);
      if (seconds > 0) this.#known.set(id, { seconds, usedMs });
    }
    return times;
  }

  /** No event tells the end of a lease, so this forgets the idle ones. The target has their times by now. */
  onShipped(lastMs: number): void {
    for (const [id, { usedMs }] of this.#known) if (lastMs - usedMs > idleMsMax) this.#known.delete(id);
  }
}
