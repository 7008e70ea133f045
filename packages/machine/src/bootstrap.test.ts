import { answered, noResponse, newScheduler, SeededRandom, silentLogger, toMemberId } from "@quorate/base";
import { MemoryDisk, VirtualClock } from "@quorate/base/testing";
import { describe, expect, test } from "vitest";
import { type FirstLogPlan, type RemoteMember, toJson } from "@quorate/datadir";
import type { PeerRpcPort, MemberOptions, RemoteCluster } from "@quorate/member";
import { findFirstLogPlan, planFirstStart } from "./admission-loop.ts";
import { startPortsOf } from "./start-ports.ts";
import { emptyDirectory } from "./vacant-directory.ts";
import { WaitingMachine } from "./waiting-machine.ts";

const urlOf = (name: string): string => `http://${name}:2380`;

/** The member list that one member returns. Members in `started` have published their names. */
function view(names: readonly string[], started: readonly string[]): RemoteCluster {
  const members = names.map((name): RemoteMember => {
    const id = toMemberId(BigInt(name.slice(1)));
    return { id, name: started.includes(name) ? name : "", peerUrls: [urlOf(name)], clientUrls: [], isLearner: false };
  });
  return { clusterId: 7n, members };
}

/** Lets m3 join m1 and m2. `answers` contains the response of each member, and the time after which it arrives. */
async function join(
  answers: Readonly<Record<string, { readonly afterMs: number; readonly says: RemoteCluster | Error }>>,
  initialClusterState: MemberOptions["initialClusterState"] = "existing",
  clusterVersionAt = (_ms: number): string => "3.6.0",
): Promise<{ readonly plan: FirstLogPlan | Error; readonly tookMs: number }> {
  const clock = new VirtualClock();
  const peerRpc: PeerRpcPort = {
    members: async ([url = ""]) => {
      const answer = answers[new URL(url).hostname];
      if (answer === undefined) return { kind: "closed" };
      await new Promise<void>((resolve) => clock.startTimer(answer.afterMs, resolve));
      return answer.says instanceof Error ? noResponse(answer.says.message, true) : answered(answer.says);
    },
    versions: () => Promise.resolve(answered({ server: "3.6.14", cluster: clusterVersionAt(clock.nowMs()) })),
    identity: () => Promise.resolve({ kind: "closed" }),
    sameUrls: ([a], [b]) => Promise.resolve(a === b ? { same: true } : { same: false, reason: `${a} is not ${b}` }),
    promote: () => Promise.reject(new Error("unexpected promotion")),
    lease: () => Promise.reject(new Error("unexpected lease request")),
  };
  const options: Partial<MemberOptions> = {
    name: "m3",
    dataDir: "/data",
    initialCluster: new Map(["m1", "m2", "m3"].map((name) => [name, [urlOf(name)]])),
    initialClusterState,
    initialClusterToken: "etcd-cluster",
    advertisePeerUrls: [urlOf("m3")],
    learnersMax: 1,
    serverVersion: "3.6.14",
  };
  const ports = {
    clock,
    scheduler: newScheduler(clock),
    random: new SeededRandom(1),
    disk: new MemoryDisk(),
    logger: silentLogger,
    peerRpc,
    mode: { kind: "flags" },
  };
  let plan: FirstLogPlan | Error | undefined;
  ports.disk.makeDirectory("/data/member");
  planFirstStart(options as MemberOptions, startPortsOf(options, ports)).then(
    (planned) => {
      plan = planned;
    },
    (error: unknown) => {
      plan = error as Error;
    },
  );
  await clock.until(() => plan !== undefined);
  return { plan: plan as FirstLogPlan | Error, tookMs: clock.nowMs() };
}

const messageOf = (plan: FirstLogPlan | Error): string =>
  plan instanceof Error ? plan.message : "the start is not refused";

const current = view(["m1", "m2", "m3"], ["m1", "m2"]);
const stale = view(["m1", "m2"], ["m1", "m2"]);

