import { type LogFields, type MemberId, noMember, SeededRandom } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { type Message, MessageType, newMessage } from "@quorate/raft";
import { describe, expect, test } from "vitest";
import type { DiskRecord, Floor } from "@quorate/datadir";
import { partialContext } from "../../testing/context.ts";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import { OwnFence } from "./own-fence.ts";

const m1 = 1n as MemberId;
const m2 = 2n as MemberId;
const m3 = 3n as MemberId;
const at = (term: number, index: number) => ({ term, index });
const floor = (term: number, logTerm: number, index: number): Floor => ({ term, log: at(logTerm, index) });
const disks = { disk: { name: "d", generation: 0 }, peers: {} };
const copy = { copy: "its files were copied" };

/** By default, the member has the term 4, has committed entry 15 of term 3, and its log ends at entry 20 of term 3. */
const handshake = (id: MemberId, more: Partial<Handshake> = {}): Handshake =>
  ({
    id,
    term: 4,
    lead: 0n,
    commit: 15,
    commitTerm: 3,
    applied: 0,
    lastIndex: 20,
    lastTerm: 3,
    reach: at(3, 20),
    voters: [m1, m2, m3],
    laterVoters: more.voters ?? [m1, m2, m3],
    runId: `run of m${id}`,
    receiver: { runId: "run of m1" },
    ...more,
  }) as Handshake;
const knowing = (acknowledged: number): Handshake => handshake(m2, { receiver: { acknowledged } as never });

/** The member m1, whose log ends at entry 10 of term 2. It has started at 1 s. */
async function started(record: Partial<DiskRecord> = {}, options: object = {}, voters = [m1, m2, m3]) {
  const clock = new VirtualClock();
  await clock.advance(1000);
  const seen = {
    lifts: 0,
    turns: 0,
    sent: [] as Message[],
    wanted: [] as MemberId[],
    askedAgain: new Set<MemberId>(),
    failures: [] as unknown[],
  };
  const lines: [string, LogFields | undefined][] = [];
  const identity = {
    record: { ...disks, ...record },
    save: async (changes: Partial<DiskRecord>) => {
      identity.record = { ...identity.record, ...changes };
    },
  };
  const node = {
    term: 2,
    lastIndex: 10,
    termAt: () => 2,
    raiseTerm: (term: number) => (node.term = Math.max(node.term, term)),
  };
  const members = [m1, m2, m3].map((id) => ({ id, name: `m${id}`, peerUrls: [], clientUrls: ["published"] }));
  const membership = { list: () => members, get: (wanted: MemberId) => members.find(({ id }) => id === wanted) };
  const context = partialContext({
    ...{ clock, node, membership },
    options: { electionMs: 1000, heartbeatMs: 100, advertisePeerUrls: ["http://m1:2380"], ...options },
    storage: { identity, stateMachine: { membership, extension: { get: () => undefined } } },
    logger: { log: (_level, text, fields) => void lines.push([text, fields]) },
    schedule: () => void (seen.turns += 1),
    fail: (error) => void seen.failures.push(error),
  });
  const peers = [m2, m3].map((id) => ({ id, runsEtcd: false, sinceMs: 1 }));
  const handshakes = {
    isRunning: true,
    urls: new Map(peers.map(({ id }) => [id, []])),
    all: () => peers,
    find: (wanted: MemberId) => peers.find(({ id }) => id === wanted),
    urlsOf: () => [],
    wantReport: (id: MemberId) => seen.askedAgain.add(id),
    want: (id: MemberId) => seen.wanted.push(id),
  };
  const link = {
    send: (messages: Message[]) => seen.sent.push(...messages),
    activeSince: (wanted: MemberId) => peers.find(({ id }) => id === wanted)?.sinceMs,
  };
  let serial = 0;
  const own = { for: () => handshake(m1, { voters, serial: ++serial }) };
  const parts = { link, handshakes, own, random: new SeededRandom(1) };
  const fence = new OwnFence(context, parts as never, () => (seen.lifts += 1));
  /** Returns the fields of the new lines in the log. */
  const reconcile = async (afterMs = 0) => {
    lines.length = 0;
    await clock.advance(afterMs);
    fence.reconcile();
    await clock.settle();
    return lines.map(([, fields]) => fields);
  };
  /** Gives the fence the answer to a request that begins now. */
  const answer = (report: Handshake): void => {
    Object.assign(handshakes.find(report.id), { requestSerial: ++serial });
    fence.onReport(report, false, false);
  };
  return { answer, fence, clock, context, node, identity, handshakes, members, peers, seen, lines, reconcile };
}

