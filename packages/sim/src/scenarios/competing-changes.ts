/** Concurrent changes of members: M01 to M03, M07 to M09. */
import type { Member } from "@quorate/member";
import { expectSameMembers, withoutStrictChecks, changeOutcomeText, peerUrlsOf } from "./expectations.ts";
import type { Scenario, ScenarioCluster } from "./scenario-cluster.ts";

/**
 * The schedule of the bug in single-server changes that Ongaro published in 2015: a leader appends a change that no
 * other member gets, the next leader commits another change, and the first leader returns.
 */
async function competingLeaders(
  cluster: ScenarioCluster,
  first: (at: Member) => Promise<unknown>,
  second: (at: Member) => Promise<unknown>,
): Promise<void> {
  const [one] = await cluster.readyForChanges();
  await cluster.mustPut("a", "1");
  cluster.isolate(one);
  const lonely = changeOutcomeText(first(cluster.member(one)));
  const two = await cluster.anotherLeader(one);
  await cluster.mustPut("b", "2");
  await changeOutcomeText(second(cluster.member(two)));
  await cluster.mustPut("c", "3");
  // The first leader cannot replace what the others have committed.
  cluster.heal();
  await cluster.wait(3_000);
  await cluster.mustPut("d", "4");
  await lonely;
  await expectSameMembers(cluster);
  for (const [key, value] of [
    ["a", "1"],
    ["b", "2"],
    ["c", "3"],
    ["d", "4"],
  ] as const) {
    cluster.expect(
      (await cluster.get(await cluster.leader(), key)) === value,
      "G2",
      `the acknowledged write of ${key} is lost`,
    );
  }
}

const addAndRemove: Scenario = {
  id: "M01",
  title: "an addition on a former leader and a removal on the next one never lead to two leaders",
  members: 4,
  options: withoutStrictChecks,
  run: (cluster) =>
    competingLeaders(
      cluster,
      (at) => at.changes.add(peerUrlsOf("m5"), false),
      (at) =>
        at.changes.remove(
          cluster.world.runningMembers().find(({ id }) => id !== at.id && id !== cluster.world.nodes[0]?.member?.id)
            ?.id ?? at.id,
        ),
    ),
};

const addAndAdd: Scenario = {
  id: "M02",
  title: "a committed log contains at most one of two additions by competing leaders",
  members: 4,
  options: withoutStrictChecks,
  run: (cluster) =>
    competingLeaders(
      cluster,
      (at) => at.changes.add(peerUrlsOf("m5"), true),
      (at) => at.changes.add(peerUrlsOf("m6"), true),
    ),
};

const removeAndRemove: Scenario = {
  id: "M03",
  title: "two removals by competing leaders never lead to two leaders",
  members: 5,
  options: withoutStrictChecks,
  run: (cluster) => {
    const victim = (at: Member, index: number): bigint =>
      at.stateMachine.membership.list().filter(({ id }) => id !== at.id)[index]?.id ?? at.id;
    return competingLeaders(
      cluster,
      (at) => at.changes.remove(victim(at, 0) as Member["id"]),
      (at) => at.changes.remove(victim(at, 1) as Member["id"]),
    );
  },
};

const twoAtOnce: Scenario = {
  id: "M07",
  title: "two simultaneous additions are committed one after the other, or one is refused",
  members: 3,
  options: withoutStrictChecks,
  run: async (cluster) => {
    const [leader, a, b] = await cluster.ready();
    const first = changeOutcomeText(cluster.member(a).changes.add(peerUrlsOf("m4"), true));
    await cluster.wait(1);
    const second = changeOutcomeText(cluster.member(b).changes.add(peerUrlsOf("m5"), true));
    const outcomes = [await first, await second];
    await expectSameMembers(cluster);
    const added = cluster.member(leader).stateMachine.membership.list().length - 3;
    const done = outcomes.filter((outcome) => outcome === "done").length;
    // Only one learner is allowed, so members refuse the second one when they apply it.
    cluster.expect(done === 1 && added === 1, "M07", `${outcomes.join(" | ")}: ${added} were added`);
  },
};

const sameAdditionTwice: Scenario = {
  id: "M08",
  title: "an addition that is repeated on the next leader is applied once",
  members: 3,
  options: withoutStrictChecks,
  run: async (cluster) => {
    const [leader] = await cluster.ready();
    cluster.isolate(leader);
    const lost = changeOutcomeText(cluster.member(leader).changes.add(peerUrlsOf("m4"), true));
    const second = await cluster.anotherLeader(leader);
    const again = changeOutcomeText(cluster.member(second).changes.add(peerUrlsOf("m4"), true));
    cluster.heal();
    await again;
    await lost;
    await expectSameMembers(cluster);
    const members = cluster.member(second).stateMachine.membership.list();
    const count = members.filter(({ peerUrls }) => peerUrls.includes("http://m4:2380")).length;
    cluster.expect(count === 1, "M08", `${count} members have the URL of m4`);
  },
};

const judgedAtApply: Scenario = {
  id: "M09",
  title: "all members reject the second of two equal additions when they apply it",
  members: 3,
  options: withoutStrictChecks,
  run: async (cluster) => {
    const [, a, b] = await cluster.ready();
    const outcomes = await Promise.all([
      changeOutcomeText(cluster.member(a).changes.add(peerUrlsOf("m4"), true)),
      changeOutcomeText(cluster.member(b).changes.add(peerUrlsOf("m4"), true)),
    ]);
    await expectSameMembers(cluster);
    cluster.expect(outcomes.filter((outcome) => outcome === "done").length === 1, "M09", outcomes.join(" | "));
    cluster.expect(cluster.member(a).stateMachine.membership.list().length === 4, "M09", "not one member was added");
    await cluster.mustPut("after", "1");
  },
};

export const competingChangeScenarios: readonly Scenario[] = [
  addAndRemove,
  addAndAdd,
  removeAndRemove,
  twoAtOnce,
  sameAdditionTwice,
  judgedAtApply,
];
