/** How long clients and operators wait when members fail, start or stop. */
import { join } from "node:path";
import type * as Embed from "@quorate/hosted/embed";
import type * as Testing from "@quorate/hosted/test-cluster";
import { Writers } from "../../e2e/support/writers.ts";
import { freePorts, pause, ServerCluster, type ServerMember, startFront, waitFor } from "../../support/index.ts";
import { newDataDir } from "../bench-data.ts";
import { built } from "../library.ts";
import { withClient } from "../member-calls.ts";
import { durationMs, startCluster, type Trial } from "./trial.ts";

const key = Buffer.from("k");

/** Returns the longest time in which none of eight writers gets an acknowledgement, from the start of `action` on. */
export async function writePauseMs({ endpoints }: ServerCluster, action: () => Promise<unknown>): Promise<number> {
  const writers = new Writers(endpoints, "w/");
  try {
    await waitFor("the first writes", () => writers.count > 200);
    const startedMs = performance.now();
    await action();
    const { count } = writers;
    await waitFor("writes to continue", () => writers.count > count + 200);
    return writers.longestGapMs(startedMs);
  } finally {
    await writers.stop();
  }
}

async function leaderFirst(cluster: ServerCluster): Promise<[ServerMember, ServerMember, ServerMember]> {
  const leader = await cluster.leader();
  return [leader, ...(cluster.members.filter((member) => member !== leader) as [ServerMember, ServerMember])];
}

/** Returns NaN if the sample is missing. */
async function metric({ clientUrl }: ServerMember, name: string): Promise<number> {
  const lines = (await (await fetch(`${clientUrl}/metrics`)).text()).split("\n");
  return Number(lines.find((line) => line.startsWith(`${name} `))?.slice(name.length));
}

export async function failover({ scope, expectBelow }: Trial): Promise<void> {
  const cluster = await startCluster(scope);
  // A leader that stops transfers the leadership, so no follower has to wait for an election timeout.
  for (const [end, boundMs] of [
    ["kill", 3000],
    ["stop", 1000],
  ] as const) {
    const leader = await cluster.leader();
    expectBelow(
      `pause of writes at a ${end} of the leader, ms`,
      await writePauseMs(cluster, () => leader[end]()),
      boundMs,
    );
    leader.start();
    await cluster.ready();
  }
  const stopMs = await durationMs(() => Promise.all(cluster.members.map((member) => member.stop())));
  expectBelow("stop of all members at once, ms", stopMs, 1200);
}

export async function frozen({ scope, expectBelow }: Trial): Promise<void> {
  const [leader, witness, victim] = await leaderFirst(await startCluster(scope));
  scope.defer(() => victim.kill());
  for (const round of [1, 2]) {
    // Members of an idle cluster exchange fewer messages.
    await pause(9000);
    for (const [signal, tolerance] of [
      ["SIGSTOP", 0],
      ["SIGCONT", 1],
    ] as const) {
      victim.process.signal(signal);
      const isKnown = async (): Promise<boolean> =>
        (await metric(witness, "quorate_cluster_can_lose_members")) === tolerance;
      const knownMs = await durationMs(() => waitFor("the new tolerance", isKnown));
      expectBelow(`${signal} ${round} of a follower until the other knows, ms`, knownMs, 12_000);
    }
  }
  const delaySeconds = await metric(victim, 'quorate_event_loop_delay_seconds{quantile="0.5"}');
  expectBelow("median delay of that follower's event loop, ms", 1000 * delaySeconds, 100);

  const proxy = await startFront(scope, { program: "grpc-proxy", endpoints: [victim.clientUrl] });
  await proxy.process.waitForOutput(/using the members of the cluster/);
  await withClient(proxy.address, async (client) => {
    const watch = client.watch({ key, startRevision: 1 }, { signal: AbortSignal.timeout(60_000) });
    const change = (): Promise<unknown> =>
      Promise.all([withClient(leader.clientUrl, (writer) => writer.put({ key })), watch.next()]);
    await change();
    victim.process.signal("SIGSTOP");
    expectBelow("event through a proxy whose member is frozen, ms", await durationMs(change), 12_000);
  });
}

export async function sessions({ scope, expectBelow }: Trial): Promise<void> {
  const { testCluster } = await built<typeof Testing>("packages/hosted/dist/testing.mjs");
  const cluster = await testCluster({ members: 3, auth: true, tls: true });
  scope.defer(() => cluster.close());
  const etcd = cluster.client();
  const { signal } = await etcd.session({ ttlSeconds: 5 });
  for (const member of [...cluster.members, ...cluster.members]) {
    await member.kill();
    await etcd.keyspace("").get("k");
    await member.restart();
  }
  await (await cluster.leader()).pause();
  await pause(5000);
  expectBelow("sessions of 5 s lost in restarts and a pause", Number(signal.aborted), 1);
}

/** Needs strace, and the right to attach it to a member. */
export async function hungDisk({ scope, expectBelow }: Trial): Promise<void> {
  const cluster = await startCluster(scope);
  for (const role of ["follower", "leader"]) {
    const [leader, follower, well] = await leaderFirst(cluster);
    const hung = role === "leader" ? leader : follower;
    const body = JSON.stringify({ create_request: { key: key.toString("base64") } });
    const watch = await fetch(`${hung.clientUrl}/v3/watch`, {
      method: "POST",
      body,
      headers: { "grpc-metadata-hasleader": "true" },
      signal: AbortSignal.timeout(60_000),
    });
    const log = `${hung.dataDir}/member/wal/0000000000000000-0000000000000000.wal`;
    const delay = ["-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_exit=600000000"];
    const args = ["-P", log, "-f", "-o", "/dev/null", ...delay, "-p", String(hung.process.pid)];
    const strace = scope.spawn({ name: "strace", command: "strace", args });
    await strace.waitForOutput(/attached/);
    const endMs = await durationMs(() =>
      Promise.all([withClient(well.clientUrl, (client) => client.put({ key })), watch.text()]),
    );
    expectBelow(`end of a watch at a ${role} with a hung disk, ms`, endMs, 5000);
    await strace.kill();
    await cluster.ready();
  }
}

/** The first of three members waits for the others no longer than it has to. */
export async function alone({ scope, expectBelow }: Trial): Promise<void> {
  const dir = newDataDir(scope);
  const [first] = (await ServerCluster.create(scope, { program: "quorate", dir })).members as [ServerMember];
  await first.start().waitForOutput(/no answer yet/);
  await pause(1000);
  expectBelow("stop of a member without the others, ms", await durationMs(() => first.stop()), 3000);

  const { startMember } = await built<typeof Embed>("packages/hosted/dist/embed.mjs");
  const cluster = Object.fromEntries((await freePorts(3)).map((port, at) => [`e${at}`, `http://127.0.0.1:${port}`]));
  const startMs = await durationMs(async () => {
    const member = await startMember({ name: "e0", dataDir: join(dir, "e0"), cluster });
    scope.defer(() => member.close());
  });
  expectBelow("start of an embedded member without the others, ms", startMs, 6000);
}
