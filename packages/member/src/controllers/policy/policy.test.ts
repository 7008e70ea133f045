import { noMember } from "@quorate/base";
import { expect, test } from "vitest";
import { MemoryCluster } from "../../testing/cluster.ts";
import { MachineSet } from "../../testing/site.ts";

test("a cluster grows from one to three to five voters, and gives none to standbys and further spares", async () => {
  const site = await MachineSet.of("a1", "voters=5");
  const seen = [];
  for (const name of ["b1", "s1", "c1", "a2", "b2", "c2"]) {
    await site.join(name);
    seen.push(site.voters.split(" ").length);
  }
  expect(seen).toEqual([1, 1, 3, 3, 5, 5]);
  expect(site.actions).toEqual([
    "--promote b1 --promote c1: succeeded: the members are enough for 3 voters",
    "--promote a2 --promote b2: succeeded: the members are enough for 5 voters",
  ]);
  expect(site.up().flatMap((one) => (one.isSpare ? one.options.name : []))).toEqual(["s1", "c2"]);
});

test("a silent voter swaps at the announced time, and swaps back after it is steady, later each time that it flaps", async () => {
  const site = await MachineSet.of("a1 b1 c1", "voters=3 replace-after=5s", "a2");
  const waits = [];
  for (let round = 0; round < 3; round++) {
    site.kill("c1");
    await site.clock.advance(4100);
    expect(site.lead.policy.status()).toMatchObject({
      next: "a2 takes the vote of c1",
      inMs: expect.closeTo(1000, -3),
    });
    await site.clock.advance(1500);
    expect(site.voters).toBe("a1 a2 b1");
    const back = await site.boot("c1");
    const sinceMs = site.clock.nowMs();
    await site.clock.until(() => back.isSpare);
    await site.clock.until(() => site.voters === "a1 b1 c1", 60_000);
    waits.push(Math.floor((site.clock.nowMs() - sinceMs) / 5000) * 5);
  }
  expect(waits).toEqual([10, 10, 20]);
  expect(site.actions[0]).toBe("--promote a2 --demote c1: succeeded: c1 is silent for 5s");
});

test("reboots that are shorter than replace-after move no vote, and the settings outlast them", async () => {
  const site = await MachineSet.of("a1 b1 c1", "voters=3 replace-after=5s", "a2 b2");
  for (const name of ["c1", "c1", "b1", "a1", "a2", "b2"]) {
    site.kill(name);
    await site.clock.advance(3500);
    await site.boot(name);
    await site.clock.advance(1500);
  }
  expect(site.actions).toEqual([]);
  expect((await site.settle(site.node("b2").running.settings.get())).map(({ value }) => value)).toEqual([
    "3",
    "5s",
    "",
    "off",
  ]);
});

test("the policy keeps an operator's swap until the operator sets voters again", async () => {
  const site = await MachineSet.of("a1 b1 c1", "voters=3", "a2");
  await site.apply("promote a2, demote c1");
  await site.clock.advance(12_000);
  expect([site.voters, site.node("c1").running.isSpare]).toEqual(["a1 a2 b1", true]);
  const [, advised = ""] = /`quoratectl cluster set (.*)`/.exec(site.lead.policy.status()?.notes.join() ?? "") ?? [];
  await site.set(advised);
  await site.clock.advance(1000);
  expect(site.voters).toBe("a1 b1 c1");
});

test.each([
  ["voters=5", "a1 b1 c1"],
  ["voters=3", "a1 b1 d1"],
])("with %s, two of five voters are demoted, and a third fails: the voters are %s", async (setting, voters) => {
  const site = await MachineSet.of("a1 b1 c1 d1 e1", `${setting} replace-after=1s`);
  await site.apply("demote d1, demote e1");
  site.kill("e1");
  site.kill("c1");
  await site.clock.advance(3000);
  expect(site.voters).toBe(voters);
});