describe("joining an existing cluster", () => {
  test("a joining member uses the member list that contains it if another member lags behind", async () => {
    for (const afterMs of [1, 50]) {
      const { plan } = await join({ m1: { afterMs: 10, says: stale }, m2: { afterMs, says: current } });
      expect(plan).toMatchObject({ kind: "join", memberId: 3n, clusterId: 7n });
    }
  });

  test("a joining member is refused if any member knows that it has already started", async () => {
    const known = view(["m1", "m2", "m3"], ["m1", "m2", "m3"]);
    const { plan } = await join({ m1: { afterMs: 1, says: current }, m2: { afterMs: 500, says: known } });
    expect(messageOf(plan)).toContain("member 3 already started in this cluster; its data is lost");
  });

  test("a member that replaces one with the same URL can join, even if another member does not know the removal yet", async () => {
    const [first, second, third] = current.members as [RemoteMember, RemoteMember, RemoteMember];
    const replaced: RemoteCluster = { clusterId: 7n, members: [first, second, { ...third, id: toMemberId(4n) }] };
    const known = view(["m1", "m2", "m3"], ["m1", "m2", "m3"]);
    for (const afterMs of [1, 50]) {
      const { plan } = await join({ m1: { afterMs: 10, says: replaced }, m2: { afterMs, says: known } });
      expect(plan).toMatchObject({ kind: "join", memberId: 4n });
    }
  });

  test.each([
    [7000, "3.0.0", "the start is not refused"],
    [7000, "4.0.0", "it runs 4.0.0, this member is 3.6.14"],
    [60_000, "3.6.0", "a new cluster has none until it has a leader"],
  ])("a member joins a cluster that decides after %i ms on version %s: %s", async (decidedMs, version, result) => {
    const versionAt = (ms: number): string => (ms < decidedMs ? "not_decided" : version);
    const { plan, tookMs } = await join({ m1: { afterMs: 5, says: current } }, "existing", versionAt);
    expect(messageOf(plan)).toContain(result);
    expect(tookMs).toBeGreaterThanOrEqual(7000);
  });

  test("a member that has waited for the cluster version is refused if the others then know of its earlier start", async () => {
    const m1 = { afterMs: 5, says: current };
    const { plan } = await join({ m1 }, "existing", (ms) => {
      m1.says = view(["m1", "m2", "m3"], ["m1", "m2", "m3"]);
      return ms < 100 ? "not_decided" : "3.6.0";
    });
    expect(messageOf(plan)).toContain("already started in this cluster");
  });

  test("a joining member waits at most one second for members that do not answer", async () => {
    const slow = { afterMs: 10_000, says: new Error("timeout") };
    const { plan, tookMs } = await join({ m1: slow, m2: { afterMs: 5, says: current } });
    expect(plan).toMatchObject({ kind: "join" });
    expect(tookMs).toBeGreaterThanOrEqual(1_000);
    expect(tookMs).toBeLessThan(1_100);
  });

  test("a joining member reports a member list that does not match, not an unreachable member", async () => {
    const { plan } = await join({ m2: { afterMs: 5, says: stale } });
    expect(messageOf(plan)).toContain("member count is unequal: the cluster has 2, --initial-cluster has 3");
  });

  test("an added member that starts as part of a new cluster is told the flag that it needs, and creates nothing", async () => {
    const { plan } = await join({ m1: { afterMs: 5, says: current } }, "new");
    expect(messageOf(plan)).toMatch(/waits for this member: .* the ID 3; start with --initial-cluster-state=existing$/);
    // This member list does not contain it, as while a new cluster starts.
    const starting = { afterMs: 5, says: stale };
    expect((await join({ m1: starting, m2: starting }, "new")).plan).toMatchObject({ kind: "new" });
  });

  test("a joining member reports the reason if it cannot reach any other member", async () => {
    const { plan } = await join({});
    expect(messageOf(plan)).toMatch(/cannot fetch cluster info from peer urls: .*http:..m1:2380: connection refused/);
  });
});

test.each([
  ["m1 m3", "3.7.0", "join"],
  ["m1 m3", "3.8.0", "it runs 3.8.0"],
  ["m1", "3.8.0", "it runs 3.8.0"],
])(
  "quorate start of m3 meets etcd with the members %s, which tells its version %s late: %s",
  async (names, version, expected) => {
    const clock = new VirtualClock();
    const peerRpc = {
      identity: async () => answered({ status: 404, body: "" }),
      members: async () => answered(view(names.split(" "), ["m1"])),
      versions: async () => answered({ cluster: clock.nowMs() < 3000 ? "not_decided" : version }),
    };
    const options = { name: "m3", dataDir: "/data", advertisePeerUrls: [urlOf("m3")], electionMs: 1000 };
    const peers = { seedPeers: async () => [urlOf("m1")] };
    const ports = startPortsOf(options, {
      clock,
      peerRpc,
      mode: { kind: "start", peers },
      disk: new MemoryDisk(),
      logger: silentLogger,
      random: new SeededRandom(1),
    });
    ports.disk.makeDirectory("/data/member");
    const machine = new WaitingMachine(options, ports, { ...emptyDirectory, hasChanged: () => false });
    expect(await clock.finish(findFirstLogPlan(options, ports, machine).then(({ kind }) => kind, String))).toContain(
      expected,
    );
  },
);

test("a member with the state existing answers a waiting bootstrap, and joins after the others have reopened their ports", async () => {
  const clock = new VirtualClock();
  const names = ["m1", "m2", "m3"];
  const report = { kind: "waiting", token: "", name: "", zone: "", condition: "empty", peerUrls: [], peers: [] };
  let listensSinceMs = Number.POSITIVE_INFINITY;
  /** The others wait until they have heard m3, and then need two seconds to create their logs. */
  const stage = (): string => {
    const sinceMs = clock.nowMs() - listensSinceMs;
    return sinceMs < 1000 ? "waiting" : sinceMs < 3000 ? "closed" : "running";
  };
  const at = (waiting, running) => async () => ({ waiting, running, closed: { kind: "closed" } })[stage()];
  const unavailable = noResponse("it answers with the status 503", true);
  const peerRpc = {
    identity: at(
      answered({ status: 200, body: toJson({ ...report, seedPeers: [] }) }),
      answered({ status: 404, body: "" }),
    ),
    members: at(unavailable, answered(view(names, ["m1", "m2"]))),
    versions: at(unavailable, answered({ cluster: "3.0.0" })),
  };
  const options = {
    name: "m3",
    dataDir: "/data",
    advertisePeerUrls: [urlOf("m3")],
    initialCluster: new Map(names.map((name) => [name, [urlOf(name)]])),
    initialClusterState: "existing",
    initialClusterToken: "etcd-cluster",
    learnersMax: 1,
  };
  const listen = async () => {
    listensSinceMs = clock.nowMs();
    return { close: async () => undefined };
  };
  const ports = startPortsOf(options, {
    clock,
    peerRpc,
    listen,
    mode: { kind: "flags" },
    disk: new MemoryDisk(),
    logger: silentLogger,
  });
  ports.disk.makeDirectory("/data/member");
  expect(await clock.finish(planFirstStart(options, ports))).toMatchObject({ kind: "join", memberId: 3n });
});
