import { decodeLeaseKeepAliveRequest, encodeLeaseKeepAliveResponse, LeaseMethods, Status } from "@quorate/api";
import { toLeaseId } from "@quorate/base";
import { expect, onTestFinished, test, vi } from "vitest";
import { Client } from "./client.ts";
import { failed, type FakeCall, fakeConnect } from "./testing/index.ts";
import { collect, hang, inNetwork, refusal } from "./testing/test-network.ts";
import type { Outcome } from "./transport.ts";

const id = toLeaseId(7n);

/**
 * Creates a client with scripted responses. Its clock advances only while it pauses, and when `answer` calls `pass`.
 */
function fakeCluster(answer: (call: FakeCall, atMs: number, pass: (ms: number) => void) => Outcome): {
  client: Client;
  sentAtMs: number[];
  nowMs: () => number;
  pass: (ms: number) => void;
} {
  let nowMs = 0;
  const pass = (ms: number): void => {
    nowMs += ms;
  };
  const sentAtMs: number[] = [];
  const connect = fakeConnect({
    unary: (call) => {
      sentAtMs.push(nowMs);
      expect(call.path).toBe(LeaseMethods.leaseKeepAlive);
      expect(decodeLeaseKeepAliveRequest(call.message).id).toBe(id);
      return answer(call, nowMs, pass);
    },
  });
  const pause = async (ms: number): Promise<void> => pass(ms);
  const endpoints = ["a:1", "b:1"];
  const client = new Client({ followMembers: false, endpoints, connect, timeoutMs: 5000, nowMs: () => nowMs, pause });
  onTestFinished(() => client.close());
  return { client, sentAtMs, nowMs: () => nowMs, pass };
}

const renewed = (ttl: number): Outcome => ({ ok: true, message: encodeLeaseKeepAliveResponse({ id, ttl }) });

test("a lease is renewed each time a third of it has passed, until the server reports its end", async () => {
  const { client, sentAtMs } = fakeCluster((_call, atMs) => renewed(atMs < 10_000 ? 9 : 0));
  const ttls: number[] = [];
  for await (const { ttl } of client.leaseKeepAlive(id)) ttls.push(ttl);
  expect(ttls).toEqual([9, 9, 9, 9]);
  expect(sentAtMs).toEqual([0, 3000, 6000, 9000, 12_000]);
});

test("after a suspension that was longer than the lease, only a few short attempts are made if the network is down", async () => {
  let wallMs = 1_000_000;
  vi.spyOn(Date, "now").mockImplementation(() => wallMs);
  const { client, sentAtMs } = fakeCluster((_call, atMs) => {
    if (atMs === 0) return renewed(60);
    return failed(Status.unavailable, "network is unreachable", true);
  });
  for await (const _ of client.leaseKeepAlive(id)) wallMs += 3_600_000;
  vi.restoreAllMocks();
  expect((sentAtMs.at(-1) ?? 0) - (sentAtMs[1] ?? 0)).toBeLessThanOrEqual(6500);
});

test("a lease of a year is renewed every day, because timers cannot wait for months", async () => {
  const dayMs = 24 * 3_600_000;
  const { client, sentAtMs, pass } = fakeCluster((_call, atMs) => renewed(atMs < 2 * dayMs ? 365 * 24 * 3600 : 0));
  // The client looks at the clock each second. Most of these looks are skipped.
  for await (const _ of client.leaseKeepAlive(id)) pass(dayMs - 10_000);
  expect(sentAtMs).toEqual([0, dayMs, 2 * dayMs]);
});

test("if a member does not answer a renewal in time, the next attempt goes to another member", async () => {
  const asked: string[] = [];
  const { client } = fakeCluster(({ endpoint }, atMs, pass) => {
    asked.push(`${endpoint} ${atMs}`);
    if (atMs >= 12_000) return renewed(0);
    if (atMs < 3000 || endpoint === "b:1") return renewed(9);
    pass(3000);
    return failed(Status.deadlineExceeded, "late");
  });
  for await (const _ of client.leaseKeepAlive(id));
  expect(asked).toEqual(["a:1 0", "a:1 3000", "b:1 6100", "b:1 9100", "b:1 12100"]);
});

test("renewals stop as soon as a lease that could not be renewed may have ended", async () => {
  const { client, sentAtMs, nowMs } = fakeCluster((_call, atMs) =>
    atMs === 0 ? renewed(3) : failed(Status.unavailable, "etcdserver: no leader"),
  );
  for await (const { ttl } of client.leaseKeepAlive(id)) expect(ttl).toBe(3);
  expect(sentAtMs.at(-1)).toBeLessThan(3000);
  expect(sentAtMs.at(-1)).toBeGreaterThan(2700);
  expect(nowMs()).toBe(3000);
});

test("if the first renewal of a new lease fails, it is repeated until the lease may have ended", async () => {
  const { client } = fakeCluster((_call, atMs) =>
    atMs === 0 ? failed(Status.unavailable, "etcdserver: no leader") : renewed(atMs < 1000 ? 3 : 0),
  );
  await expect(client.leaseKeepAlive(id).next()).rejects.toMatchObject({ code: "noLeader" });
  const { client: second } = fakeCluster((_call, atMs) =>
    atMs === 0 ? failed(Status.unavailable, "etcdserver: no leader") : renewed(3),
  );
  expect((await second.leaseKeepAlive(id, { ttlSeconds: 3 }).next()).value).toMatchObject({ ttl: 3 });
});

