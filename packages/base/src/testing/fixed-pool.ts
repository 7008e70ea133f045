import { SharedMemoryBudget } from "../memory-budgets.ts";
import { largestLimits } from "../memory-limits.ts";
import { MemoryPool } from "../memory-pool.ts";

type BudgetName = "watches" | "openCalls" | "incompleteRequests" | "requests" | "responses";

/**
 * Returns a large pool in which the given budgets have fixed limits. A limit for responses also sets the reserve of the
 * pool, and a limit for incomplete requests leaves streams no extra room.
 */
export function poolWith(limits: Partial<Record<BudgetName, number>>): MemoryPool {
  const fixed = Object.entries(limits).map(([name, bytes]) => [name, new SharedMemoryBudget(bytes)] as const);
  const { responses, incompleteRequests } = limits;
  const sizes = {
    ...(responses !== undefined && { reserveBytes: responses }),
    ...(incompleteRequests !== undefined && { waitingMessagesBytes: 0 }),
  };
  return Object.assign(new MemoryPool(largestLimits.pool), Object.fromEntries(fixed), sizes);
}
