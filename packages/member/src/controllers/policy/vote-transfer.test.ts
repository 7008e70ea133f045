import { newApplyRequest, newMemberEdit } from "@quorate/api";
import { expect, test } from "vitest";
import { MachineSet } from "../../testing/site.ts";

const namesFrom = (first: number, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `m${first + at}`);

async function expectWrite(site: MachineSet): Promise<void> {
  await site.clock.until(() => site.leader() !== undefined);
  expect(await site.settle(site.put(site.lead, "k", "v"))).toMatchObject({ kind: "put" });
}

test.each([
  [1, 12],
  [2, 3],
  [3, 2],
])("a cluster keeps three running voters while %i at a time are replaced %i times", async (count, rounds) => {
  const site = await MachineSet.of("m1 m2 m3", "");
  for (let oldest = 1; oldest <= count * rounds; oldest += count) {
    await site.arrive(...namesFrom(oldest + 3, count));
    await site.stop(...namesFrom(oldest, count));
    expect(site.voters).toBe(
      namesFrom(oldest + count, 3)
        .sort()
        .join(" "),
    );
    await expectWrite(site);
  }
});

test("a cluster keeps its quorum while an old machine is killed after each new one is ready", async () => {
  const site = await MachineSet.of("m1 m2 m3", "");
  for (let oldest = 1; oldest <= 6; oldest++) {
    await site.arrive(`m${oldest + 3}`);
    expect(site.voters).toBe(namesFrom(oldest, 3).join(" "));
    site.kill(`m${oldest}`);
    await expectWrite(site);
  }
  expect(site.actions[0]).toBe("--promote m4 --demote m1: succeeded: m1 is silent at the first start of m5");
});

test("a new machine is not ready before the swap of a voter that has just frozen with open connections", async () => {
  const site = await MachineSet.of("m1 m2 m3", "");
  site.node("m3").running.abandon();
  await site.arrive("m4");
  expect(site.voters).toBe("m1 m2 m4");
});

test("a spare that restarts during the reboot of a voter moves no vote", async () => {
  const site = await MachineSet.of("m1 m2 m3", "", "m4");
  await site.stop("m4");
  site.kill("m3");
  await site.settle((await site.boot("m4")).whenReady());
  expect(site.actions).toEqual([]);
});

test.each([
  ["m1", "m2", "m1", "m2"],
  ["a1 b1 c1", "a2", "c1", "a1 b1 c1"],
  ["a1 b1 c1", "c2", "a1 b1", "a1 c1 c2"],
])("with the voters %s and the spare %s, a stop of %s leaves the voters %s", async (voters, spare, stopped, after) => {
  const site = await MachineSet.of(voters, "", spare);
  await site.stop(...stopped.split(" "));
  await expectWrite(site);
  expect(site.voters).toBe(after);
});

test("in a rolling restart with a spare, all voters run at each time", async () => {
  const site = await MachineSet.of("m1 m2 m3", "", "m4");
  for (const name of namesFrom(1, 4)) {
    await site.stop(name);
    expect(site.voters).not.toContain(name);
    await site.settle((await site.boot(name)).whenReady());
  }
  expect([site.voters, site.actions.length]).toEqual(["m1 m2 m3", 4]);
});

test("members that all stop together move no vote, and do not wait for their time limit", async () => {
  const site = await MachineSet.of("m1 m2 m3", "", "m4");
  const sinceMs = site.clock.nowMs();
  await site.stop(...namesFrom(1, 4));
  expect(site.clock.nowMs() - sinceMs).toBeLessThan(2000);
  for (const name of namesFrom(1, 4)) await site.boot(name);
  await site.settle(Promise.all(site.up().map((member) => member.whenReady())));
  expect(site.actions).toEqual([]);
});

test("a voter hands its vote to a spare to which it has no connection yet", async () => {
  const site = await MachineSet.of("m1 m2 m3", "", "m4");
  site.cut("m3", "m4");
  await site.stop("m3");
  expect(site.voters).toBe("m1 m2 m4");
});

test("a voter stops although its leader does not answer", async () => {
  const site = await MachineSet.of("m1 m2 m3", "", "m4");
  site.connectMs = 60_000;
  await site.stop("m3");
  expect(site.actions).toEqual([]);
});

