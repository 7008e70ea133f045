/** Finds clients that fill the memory which all clients of a member share. */
import type { RuleContext } from "./rule-context.ts";
import { type Finding, warning } from "./finding.ts";

export function memoryBudgetFindings(c: RuleContext): Finding[] {
  return c.observation.members.flatMap(({ label, view }) => {
    const holders = view?.metrics?.samples("quorate_memory_account_largest_holder_ratio") ?? [];
    if (holders.length === 0) return [];
    return warning("account-nearly-full", label, {
      title: `clients have nearly filled a memory budget of ${label}, so the largest holder waits or is refused`,
      evidence: holders.map(
        ({ labels, value }) =>
          `${labels["account"]}: the connection from ${labels["remote"]} holds ${Math.round(100 * value)} %`,
      ),
      steps: [
        { text: "Find the client's name and its keys.", command: c.ctl(["top"]) },
        { text: "Restart or fix that client. If it needs that much, raise --memory-limit of the member." },
      ],
    });
  });
}
