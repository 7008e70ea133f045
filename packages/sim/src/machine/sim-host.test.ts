/** Mounts and addresses that change under a process of `quorate start`. */
import { expect, test } from "vitest";
import { simulateInit } from "../stories/commands.ts";
import { holds } from "../stories/machine.ts";
import { Site } from "../stories/site.ts";
import { drive } from "../time/drive.ts";

/** Runs `script` on a cluster of three with the key `k`. No process may exit. Returns the timeline. */
async function withCluster(script) {
  const lines = [];
  const site = new Site(1, "start", (line) => lines.push(line));
  const machines = [1, 2, 3].map(() => site.addMachine());
  const serves = async (machine) => {
    expect(await site.until(() => machine.isReady && holds(machine.member, "k"), 20_000), lines.join("\n")).toBe(true);
  };
  let isOver = false;
  const run = (async () => {
    for (const machine of machines) machine.setSeedPeers(machines);
    for (const machine of machines) machine.turnOn();
    await site.sleep(site.plan.electionMs);
    await simulateInit(site, { seedPeers: machines });
    await site.settle();
    await site.put(machines[0], "k");
    await serves(machines[2]);
    await site.sleep(2 * site.plan.backendBatchMs);
    await script({ site, m1: machines[0], m3: machines[2], serves });
  })().finally(() => {
    isOver = true;
  });
  await Promise.all([run, drive({ step: () => !isOver && site.scheduler.step(), settle: () => undefined })]);
  expect(site.failure).toBeUndefined();
  expect(machines.map(({ exitedUs }) => exitedUs)).toEqual([-1, -1, -1]);
  return lines.join("\n");
}

test("a member whose directory an empty volume hides joins again, and its hidden files stay", async () => {
  const timeline = await withCluster(async ({ site, m3, serves }) => {
    const { id } = m3.member;
    const hidden = m3.mount(undefined);
    await site.until(() => m3.member?.id !== id);
    await serves(m3);
    expect(m3.member.id).not.toBe(id);
    expect([...hidden.files.seen.get("data").seen.keys()]).toEqual(["member"]);
  });
  expect(timeline).toMatch(/m3 chooses its settings again: \/ is another directory than before/);
});

test("a machine only waits after a copy of its own files was mounted over them", async () => {
  await withCluster(async ({ site, m3 }) => {
    m3.mount(m3.image());
    await site.sleep(5000);
    expect(m3.member).toBeUndefined();
    expect(m3.waiting.reason).toMatch(/A copy of its files has taken their place/);
  });
});

test("a member moves to the new address of its machine, and keeps its ID", async () => {
  await withCluster(async ({ site, m1, m3, serves }) => {
    const { id } = m3.member;
    m3.setAddress("new");
    const urlsAtM1 = () => m1.member.stateMachine.membership.get(id).peerUrls;
    await site.until(() => urlsAtM1().includes(m3.url), 20_000);
    expect(urlsAtM1()).toEqual(["http://new:2380"]);
    await serves(m3);
  });
});

test("a member that loses its address keeps running, but does not start without it", async () => {
  const timeline = await withCluster(async ({ site, m3, serves }) => {
    const { member } = m3;
    m3.setAddress(undefined);
    await site.sleep(3000);
    expect(m3.member).toBe(member);
    m3.turnOff();
    m3.turnOn();
    await site.sleep(3000);
    expect(m3.member).toBeUndefined();
    expect(m3.waiting.reason).toMatch(/does not have the stored address of its member, m3/);
    m3.setAddress("m3");
    await serves(m3);
    expect(m3.member.id).toBe(member.id);
  });
  expect(timeline).toMatch(/m3 chooses its settings again: the address of this machine is now m3/);
});

test.each([
  [true, "m3"],
  [false, "m3.lan"],
])("a member that starts as m3.lan with isNameDefault=%s publishes the name %s", async (isNameDefault, name) => {
  await withCluster(async ({ m3, serves }) => {
    m3.turnOff();
    m3.nextStart = { name: "m3.lan", isNameDefault };
    m3.turnOn();
    await serves(m3);
    expect(m3.member.stateMachine.membership.get(m3.member.id).name).toBe(name);
  });
});