describe("the vote floor", () => {
  test("the end of a fence stores the higher of the old and the new floor, and a restart keeps it", async () => {
    const first = await started({ ...copy, floor: floor(6, 2, 30) });
    first.fence.lift(floor(5, 3, 20), "a reason");
    await first.clock.settle();
    const second = await started(first.identity.record);
    second.fence.start();
    for (const { fence } of [first, second]) {
      expect([fence.isUp, fence.allowsVote(6, at(3, 20)), fence.allowsVote(7, at(3, 20))]).toEqual([
        false,
        false,
        true,
      ]);
      expect([at(2, 99), at(3, 19), at(3, 21), at(4, 1)].map((log) => fence.allowsVote(7, log))).toEqual([
        false,
        false,
        true,
        true,
      ]);
    }
    expect([first.node.term, second.node.term]).toEqual([5, 6]);
  });

  test("a fence ends only when its floor is stored", async () => {
    const { fence, clock, identity, seen, lines } = await started(copy);
    fence.lift(floor(5, 3, 20), "a reason", { loss: undefined });
    expect([fence.isUp, fence.allowsVote(9, at(9, 99)), seen.lifts]).toEqual([true, false, 0]);
    expect(fence.current?.reason).toBe("its data directory may be an older copy, because it was replaced");
    await clock.settle();
    expect([fence.isUp, fence.current?.reason, seen.lifts]).toEqual([false, undefined, 1]);
    expect(identity.record).toStrictEqual({ ...disks, copy: undefined, loss: undefined, floor: floor(5, 3, 20) });
    expect(lines.at(-1)).toEqual(["this member is no longer fenced", { reason: "a reason", "needed-index": 20 }]);
  });

  test("a member that stops meanwhile does not go on, and one that cannot store its record fails", async () => {
    const stopping = await started(copy);
    const broken = await started();
    stopping.handshakes.isRunning = false;
    broken.identity.save = () => Promise.reject("no space");
    broken.fence.onReport(knowing(11), true, false);
    for (const { fence, clock } of [stopping, broken]) {
      fence.lift(floor(5, 3, 20), "a reason");
      await clock.settle();
    }
    expect([stopping.seen.lifts, broken.fence.isUp, broken.seen.failures]).toEqual([0, true, ["no space", "no space"]]);
  });

  test("the term and the commit of a first report count for ever, and the end of its log for five election timeouts", async () => {
    const { fence, clock, node, seen } = await started();
    fence.onReport(handshake(m2), true, false);
    fence.onReport(handshake(m3, { reach: at(3, 17) }), true, false);
    const allowed = () => [14, 15, 19, 20].filter((index) => fence.allowsLog(at(3, index)));
    expect([node.term, seen.turns, fence.allowsVote(4, at(3, 20)), fence.allowsVote(5, at(3, 20))]).toEqual([
      4,
      2,
      false,
      true,
    ]);
    await clock.advance(4999);
    expect(allowed()).toEqual([20]);
    await clock.advance(1);
    expect(allowed()).toEqual([15, 19, 20]);
  });

  const learner = handshake(m2, { voters: [m1] });
  test.each<[string, (fence: OwnFence) => unknown, number, object?, object?]>([
    ["a voter", (fence) => fence.onReport(handshake(m2), true, false), 20],
    ["a learner", (fence) => fence.onReport(learner, true, false), 15],
    ["a learner, with --trust-copy", (fence) => fence.onReport(learner, true, false), 1, { trustCopy: true }],
    ["a voter, with --trust-copy", (fence) => fence.onReport(handshake(m2), true, false), 20, { trustCopy: true }],
    [
      "a voter whose process has ended since",
      (fence) => [fence.onReport(handshake(m2), true, false), fence.onGone(m2)],
      15,
    ],
    [
      "a voter, before this member has a leader",
      (fence) => [fence.onReport(handshake(m2), true, false), fence.onLeader()],
      15,
    ],
    [
      "a voter, after this member has had a leader",
      (fence) => [fence.onLeader(), fence.onReport(handshake(m2), true, false)],
      1,
    ],
    ["a voter that has reported before", (fence) => fence.onReport(handshake(m2), false, false), 1],
    ["a voter, to a new member", (fence) => fence.onReport(handshake(m2), true, true), 1],
    ["a voter, to a blank copy", (fence) => fence.onReport(handshake(m2), true, true), 20, {}, copy],
  ])("the report of %s sets the shortest log that gets a vote", async (...[, report, shortest, options, record]) => {
    const { fence } = await started(record, options);
    report(fence);
    expect([1, 14, 15, 19, 20].find((index) => fence.allowsLog(at(3, index)))).toBe(shortest);
  });

  test("a member that lacks reported entries warns after 15 s without a leader, and again 15 s later", async () => {
    const { context, reconcile } = await started({ floor: floor(4, 3, 20) });
    const warning = [expect.objectContaining({ "last-index": 10, advice: expect.stringContaining("--trust-copy") })];
    expect([
      await reconcile(),
      await reconcile(14_999),
      await reconcile(1),
      await reconcile(),
      await reconcile(14_999),
    ]).toEqual([[], [], warning, [], []]);
    Object.assign(context, { lead: m2 });
    expect(await reconcile(1)).toEqual([]);
    Object.assign(context, { lead: noMember });
    expect([await reconcile(), await reconcile(15_000)]).toEqual([[], warning]);
  });

  test.each([{ floor: floor(4, 2, 10) }, { floor: floor(4, 3, 20), loss: { isFenced: true } }])(
    "a member with all entries, or without its data, does not warn of its floor (%#)",
    async (record) => {
      const { reconcile } = await started(record as never);
      expect([await reconcile(), await reconcile(15_000)]).toEqual([[], []]);
    },
  );
});

