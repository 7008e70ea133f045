import type { ScenarioCluster } from "./scenario-cluster.ts";

/** Adds a member through `at`, starts it, and waits until it follows the leader as a voter or learner. */
export async function join(cluster: ScenarioCluster, at: string, name: string, isLearner = false): Promise<void> {
  const node = cluster.world.nodes.find((other) => other.name === name) ?? cluster.machine(name);
  await cluster.member(at).changes.add([node.url], isLearner);
  node.initialCluster = { state: "existing", cluster: cluster.world.clusterAsSeenBy(cluster.member(at)) };
  node.boot();
  await cluster.until(`${name} to run`, () => {
    // The other members may not have applied the addition yet. A supervisor would restart the new member.
    if (node.downReason === "refused") node.boot();
    return node.isUp;
  });
  await cluster.until(
    `${name} to follow`,
    () => node.member?.lead !== 0n && node.member?.publisher.isPublished === true,
  );
  await cluster.until(`${name} to get its role`, () => node.member?.isLearner === isLearner);
}
