/** m1, m2 and m3 stand in three zones, and m4 replaces m3 in its zone. In each phase, a zone fails. */
import { afterEach, describe, expect, test } from "vitest";
import { ownBinary, runProgram, scaled, Scope, type ServerMember, waitFor } from "../support/index.ts";
import { accepted } from "./support/advice.ts";
import { holdJoint } from "./support/hold-joint.ts";
import { clientOf, expectMembers, startZones } from "./support/operations.ts";
import { KvClient } from "./support/kv-client.ts";
import { Writers } from "./support/writers.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

type Three = [ServerMember, ServerMember, ServerMember];

async function untilJoint() {
  const cluster = await startZones(scope);
  const [m1, m2, m3] = cluster.members as Three;
  const m4 = await cluster.join();
  const client = clientOf(scope, [m1, m2]);
  await accepted(m1, `member replace m3 m4=${m4.peerUrl}@c --yes --no-wait`);
  const isJoint = async (): Promise<true | undefined> =>
    (await client.clusterStatus()).members.some(({ half }) => half === "outgoing") || undefined;
  const enter = async (): Promise<void> => {
    holdJoint(scope, m3);
    m4.startJoining([m1.clientUrl], "--zone=c");
    await waitFor("the joint configuration", isJoint, { intervalMs: 5 });
  };
  return { m1, m2, m3, m4, client, enter };
}

/** The zones that fail at the small scale. The joint phase has two majorities, so it loses a staying and the changing zone. */
const zonesOfPhases = { waiting: ["a"], "catching up": ["c"], joint: ["b", "c"], final: ["a"] };
const cases = Object.entries(zonesOfPhases).flatMap(([phase, zones]) =>
  scaled(zones, ["a", "b", "c"]).map((zone) => [phase, zone] as const),
);

describe("the zone swap", () => {
  test.each(cases)("writes go on if, in the phase %s of a zone swap, zone %s is killed", async (phase, zone) => {
    const { m1, m2, m3, m4, enter } = await untilJoint();
    const writers = new Writers(
      [m1, m2, m3, m4].map(({ clientUrl }) => clientUrl),
      "w/",
      4,
      scaled(40, 5),
    );
    scope.defer(() => writers.stop());
    if (phase === "catching up")
      await m4.startJoining([m1.clientUrl], "--zone=c").waitForOutput(/serving peer traffic/);
    else if (phase !== "waiting") await enter();
    if (phase === "final") await m4.process.waitForOutput(/Operation \w+ succeeded/);

    const victims = (zone === "a" ? [m1] : zone === "b" ? [m2] : [m3, m4]).filter(
      (one) => one.started && one.process.exit === undefined,
    );
    await Promise.all(victims.map((one) => one.kill()));
    const before = writers.count;
    await waitFor("writes without the zone", () => writers.count > before + 50 || undefined, { timeoutMs: 60_000 });

    for (const victim of victims) victim.start();
    if (!m4.started) m4.startJoining([m1.clientUrl, m2.clientUrl], "--zone=c");
    await m1.ready();
    await expectMembers(m1, "m1 m2 m4");
    await writers.stop();
    await m4.ready();
    const reader = new KvClient(m4.clientUrl);
    scope.defer(() => reader.close());
    expect(writers.missingFrom(await reader.withPrefix("w/"))).toEqual([]);
  });

  test("a backup from a joint configuration restores, and the leaving member can force a new cluster", async () => {
    const { m1, m2, m3, m4, client, enter } = await untilJoint();
    await client.put({ key: Buffer.from("k"), value: Buffer.from("v") });
    await enter();
    await Promise.all([m2.kill(), m3.kill(), m4.kill()]);
    // The leader misses a member after two heartbeats.
    await expect
      .poll(() => accepted(m1, "member status"), { timeout: 10_000 })
      .toMatch(/^NO QUORUM.*The configuration is joint/s);
    const backup = `${scope.dir()}/backup.db`;
    await accepted(m1, `snapshot save ${backup} --consistency s`);
    await m1.kill();

    m3.flags.push("--force-new-cluster");
    m3.start();
    await m3.ready();
    await expectMembers(m3, "m3");
    expect(await accepted(m3, "get k --print-value-only")).toBe("v\n");
    await m3.kill();

    const dataDir = `${scope.dir()}/restored`;
    const flags = [
      "--name=m1",
      `--initial-cluster=m1=${m1.peerUrl}`,
      `--initial-advertise-peer-urls=${m1.peerUrl}`,
      `--data-dir=${dataDir}`,
    ];
    expect((await runProgram(ownBinary("quorateutl"), ["snapshot", "restore", backup, ...flags])).code).toBe(0);
    m1.flags.push(...flags);
    m1.start();
    await m1.ready();
    await expectMembers(m1, "m1");
    expect(await accepted(m1, "get k --print-value-only")).toBe("v\n");
  });
});