describe("the fence", () => {
  test("a member is fenced if its data is lost or may be a copy, and says which", async () => {
    const records = [
      {},
      { loss: { isFenced: false } },
      { ...copy, loss: { isFenced: true } },
      { loss: { isFenced: true } },
      { ...copy, loss: { isFenced: false } },
    ];
    const fences = await Promise.all(records.map(async (record) => (await started(record as never)).fence));
    const lost = "its data is lost: the cluster knows another disk for it";
    expect(fences.map(({ current }) => current?.reason)).toEqual([
      undefined,
      undefined,
      lost,
      lost,
      "its data directory may be an older copy, because its files were copied",
    ]);
    expect(fences.map((fence) => fence.allowsVote(1, at(1, 1)))).toEqual([true, true, false, false, false]);
  });

  test.each([
    ["entry 11", 11, true, {}, true],
    ["its last entry", 10, true, {}, false],
    ["entry 11, in a later report", 11, false, {}, false],
    ["an entry that its floor covers", 12, true, { floor: floor(2, 2, 12) }, false],
    ["an entry above its floor", 13, true, { floor: floor(2, 2, 12) }, true],
    ["entry 11, while it is fenced already", 11, true, copy, false],
  ])(
    "a member learns that it has acknowledged %s, and starts a wait only if it has forgotten that",
    async (_what, index, isFirst, record, starts) => {
      const { fence, identity, seen, lines } = await started(record);
      lines.length = 0;
      fence.onReport(knowing(index), isFirst, false);
      const reason = `member 2 knows that it acknowledged entry ${index}, but its log ends at 10`;
      expect([identity.record, seen.wanted, lines.map(([, fields]) => fields)]).toEqual(
        starts ? [{ ...disks, ...record, copy: reason }, [m3], [{ reason }]] : [{ ...disks, ...record }, [], []],
      );
      expect(fence.isUp).toBe(starts || record === copy);
    },
  );

  test("a copy names the awaited members after one election timeout and every 10 s, until all have reported", async () => {
    const { answer, fence, identity, reconcile } = await started(copy);
    const awaited = async (afterMs: number) =>
      (await reconcile(afterMs)).map((fields) => String(fields?.["awaited"]).match(/m\d/g)?.join());
    expect([await awaited(999), await awaited(1)]).toEqual([[], ["m2,m3"]]);
    fence.onReport(handshake(m2), true, false);
    expect([await awaited(9999), await awaited(1)]).toEqual([[], ["m3"]]);
    answer(handshake(m3, { term: 5 }));
    expect(await awaited(10_000)).toEqual(["m2"]);
    answer(handshake(m2));
    await reconcile();
    expect([fence.isUp, identity.record.floor, fence.count]).toEqual([false, floor(5, 3, 20), 1]);
    await reconcile();
    fence.onReport(knowing(21), true, false);
    await reconcile();
    expect(fence.count).toBe(2);
  });

  test("the copy of an only voter listens for two election timeouts, and then supersedes its original", async () => {
    const { fence, identity, members, reconcile } = await started(copy, {}, [m1]);
    members.length = 1;
    await reconcile(1999);
    expect(fence.isUp).toBe(true);
    await reconcile(1);
    expect([fence.isUp, identity.record.disk]).toEqual([false, { ...disks.disk, copyGeneration: 11 }]);
  });

  test.each([
    ["one of three has shown that its data is gone", [m3], false],
    ["two of three have shown that their data is gone", [m2, m3], true],
  ])("a copy waits for lost members only if the rest is no quorum: %s", async (_what, lost, staysUp) => {
    const { answer, fence, peers, reconcile } = await started(copy);
    for (const peer of peers) peer.hasStartedEmpty = lost.includes(peer.id);
    await reconcile();
    for (const { id } of peers) if (!lost.includes(id)) answer(handshake(id));
    await reconcile();
    expect(fence.isUp).toBe(staysUp);
  });

  test.each([
    ["does not answer", undefined, 0n, true],
    ["refuses connections", 1000, 0n, false],
    ["refuses connections, but leads the others", 1000, 4n, true],
  ])("a copy with the reports of two of four voters waits unless the fourth has ended: it %s", async (...row) => {
    const [, closedSinceMs, lead, staysUp] = row;
    const voters = [m1, m2, m3, 4n];
    const { answer, fence, peers, reconcile } = await started(copy, {}, voters);
    peers.push({ id: 4n, closedSinceMs });
    for (let round = 0; round < 2; round++) {
      for (const id of [m2, m3]) answer(handshake(id, { voters, lead }));
      await reconcile();
    }
    expect(fence.isUp).toBe(staysUp);
  });

  test.each([
    ["still leads", m3, false],
    ["no longer leads", 0n, true],
  ])("a copy needs a newer report of a follower only if its leader has ended: it %s", async (_what, lead, staysUp) => {
    const { answer, fence, reconcile, seen } = await started(copy);
    answer(handshake(m2, { lead: m3 }));
    await reconcile();
    answer(handshake(m3, { lead }));
    await reconcile();
    expect([fence.isUp, [...seen.askedAgain]]).toEqual([staysUp, staysUp ? [m2] : []]);
    // A report that comes unasked may have been written at any time.
    fence.onReport(handshake(m2, { lead: m3 }), false, false);
    await reconcile();
    expect(fence.isUp).toBe(staysUp);
    answer(handshake(m2, { lead: m3 }));
    await reconcile();
    expect(fence.isUp).toBe(false);
  });

  test("a copy waits for a leader that has answered without accepting its process", async () => {
    const { answer, fence, reconcile } = await started(copy);
    answer(handshake(m2, { lead: m3 }));
    answer(handshake(m3, { lead: m3, receiver: { runId: "another run" } as never }));
    await reconcile();
    expect(fence.isUp).toBe(true);
    answer(handshake(m3, { lead: m3 }));
    await reconcile();
    expect(fence.isUp).toBe(false);
  });

  test("a copy does not wait for a dead voter that has reported while the other one was down", async () => {
    const { answer, fence, peers, reconcile } = await started(copy);
    Object.assign(peers[1], { closedSinceMs: 1000 });
    await reconcile();
    answer(handshake(m2));
    await reconcile();
    expect(fence.isUp).toBe(true);
    Object.assign(peers[1], { closedSinceMs: undefined });
    answer(handshake(m3));
    await reconcile();
    expect(fence.isUp).toBe(false);
  });

  test("a copy waits for a removed leader as long as a voter follows it", async () => {
    const { answer, fence, reconcile } = await started(copy);
    for (let round = 0; round < 2; round++) {
      for (const id of [m2, m3]) answer(handshake(id, { lead: id === m2 ? 4n : 0n }));
      await reconcile();
    }
    expect(fence.isUp).toBe(true);
    answer(handshake(m2));
    await reconcile();
    expect(fence.isUp).toBe(false);
  });

  test.each([
    ["a later copy", { copyGeneration: 1 }, {}, true],
    ["a later copy, with --trust-copy", { copyGeneration: 1 }, { trustCopy: true }, false],
    ["the same directory", {}, {}, false],
  ])(
    "a member is fenced if another directory has superseded it: the others know %s",
    async (_what, known, options, isUp) => {
      const { fence, identity, reconcile } = await started({}, options);
      fence.onKnownDisk({ ...disks.disk, ...known });
      await reconcile();
      expect([fence.isUp, identity.record.copy !== undefined]).toEqual([isUp, isUp]);
    },
  );

  test("a copy asks the leader for a read index twice a heartbeat, and the answer ends its fence", async () => {
    const { fence, clock, identity, seen } = await started(copy);
    const asks = async (afterMs: number, type: MessageType, term: number): Promise<number> => {
      await clock.advance(afterMs);
      fence.onMessage(newMessage(type, m1, m2, term));
      return seen.sent.length;
    };
    const { heartbeat, vote, readIndexResp } = MessageType;
    expect([
      await asks(0, vote, 2),
      await asks(0, heartbeat, 1),
      await asks(0, heartbeat, 2),
      await asks(49, heartbeat, 5),
      await asks(1, heartbeat, 5),
    ]).toEqual([0, 0, 1, 1, 2]);
    expect(seen.sent[1]).toMatchObject({ type: MessageType.readIndex, to: m2 });
    fence.onMessage({ ...newMessage(readIndexResp, m1, m2, 5), index: 30, entries: seen.sent[1]?.entries ?? [] });
    expect([await asks(100, heartbeat, 5), fence.isUp, identity.record.floor]).toEqual([2, false, floor(5, 5, 30)]);
  });

  test.each([
    ["connected members of etcd", true, 1, {}, false],
    ["members of etcd that are down", true, 0, {}, true],
    ["connected members of Quorate", false, 1, {}, true],
    ["connected members of etcd, with --restored", true, 1, { restored: true }, true],
  ])(
    "a copy waits three election timeouts for %s, and longer only if they could report",
    async (_what, runsEtcd, sinceMs, options, staysUp) => {
      for (const voters of [[m1, m2, m3], [m1]]) {
        const { fence, peers, reconcile } = await started(copy, options, voters);
        for (const peer of peers) Object.assign(peer, { runsEtcd, sinceMs });
        await reconcile(2999);
        expect(fence.isUp).toBe(true);
        await reconcile(1);
        expect(fence.isUp).toBe(staysUp);
      }
    },
  );

  test.each([
    ["the only voter waits for its published learner", [m1], [], true],
    ["the only voter does not wait for a learner that never ran", [m1], [m2], false],
    ["one of two voters waits for no learner", [m1, m3], [m3], false],
    ["a learner waits only for the voter", [m3], [m3], false],
    ["a member that knows no voter waits", [], [], true],
  ])("a copy of %s", async (_what, voters, reporters, staysUp) => {
    const { fence, members, reconcile } = await started(copy, {}, voters);
    if (!voters.includes(m3)) Object.assign(members[2] ?? {}, { clientUrls: [] });
    for (const id of reporters) fence.onReport(handshake(id, { voters }), true, false);
    await reconcile(2000);
    expect(fence.isUp).toBe(staysUp);
  });
});