test("a permanent error ends the renewals of a lease", async () => {
  const { client } = fakeCluster((_call, atMs) =>
    atMs === 0 ? renewed(3) : failed(Status.permissionDenied, "etcdserver: permission denied"),
  );
  const renewals = client.leaseKeepAlive(id);
  await renewals.next();
  await expect(renewals.next()).rejects.toMatchObject({ code: "permissionDenied" });
});

test("a lease that was not renewed in time counts as ended before any timer fires", async () => {
  const { client, pass } = fakeCluster(() => renewed(3));
  let exists = (): boolean => false;
  const renewals = client.leaseKeepAlive(id, { onRenewed: (newer) => (exists = newer) });
  await renewals.next();
  pass(2999);
  expect(exists()).toBe(true);
  pass(1);
  expect(exists()).toBe(false);
  await renewals.return();
});

test.each(["monotonic", "wall"])("each slow renewal counts from its request, by the %s clock", async (clock) => {
  let wallMs = 1_000_000;
  const wall = vi.spyOn(Date, "now").mockImplementation(() => wallMs);
  try {
    const passes = (pass: (ms: number) => void, ms: number): void => {
      if (clock === "wall") wallMs += ms;
      else pass(ms);
    };
    const { client, pass } = fakeCluster((_call, _atMs, passInCall) => {
      passes(passInCall, 900);
      return renewed(3);
    });
    let exists = (): boolean => false;
    const renewals = client.leaseKeepAlive(id, { onRenewed: (newer) => (exists = newer) });
    await renewals.next();
    passes(pass, 1000);
    await renewals.next();
    passes(pass, 2099);
    expect(exists()).toBe(true);
    passes(pass, 1);
    expect(exists()).toBe(false);
    await renewals.return();
  } finally {
    wall.mockRestore();
  }
});

test("after the machine was suspended, a lease counts as ended by the wall clock", async () => {
  const wall = vi.spyOn(Date, "now").mockReturnValue(1_000_000);
  try {
    const { client, sentAtMs } = fakeCluster(() => renewed(60));
    let exists = (): boolean => false;
    const renewals = client.leaseKeepAlive(id, { onRenewed: (newer) => (exists = newer) });
    await renewals.next();
    wall.mockReturnValue(1_059_999);
    expect(exists()).toBe(true);
    wall.mockReturnValue(1_060_000);
    expect(exists()).toBe(false);
    await renewals.next();
    expect(sentAtMs).toEqual([0, 100]);
    await renewals.return();
  } finally {
    wall.mockRestore();
  }
});

test("a wall clock that jumps all the time does not cause renewals without a pause", async () => {
  let jumps = 0;
  const wall = vi.spyOn(Date, "now").mockImplementation(() => (jumps++ % 2) * 3_600_000);
  try {
    const { client, sentAtMs } = fakeCluster((_call, atMs) => renewed(atMs < 10_000 ? 9 : 0));
    for await (const _ of client.leaseKeepAlive(id));
    expect(sentAtMs.length).toBeLessThanOrEqual(101);
  } finally {
    wall.mockRestore();
  }
});

test("leaseKeepAliveOnce throws etcd's error if the lease has ended", async () => {
  const { client } = fakeCluster(() => renewed(0));
  await expect(client.leaseKeepAliveOnce(id)).rejects.toMatchObject({ code: "leaseNotFound" });
});

test(
  "each attempt to renew gets a third of the lease, or what is left of it",
  inNetwork(async (net) => {
    net.time.random = () => 0;
    net.serve("a", hang);
    await net.sleep(1000);
    const onFailed = vi.fn();
    for await (const _ of net.client().leaseKeepAlive(id, { ttlSeconds: 9, grantedAtMs: 0, onFailed }));
    expect(net.calls.map(({ atMs, timeoutMs }) => [atMs, timeoutMs])).toEqual([
      [1000, 3000],
      [4100, 3000],
      [7200, 1800],
    ]);
    expect([net.nowMs, onFailed.mock.calls.length]).toEqual([9000, 3]);
  }),
);

test(
  "after each suspension beyond its end, a lease gets attempts of one second for five seconds",
  inNetwork(async (net) => {
    net.time.random = () => 0;
    net.serve("a", () => renewed(60));
    const loop = collect(net.client().leaseKeepAlive(id));
    for (const failures of [3, 99]) {
      await net.sleep(5500);
      net.time.wallOffsetMs += 3_600_000;
      net.on("Lease/LeaseKeepAlive", hang, failures);
    }
    await net.sleep(7000);
    const attempts = [6000, 7100, 8200, 9300, 11_300, 12_400, 13_500, 14_600, 15_700].map((atMs) => [atMs, 1000]);
    expect(net.calls.slice(1).map(({ atMs, timeoutMs }) => [atMs, timeoutMs])).toEqual(attempts);
    expect([loop.items.length, loop.end.state]).toEqual([2, "resolved"]);
  }),
);

test(
  "a new lease that was never renewed also ends by the wall clock",
  inNetwork(async (net) => {
    net.time.random = () => 0;
    net.serve("a", () => refusal("noLeader"));
    await net.sleep(20_000);
    const loop = collect(net.client().leaseKeepAlive(id, { ttlSeconds: 60 }));
    await net.sleep(50);
    net.time.wallOffsetMs += 59_800;
    await net.sleep(5100);
    expect([loop.end.state, net.calls.slice(1, 3).map(({ timeoutMs }) => timeoutMs)]).toEqual([
      "pending",
      [20_000, 1000],
    ]);
    await net.sleep(100);
    expect(loop.end.state).toBe("resolved");
  }),
);
