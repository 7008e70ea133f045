/** Finds a split brain that waits for the operator's choice of a branch. */
import { critical, type Finding } from "./finding.ts";
import type { Observation } from "./observation.ts";

/** The steps of these findings would drop the writes of one branch unseen. */
const replaced: ReadonlySet<Finding["code"]> = new Set([
  "data-differs",
  "different-clusters",
  "member-dead",
  "member-fenced",
  "member-isolated",
  "member-lagging",
  "members-disagree",
  "no-quorum",
  "split-cluster",
]);

/** Puts the choice in the place of the findings that it explains. */
export function withSplitBrain({ views }: Observation, findings: readonly Finding[]): Finding[] {
  const telling = views.filter(({ health }) => (health?.choice ?? "") !== "");
  const text = telling[0]?.health?.choice;
  if (text === undefined) return [...findings];
  const choice = critical("choice-waits", "", {
    title: "the cluster has a split brain, and waits for your choice of a branch",
    evidence: telling.map(
      ({ endpoint, health }) => `${endpoint.text} ${health?.hasQuorum === true ? "has a" : "has no"} quorum`,
    ),
    steps: [{ text }],
  });
  return [choice, ...findings.filter(({ code }) => !replaced.has(code))];
}
