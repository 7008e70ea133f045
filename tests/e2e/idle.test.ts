import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { pause, Scope, ServerCluster, waitFor } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

let cluster;
beforeAll(async () => {
  cluster = await ServerCluster.start(scope, { program: "quorate" });
  await pause(9000);
});

const wakeUps = ({ process }) =>
  Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(readFileSync(`/proc/${process.pid}/status`, "utf8"))[1]);

const sockets = ({ process }) =>
  readdirSync(`/proc/${process.pid}/fd`)
    .map((name) => readlinkSync(`/proc/${process.pid}/fd/${name}`))
    .filter((target) => target.startsWith("socket:"));

async function metric(member, name) {
  const lines = (await (await fetch(`${member.clientUrl}/metrics`)).text()).split("\n");
  return Number(lines.find((line) => line.startsWith(`${name} `))?.slice(name.length));
}

test("an idle member wakes fewer than 80 times a second, and keeps the connections of its probes", async () => {
  const startedMs = performance.now();
  const before = cluster.members.map((member) => ({ wakeUps: wakeUps(member), sockets: sockets(member) }));
  await pause(9000);
  for (const [at, member] of cluster.members.entries()) {
    const count = wakeUps(member) - before[at].wakeUps;
    expect(count / ((performance.now() - startedMs) / 1000)).toBeLessThan(80);
    // A few other connections may be new. Probes without reuse would replace four.
    expect(sockets(member).filter((socket) => !before[at].sockets.includes(socket)).length).toBeLessThan(3);
  }
});

test("a follower of an idle cluster learns twice that another one hangs, and that one reports its delay", async () => {
  const leader = await cluster.leader();
  const [witness, hanging] = cluster.members.filter((member) => member !== leader);
  const tolerance = (count) =>
    waitFor(
      `a tolerance of ${count}`,
      async () => (await metric(witness, "quorate_cluster_can_lose_members")) === count || undefined,
      { timeoutMs: 60_000 },
    );
  for (let round = 0; round < 2; round++) {
    hanging.process.signal("SIGSTOP");
    await tolerance(0);
    hanging.process.signal("SIGCONT");
    await tolerance(1);
    if (round === 0) await pause(5000);
  }
  const longest = await metric(hanging, 'quorate_event_loop_delay_seconds{quantile="1"}');
  expect(longest).toBeGreaterThan(1);
  expect(await metric(hanging, 'quorate_event_loop_delay_seconds{quantile="0.5"}')).toBeLessThan(longest / 2);
});