test("a learner from etcd's API gets a slot next to spares, serves no clients, and gets no vote by itself", async () => {
  const site = await MachineSet.of("a1 b1 c1", "replace-after=1s", "s1 s2");
  await site.clock.advance(5000);
  const follower = site.node("b1").running;
  const learner = await site.join("d1", (urls) => follower.changes.add(urls, true));
  await expect(site.settle(follower.changes.add(["http://e1:2380"], true))).rejects.toMatchObject({
    code: "tooManyLearners",
    explanation: expect.stringContaining("d1"),
  });
  site.kill("c1");
  await site.clock.advance(3000);
  expect([site.voters, learner.publisher.isPublished, learner.isSpare]).toEqual(["a1 b1 c1", true, false]);
});

test("leader-zone moves the leadership once, and leaves a leader that an operator has chosen", async () => {
  const site = await MachineSet.of("a1 b1 c1", "leader-zone=b");
  const leaderAfter = (ms: number) => site.clock.advance(ms).then(() => site.lead.options.name);
  expect([await leaderAfter(8000), await leaderAfter(3000)]).toEqual(["a1", "b1"]);
  expect(site.actions).toEqual(['--move-leader b1: succeeded: leader-zone is "b"']);
  await site.settle(site.lead.settings.chooseLeader(site.node("c1").running.id));
  expect(await leaderAfter(12_000)).toBe("c1");
  await site.set("leader-zone=b");
  expect(await leaderAfter(1000)).toBe("b1");
});

test("an action whose spare fails ends soon, and an operator's change waits for it instead of being refused", async () => {
  const site = await MachineSet.of("a1", "voters=1", "b1 c1");
  await site.set("voters=3");
  await site.clock.until(() => site.lead.operations.running !== undefined);
  site.kill("c1");
  await site.apply("remove c1");
  expect(site.lead.operations.stored.map(({ state }) => state)).toEqual(["failed", "succeeded"]);
});

test("a spare that is cut off forgets its leader, as a follower does", async () => {
  const site = await MachineSet.of("a1", "voters=1", "b1");
  const spare = site.node("b1").running;
  site.isolate("b1");
  await site.clock.advance(2500);
  expect(spare.lead).toBe(noMember);
  site.heal();
  await site.clock.advance(500);
  expect(await site.settle(site.put(spare, "k", "v"))).toMatchObject({ kind: "put" });
});

test("spares join while an initial member is still starting", async () => {
  const site = new MachineSet();
  for (const name of ["a1", "b1", "c1"]) site.add(name);
  for (const name of ["a1", "b1"]) await site.boot(name);
  await site.clock.until(() => site.up().every(({ publisher }) => publisher.isPublished));
  for (const name of ["a2", "b2"]) await site.settle(site.lead.changes.addSpare([site.add(name).url]));
  const late = await site.boot("c1", "new", ["a1", "b1", "c1"]);
  await site.clock.until(() => late.publisher.isPublished);
  expect(late.stateMachine.membership.confState().learners).toHaveLength(2);
});

test("the policy rests while a member runs etcd", async () => {
  const site = await MachineSet.of("a1 b1 c1", "voters=3 replace-after=3s", "a2");
  site.kill("b1");
  site.node("b1").program = { server: "3.6.4" };
  await site.boot("b1");
  await site.clock.advance(1000);
  site.kill("c1");
  await site.clock.advance(6000);
  expect([site.actions, site.lead.policy.status()?.notes]).toEqual([[], [expect.stringContaining("rests")]]);
});

test("a cluster with etcd's flags has no policy, and refuses its settings", async () => {
  const cluster = await MemoryCluster.start(1);
  const { policy, settings } = cluster.node("m1").running;
  expect(policy.status()).toBeUndefined();
  await expect(cluster.settle(settings.set([{ name: "voters", value: "3" }]))).rejects.toMatchObject({
    code: "badSetting",
  });
});
