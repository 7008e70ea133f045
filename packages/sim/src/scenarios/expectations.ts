/** Checks that several scenarios use. */
import { errorText, hexId } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { CheckId } from "../invariants/violation.ts";
import type { ScenarioCluster } from "./scenario-cluster.ts";

/** Returns "done", or the error message of a change of members. */
export async function changeOutcomeText(change: Promise<unknown>): Promise<string> {
  return await change.then(
    () => "done",
    (error: unknown) => errorText(error),
  );
}

const memberNames = (member: Member): string =>
  member.stateMachine.membership
    .list()
    .map(({ id }) => hexId(id))
    .join(" ");

/** Waits until the members have converged, and checks that they agree on the list of members. */
export async function expectSameMembers(cluster: ScenarioCluster): Promise<void> {
  await cluster.converged();
  const lists = new Set(cluster.world.runningMembers().map(memberNames));
  cluster.expect(lists.size === 1, "G9", `members differ: ${[...lists].join(" | ")}`);
}

/** Runs `during`, and checks that no election takes place. */
export async function expectNoElection(
  cluster: ScenarioCluster,
  id: CheckId,
  during: () => Promise<void>,
): Promise<void> {
  const [leader] = await cluster.ready();
  const { term } = cluster.member(leader);
  await during();
  cluster.expect(cluster.leaderNow() === leader && cluster.member(leader).term === term, id, "there was an election");
  await cluster.mustPut("after", "1");
  await cluster.converged();
}

export const peerUrlsOf = (name: string): readonly string[] => [`http://${name}:2380`];

/** Disables strict checks, which would refuse these changes of members. */
export const withoutStrictChecks = { overrides: { strictReconfigCheck: false } } as const;
