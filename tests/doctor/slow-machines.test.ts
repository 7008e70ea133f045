/** Real members on machines that turn slow. "Latency is high" in docs/troubleshooting.md follows the table of faults. */
import { describe, expect, test } from "vitest";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import { ctlOk, ownBinary, pause, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { PeerNetwork } from "../support/peer-network.ts";
import { canTrace, delayReads, delaySyncs, delayWrites } from "./slow-fsyncs.ts";
import { doctor, expectHealthy, follow, keepWriting, kinds, metricOf, noSyncs, type Report } from "./support.ts";

const long = { timeout: 240_000 };
const patient = { timeoutMs: 90_000 };
const causeCodes = /^(slow-|writes-stalled|peer-connections-fail|frequent-elections|(link|member)-flapping)/;

const ctlAt = ({ clientUrl }: ServerMember, ...args: string[]): Promise<string> =>
  ctlOk(args, { program: ownBinary("quoratectl"), endpoints: [clientUrl] });

interface Scene {
  readonly cluster: ServerCluster;
  readonly network: PeerNetwork;
  readonly leader: ServerMember;
  readonly follower: ServerMember;
  readonly other: ServerMember;
}

async function startScene(program: string, flags: readonly string[]): Promise<Scene> {
  const cluster = await ServerCluster.create(scopeOfTest(), { program, flags });
  const network = await PeerNetwork.between(scopeOfTest(), cluster);
  cluster.startAll();
  await cluster.ready();
  const leader = await cluster.leader();
  const [follower, other] = cluster.members.filter((member) => member !== leader);
  return { cluster, network, leader, follower, other };
}

type Repair = () => unknown;

interface Fault {
  readonly what: string;
  readonly program?: string;
  /** By default, the members do not fsync. */
  readonly flags?: readonly string[];
  readonly cause: (scene: Scene) => Promise<Repair> | Repair;
  /** The code and the subject. No other finding may name a cause. */
  readonly finding: (scene: Scene) => string;
  readonly check?: (scene: Scene, report: Report) => Promise<void> | void;
}

/** Lets a process run for only a tenth of each period. */
function starve({ process }: ServerMember, periodMs: number): Repair {
  let isOver = false;
  const rounds = async (): Promise<void> => {
    process.signal("SIGSTOP");
    await pause(0.9 * periodMs);
    process.signal("SIGCONT");
    await pause(0.1 * periodMs);
    if (!isOver) await rounds();
  };
  const ended = rounds();
  const repair = (): Promise<void> => {
    isOver = true;
    return ended;
  };
  scopeOfTest().defer(repair);
  return repair;
}

async function cutUntilLeaderless({ cluster, network }: Scene, member: ServerMember): Promise<void> {
  network.cutOff(member);
  await waitFor("the loss of the leader", async () => (await metricOf(member, /^etcd_server_has_leader/)) === 0);
  await Promise.all(cluster.members.filter((one) => one !== member).map((one) => one.ready()));
  await pause(1000);
  network.heal();
  await member.ready();
}

async function makeLeader({ cluster }: Scene, member: ServerMember): Promise<void> {
  const id = new RegExp(`^(\\w+), started, ${member.name},`, "m").exec(await ctlAt(member, "member", "list"))?.[1];
  await waitFor("a leadership transfer", async () => ctlAt(await cluster.leader(), "move-leader", id ?? ""));
}

/** The proxies delay the first probe of each link, so only the second one shows its usual round trip. */
const untilProbed = ({ cluster }: Scene, count: number): Promise<unknown> =>
  Promise.all(
    cluster.members.map((member) =>
      waitFor(
        "probes",
        async () => (await metricOf(member, /^etcd_network_peer_round_trip_time_seconds_count/)) >= count,
        patient,
      ),
    ),
  );

const slowDisk = (program: string, file: "WAL" | "database", ms: number): Fault => ({
  what: `fsyncs of ${ms} ms in the ${file} of a follower of ${program}, after many fast ones`,
  program,
  flags: [],
  async cause({ leader, follower }) {
    const keys = clientOfTest({ endpoints: [leader.clientUrl] }).keyspace("");
    for (let i = 0; i < 1000; i++) await keys.put("k", "v");
    const strace = await delaySyncs(follower, ms, file === "WAL" ? undefined : "snap/db");
    return () => strace.kill();
  },
  finding: ({ follower }) => `slow-disk ${follower.name}`,
  async check({ leader, follower }, report) {
    expect(report.find("slow-disk").evidence.join()).toContain(`of its ${file} took`);
    if (program !== "quorate") return;
    expect(JSON.stringify(report.findings)).not.toContain("journalctl");
    expect(follower.process.output.split(`the disk of the ${file} is slow`)).toHaveLength(2);
    expect(await ctlAt(leader, "member", "status")).toContain(`${follower.name} has a slow disk: `);
  },
});

const starved = (role: "leader" | "follower", periodMs: number): Fault => ({
  what: `a ${role} that runs for a tenth of each ${periodMs} ms`,
  flags: [],
  cause: (scene) => starve(scene[role], periodMs),
  finding: (scene) => `slow-cpu ${scene[role].name}`,
  async check(scene, report) {
    const slow = scene[role];
    expect(await ctlAt(scene.other, "member", "status")).toContain(`${slow.name} lacks CPU: `);
    expect(await metricOf(slow, /^quorate_member_slow\{cause="cpu"/)).toBe(1);
    expect(slow.process.output).toContain("this member lacks CPU");
    expect(slow.process.output).not.toMatch(/the disk of the \w+ is slow|the disk hangs|clock drift/);
    await follow(report.find("slow-cpu"), scene.cluster);
    expect(await scene.cluster.leader()).not.toBe(slow);
  },
});

const faults: readonly Fault[] = [
  ...kinds.flatMap((program) => [
    slowDisk(program, "WAL", 50),
    slowDisk(program, "WAL", 400),
    slowDisk(program, "WAL", 2000),
    slowDisk(program, "database", 400),
  ]),
  {
    what: "slow writes to the database",
    async cause({ follower }) {
      const strace = await delayWrites(follower, 200);
      return () => strace.kill();
    },
    finding: ({ follower }) => `slow-disk ${follower.name}`,
  },
  {
    what: "a hung disk at one follower while the other one is down",
    flags: [],
    async cause({ follower, other }) {
      await other.kill();
      const strace = await delaySyncs(follower, 600_000);
      return () => strace.kill().then(() => other.start());
    },
    finding: () => "writes-stalled",
    async check({ leader, follower }, report) {
      const why = `${follower.name} is stalled (its disk hangs`;
      expect(report.find("writes-stalled").evidence.join()).toContain(why);
      for (const member of [leader, follower]) {
        const health = await fetch(`${member.clientUrl}/health`);
        expect([health.status, await health.text()]).toEqual([503, expect.stringContaining(why)]);
        expect(await metricOf(member, /^quorate_cluster_writes_stalled/)).toBe(1);
        const status = await ctlAt(member, "member", "status");
        expect(status).toMatch(/^WRITES STALLED: /);
        expect(status + JSON.stringify(report.findings)).not.toMatch(/has a quorum|recover|force-new|member remove/);
      }
      for (const path of ["/livez", "/health?serializable=true"])
        expect((await fetch(leader.clientUrl + path)).status).toBe(200);
    },
  },
  {
    what: "a firewall that drops new connections to the leader",
    cause({ network, leader }) {
      network.dropNewConnections(leader);
      return () => network.heal();
    },
    finding: ({ leader }) => `peer-connections-fail ${leader.name}`,
    check({ leader, follower, other }, report) {
      expect(report.find("peer-connections-fail").evidence).toEqual(
        [follower, other].map(({ name }) => expect.stringContaining(`${name} got no answer from ${leader.name}`)),
      );
    },
  },
  starved("leader", 100),
  starved("follower", 1000),
  {
    what: "a link of the leader that turns slow",
    async cause(scene) {
      await untilProbed(scene, 3);
      scene.network.delay(scene.leader, 120);
      return () => scene.network.delay(scene.leader, 0);
    },
    finding: ({ leader }) => `slow-network ${leader.name}`,
  },
  {
    what: "a flapping link of the leader",
    async cause(scene) {
      for (let i = 0; i < 3; i++) {
        await makeLeader(scene, scene.leader);
        await cutUntilLeaderless(scene, scene.leader);
      }
      return () => undefined;
    },
    finding: ({ leader }) => `frequent-elections ${leader.name}`,
  },
  {
    what: "a flapping link of a follower",
    async cause(scene) {
      for (let i = 0; i < 3; i++) await cutUntilLeaderless(scene, scene.follower);
      return () => undefined;
    },
    finding: ({ follower }) => `link-flapping ${follower.name}`,
  },
  {
    what: "a new member that still receives its snapshot",
    flags: [noSyncs, "--snapshot-count=5", "--snapshot-catchup-entries=1"],
    async cause({ cluster, leader }) {
      const keys = clientOfTest({ endpoints: [leader.clientUrl] }).keyspace("");
      for (let i = 0; i < 20; i++) await keys.put("k", "v");
      const strace = await delayReads(leader, 600_000);
      const learner = await cluster.join();
      await learner.startJoining([leader.clientUrl], "--learner").waitForOutput(/serving peer traffic/);
      return () => strace.kill();
    },
    finding: () => "member-lagging m4",
    check(_, report) {
      const steps = [{ text: expect.stringMatching(/^Wait/) }];
      expect(report.find("member-lagging")).toMatchObject({ title: "m4 is catching up", steps });
    },
  },
];

describe.skipIf(!canTrace)("slow machines", () => {
  test.each(faults.map((fault) => [fault.what, fault] as const))(
    "doctor reports %s, and only until it ends",
    long,
    async (_, { program = "quorate", flags = [noSyncs], cause, finding, check }) => {
      const scene = await startScene(program, flags);
      const { endpoints } = scene.cluster;
      const reportWith = (what: string, holds: (names: readonly string[]) => boolean): Promise<Report> => {
        const look = async (): Promise<Report> => {
          const report = await doctor(endpoints);
          return holds(report.names) ? report : expect.fail(JSON.stringify(report.findings));
        };
        return waitFor(what, look, patient);
      };
      const repair = await cause(scene);
      keepWriting([scene.leader.clientUrl]);
      const expected = finding(scene);
      const report = await reportWith(expected, (names) => names.includes(expected));
      expect(report.names.filter((name) => name !== expected && causeCodes.test(name))).toEqual([]);
      await check?.(scene, report);
      await repair();
      await reportWith("the end of all findings", (names) => names.length === 0);
      await waitFor("a good status", async () => (await ctlAt(scene.leader, "member", "status")).startsWith("OK"));
    },
  );

  test("doctor finds fsyncs of 200 ms in a cluster that gets a write every ten seconds", long, async () => {
    const cluster = await ServerCluster.start(scopeOfTest(), { program: "quorate", members: 1 });
    const keys = clientOfTest({ endpoints: cluster.endpoints }).keyspace("");
    await delaySyncs(cluster.members[0], 200);
    for (let i = 0; i < 6; i++) await keys.put("k", "v").then(() => pause(10_000));
    expect((await doctor(cluster.endpoints)).names).toContain("slow-disk m1");
  });

  test("doctor finds nothing while clients write as fast as they can", long, async () => {
    const cluster = await ServerCluster.start(scopeOfTest(), { program: "quorate" });
    const keys = clientOfTest({ endpoints: cluster.endpoints, timeoutMs: 60_000 }).keyspace("");
    const load = new AbortController();
    const writers = Array.from({ length: 200 }, async () => {
      while (!load.signal.aborted) await keys.put(`${Math.random()}`, "v".repeat(500));
    });
    await pause(8000);
    const { names } = await doctor(cluster.endpoints).finally(() => load.abort());
    await Promise.all(writers);
    expect(names.filter((name) => causeCodes.test(name))).toEqual([]);
  });

  test("doctor finds nothing in a distant cluster whose leadership was transferred often", long, async () => {
    const scene = await startScene("quorate", [noSyncs]);
    const { cluster, network, leader, follower, other } = scene;
    await untilProbed(scene, 3);
    for (const member of cluster.members) network.delay(member, 100);
    for (const member of [follower, other, leader, follower]) await makeLeader(scene, member);
    keepWriting(cluster.endpoints);
    await untilProbed(scene, 6);
    await expectHealthy(cluster.endpoints);
  });
});
