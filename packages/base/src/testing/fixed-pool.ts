import { SharedMemoryBudget } from "../memory-budgets.ts";
import { largestLimits } from "../memory-limits.ts";
import { MemoryPool } from "../memory-pool.ts";

type BudgetName = "watches" | "openCalls" | "incompleteRequests" | "requests" | "responses";

/**
 * Returns a large pool in which some budgets have a fixed limit, whatever the others hold. The limit for responses also
 * stands for the reserve of the pool.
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
