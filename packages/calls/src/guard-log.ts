import { type CallPeer, type Clock, type Logger, type MemoryPool, LogThrottle } from "@quorate/base";
import { clientFields, remoteOf } from "./client-names.ts";

/** A client can be refused thousands of times a second. */
const repeatMs = 10_000;

/** Names the client and the limit in the log whenever a guard acts, at a bounded rate. */
export class GuardLog {
  readonly #logger: Logger;
  readonly #fullBudgets: LogThrottle;
  readonly #logThrottle: LogThrottle;

  constructor({ logger, clock }: { readonly logger: Logger; readonly clock: Clock }) {
    this.#logger = logger;
    this.#fullBudgets = new LogThrottle(() => clock.nowMs(), repeatMs);
    this.#logThrottle = new LogThrottle(() => clock.nowMs());
  }

  /** Names the largest holder whenever a budget of the pool refuses a client, or lets it wait. */
  follow(pool: MemoryPool): void {
    for (const [account, budget] of Object.entries(pool.budgets)) {
      budget.onFull = () => {
        const largest = this.#fullBudgets.hasPassed(account) ? undefined : budget.largest();
        if (largest === undefined || !this.#fullBudgets.passes(account)) return;
        const { peer, bytes: held } = largest;
        this.#logger.log(
          "warn",
          "clients have filled a memory budget; this connection uses the most, and is held back first",
          { account, ...clientFields(peer, peer.lastUser), held, used: budget.bytes, limit: budget.bytesMax },
        );
      };
    }
  }

  /** The caller limits the rate. @param peer the client of one of the responses. */
  readonly onDropped = ({ answers, bytes, peer }: { answers: number; bytes: number; peer: CallPeer }): void => {
    this.#logger.log("warn", "dropped responses that clients did not read", {
      answers,
      bytes,
      "remote-addr": remoteOf(peer),
      advice: "read each response, or request smaller ranges with --limit",
    });
  };

  readonly onDisconnected = (peer: CallPeer, reason: string): void => {
    if (!this.#logThrottle.passes(`${peer.address} ${reason}`)) return;
    this.#logger.log("warn", "closed a client connection", { ...clientFields(peer, peer.lastUser), reason });
  };

  /** @param reason which limit the connections have reached. */
  onRefused(peer: CallPeer, connectionsMax: number, reason: string): void {
    if (!this.#logThrottle.passes("")) return;
    const fields = { ...clientFields(peer), "max-connections": connectionsMax, reason };
    this.#logger.log("warn", "refused a client connection", fields);
  }
}
