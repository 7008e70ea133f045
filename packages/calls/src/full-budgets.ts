import type { Clock, Logger, SharedMemoryBudget } from "@quorate/base";
import { clientFields } from "./client-names.ts";

/** A client can be refused thousands of times a second. */
const repeatMs = 10_000;

/** Names the largest holder in the log whenever one of these memory budgets refuses a client, or lets it wait. */
export function logWhenFull(
  budgets: Readonly<Record<string, SharedMemoryBudget>>,
  { logger, clock }: { readonly logger: Logger; readonly clock: Clock },
): void {
  for (const [name, budget] of Object.entries(budgets)) {
    let nextMs = Number.NEGATIVE_INFINITY;
    budget.onFull = () => {
      const largest = clock.nowMs() < nextMs ? undefined : budget.largest();
      if (largest === undefined) return;
      nextMs = clock.nowMs() + repeatMs;
      logger.log("warn", "clients have filled a memory budget; this connection uses the most, and is held back first", {
        account: name,
        ...clientFields(largest.peer, largest.peer.lastUser),
        held: largest.bytes,
        used: budget.bytes,
        limit: budget.bytesMax,
      });
    };
  }
}
