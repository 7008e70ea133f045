import { badLineScenarios } from "./bad-lines.ts";
import { clockScenarios } from "./clocks.ts";
import { crashScenarios } from "./crashes.ts";
import { diskScenarios } from "./disks.ts";
import { leadershipTransferScenarios } from "./leadership-transfers.ts";
import { identityScenarios } from "./identity.ts";
import { jointScenarios } from "./joint.ts";
import { leaderChangeScenarios } from "./leader-changes.ts";
import { learnerScenarios } from "./learners.ts";
import { leavingScenarios } from "./leaving.ts";
import { partitionScenarios } from "./partitions.ts";
import { pendingChangeScenarios } from "./pending-changes.ts";
import { readScenarios } from "./reads.ts";
import { competingChangeScenarios } from "./competing-changes.ts";
import { slowJoinScenarios } from "./slow-joins.ts";
import { snapshotScenarios } from "./snapshots.ts";
import { timelineScenarios } from "./timelines.ts";
import type { Scenario } from "./scenario-cluster.ts";

/** All scenarios of the fault catalogue that the simulator plays. */
export const catalogue: readonly Scenario[] = [
  ...competingChangeScenarios,
  ...pendingChangeScenarios,
  ...leavingScenarios,
  ...learnerScenarios,
  ...slowJoinScenarios,
  ...jointScenarios,
  ...identityScenarios,
  ...timelineScenarios,
  ...partitionScenarios,
  ...badLineScenarios,
  ...readScenarios,
  ...leaderChangeScenarios,
  ...leadershipTransferScenarios,
  ...snapshotScenarios,
  ...diskScenarios,
  ...clockScenarios,
  ...crashScenarios,
];

/** Returns a scenario with all its variants for an ID like `M24`, or a single variant. Ignores case. */
export function scriptsOf(id: string): Scenario[] {
  const wanted = id.toUpperCase();
  const variants = catalogue.filter((scenario) => scenario.id.slice(0, 3) === wanted);
  return variants.length > 0 ? variants : catalogue.filter((scenario) => scenario.id.toUpperCase() === wanted);
}