test("members start and stop under a leader that does not know the question", async () => {
  const site = await MachineSet.of("m1 m2 m3", "");
  const answer = site.lead.answerIdentity.bind(site.lead);
  site.lead.answerIdentity = (body) => answer(body.replace('{"votes"', '{"unknown"'));
  await site.arrive("m4");
  const sinceMs = site.clock.nowMs();
  await site.stop("m3");
  expect(site.clock.nowMs() - sinceMs).toBeLessThan(1000);
});

test("a machine that completes three voters has its vote when it is ready", async () => {
  const site = await MachineSet.of("m1 m2", "");
  await site.arrive("m3");
  expect(site.voters).toBe("m1 m2 m3");
});

test("a cluster grows beyond three voters when the spares have stayed for replace-after", async () => {
  const site = await MachineSet.of("m1 m2 m3", "replace-after=5s", "m4 m5");
  await site.clock.advance(3000);
  expect(site.voters).toBe("m1 m2 m3");
  await site.clock.advance(1500);
  expect(site.voters).toBe("m1 m2 m3 m4 m5");
});

test("with replace-after=never, a cluster grows beyond three voters after the advised command", async () => {
  const site = await MachineSet.of("m1 m2 m3", "replace-after=never", "m4 m5");
  const [, advised = ""] = /`quoratectl cluster set (.*)`/.exec(site.lead.policy.status()?.notes.join() ?? "") ?? [];
  await site.set(advised);
  await site.clock.advance(1000);
  expect(site.voters).toBe("m1 m2 m3 m4 m5");
});

test("a new machine is not ready before its vote, which a dead pending voter holds back", async () => {
  const site = await MachineSet.of("m1 m2", "");
  await site.clock.advance(6000);
  await site.settle(site.lead.changes.add([site.add("m9").url], false));
  const ready = (await site.join("m4")).whenReady().then(() => site.voters);
  await site.clock.advance(62_000);
  expect(await site.settle(ready)).toBe("m1 m2 m4");
});

test("a new machine is not ready while an operator's change keeps it from taking a vote", async () => {
  const site = await MachineSet.of("m1 m2 m3", "");
  await site.settle(site.lead.changes.addSpare([site.add("m4").url]));
  const edits = [{ ...newMemberEdit(), action: "add", member: "m9", peerUrls: [site.add("m9").url] }];
  await site.settle(site.lead.operations.apply({ ...newApplyRequest(), id: "op", edits, waitTimeoutMs: 10_000 }));
  await site.clock.advance(100);
  await site.settle((await site.boot("m4", "existing")).whenReady());
  await site.stop("m3");
  expect(site.voters).toBe("m1 m2 m4");
});

test.each([1300, 2100])("all voters transfer their votes although each question takes %i ms", async (ms) => {
  const site = await MachineSet.of("m1 m2 m3", "", "m4 m5 m6");
  site.connectMs = ms;
  await site.stop("m1", "m2", "m3");
  await expectWrite(site);
  expect(site.voters).toBe("m4 m5 m6");
});

const slowTimers = { electionMs: 5000, heartbeatMs: 250 };

test("with an election timeout of 5 s, a voter stops within 8 s next to a spare that has just lost its power", async () => {
  const site = await MachineSet.of("m1 m2 m3", "", "m4", slowTimers);
  site.node("m4").running.abandon();
  // The streams of a silent machine time out after this time.
  site.clock.startTimer(5000, () => site.isolate("m4"));
  await site.settle(site.node("m3").running.transferVoteAndLeadership(), 8000);
  expect(site.voters).toBe("m1 m2 m3");
});

test("with an election timeout of 5 s, a voter waits only 7 s for a leader that does not answer", async () => {
  const site = await MachineSet.of("m1 m2 m3", "", "m4", slowTimers);
  site.connectMs = 60_000;
  await site.settle(site.node("m3").running.transferVoteAndLeadership(), 7100);
  expect(site.actions).toEqual([]);
});

test("with an election timeout of 5 s, a voter transfers its vote although each question takes 4 s", async () => {
  const site = await MachineSet.of("m1 m2 m3", "", "m4", slowTimers);
  site.connectMs = 4000;
  await site.stop("m3");
  expect(site.voters).toBe("m1 m2 m4");
});

test("with an election timeout of 10 s, a stopping leader waits only 7 s for frozen followers", async () => {
  const site = await MachineSet.of("m1 m2 m3", "", "", { electionMs: 10_000, heartbeatMs: 500 });
  for (const name of ["m2", "m3"]) site.node(name).running.abandon();
  await site.settle(site.lead.transferVoteAndLeadership(), 7100);
  expect(site.nameOf(site.lead)).toBe("m1");
});
