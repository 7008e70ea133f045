import { type MemberId, noMember } from "@quorate/base";
import { describe, expect, test, vi } from "vitest";
import { type CheckedCluster, checkPresentData, CompactionCheck, findDifferentPeers } from "./corruption-check.ts";
import type { KeysHash, PeerHash } from "./hash-decisions.ts";

const leader = 1n as MemberId;
const second = 2n as MemberId;
const third = 3n as MemberId;
const hash = (value: number, compactRevision = 5): KeysHash => ({ hash: value, revision: 10, compactRevision });
const peer = (id: MemberId, found: KeysHash | undefined, storeRevision = 10): PeerHash => ({
  id,
  hash: found,
  storeRevision,
  problem: found === undefined ? "no answer" : "",
});

class FakeCluster implements CheckedCluster {
  readonly memberId = leader;
  readonly logger = { log: vi.fn() };
  readonly storeRevision = 10;
  isJump = (_revision: number): boolean => false;
  compactionHashes: KeysHash[] = [];
  readonly asked: number[] = [];
  readonly alarms: MemberId[] = [];
  readonly #own: KeysHash[];
  readonly #peers: readonly PeerHash[];

  constructor(own: KeysHash[], peers: readonly PeerHash[]) {
    this.#own = own;
    this.#peers = peers;
  }

  async hash(): Promise<KeysHash> {
    const [next] = this.#own;
    if (this.#own.length > 1) this.#own.shift();
    return next ?? expect.fail("there is a hash");
  }

  async peerHashes(revision: number): Promise<readonly PeerHash[]> {
    this.asked.push(revision);
    return this.#peers;
  }

  async whenLinearizable(): Promise<void> {}

  async raiseAlarm(id: MemberId): Promise<void> {
    this.alarms.push(id);
  }
}

describe("the check before the start", () => {
  test("finds members with another hash, and ignores those that cannot be compared", async () => {
    const peers = [peer(second, hash(8)), peer(third, undefined), peer(4n as MemberId, hash(8, 7))];
    expect(await findDifferentPeers(new FakeCluster([hash(7)], peers))).toEqual([second]);
  });
});

describe("the regular check of the leader", () => {
  test.each([
    ["equal members", [hash(7)], [peer(second, hash(7)), peer(third, hash(7))], []],
    ["another hash", [hash(7)], [peer(second, hash(7)), peer(third, hash(8))], [third]],
    ["another hash after another compaction", [hash(7)], [peer(second, hash(8, 3))], []],
    ["a revision ahead of the leader", [hash(7)], [peer(second, hash(7), 11)], [second]],
    ["a compaction ahead of the leader", [hash(7)], [peer(second, hash(9, 6))], [second]],
    ["a silent member", [hash(7)], [peer(second, undefined, 99)], []],
    ["a leader with changing hashes", [hash(7), hash(8)], [peer(second, hash(7))], [leader]],
    ["a leader that was compacted meanwhile", [hash(7), hash(8, 9)], [peer(second, hash(7))], []],
  ])("%s", async (_what, own, peers, expected) => {
    const cluster = new FakeCluster(own, peers);
    await checkPresentData(cluster);
    expect(cluster.alarms).toEqual(expected);
  });

  test.each([
    [6, []],
    [7, [second]],
  ])(
    "after a restore has jumped to revision 6, a peer that is compacted to %d gets the alarms %s",
    async (at, alarms) => {
      const cluster = new FakeCluster([hash(7, 5)], [peer(second, hash(9, at))]);
      cluster.isJump = (revision) => revision === 6;
      await checkPresentData(cluster);
      expect(cluster.alarms).toEqual(alarms);
    },
  );

  test.each([
    ["two hashes of the leader at the same revision differ", [hash(7), hash(8)], peer(second, hash(9, 6), 11)],
    ["revision 11 is ahead of the leader", [hash(7)], peer(second, hash(9, 6), 11)],
    ["compact revision 6 is ahead of the leader", [hash(7)], peer(second, hash(9, 6))],
    ["the hash at revision 10 is 9, not 7", [hash(7), hash(8, 6)], peer(second, hash(9))],
  ])("the regular check logs one reason for an alarm: %s", async (reason, own, other) => {
    const cluster = new FakeCluster(own, [other]);
    await checkPresentData(cluster);
    expect(cluster.logger.log.mock.calls.filter(([level]) => level === "error")).toEqual([
      ["error", "found data inconsistency", expect.objectContaining({ reason })],
    ]);
  });
});

describe("the check of compaction hashes", () => {
  const compacted = (...revisions: number[]): KeysHash[] => revisions.map((revision) => ({ ...hash(7), revision }));

  test("checks each revision once when all members agree", async () => {
    const cluster = new FakeCluster([], [peer(second, hash(7)), peer(third, hash(7))]);
    const check = new CompactionCheck(cluster);
    cluster.compactionHashes = compacted(30, 20);
    await check.check();
    await check.check();
    cluster.compactionHashes = compacted(40, 30, 20);
    await check.check();
    expect([cluster.asked, cluster.alarms]).toEqual([[30, 40], []]);
  });

  test("tries older compactions if a member cannot answer for the newest one", async () => {
    const cluster = new FakeCluster([], [peer(second, hash(7)), peer(third, undefined)]);
    cluster.compactionHashes = compacted(30, 20);
    await new CompactionCheck(cluster).check();
    expect(cluster.asked).toEqual([30, 20]);
  });

  test("ignores compactions that deleted the last keys, because members can have different hashes for equal data", async () => {
    const cluster = new FakeCluster([], [peer(second, hash(8)), peer(third, hash(8))]);
    cluster.compactionHashes = [{ ...hash(7), revision: 30, hasNoKeys: true }];
    await new CompactionCheck(cluster).check();
    expect([cluster.asked, cluster.alarms]).toEqual([[], []]);
  });

  test.each([
    ["a member that differs from the majority", [hash(7), hash(8)], [third]],
    ["the leader, if it differs from the majority", [hash(8), hash(8)], [leader]],
    ["the whole cluster if there is no majority", [hash(8), hash(9)], [noMember]],
  ])("accuses %s", async (_what, [of2, of3], expected) => {
    const cluster = new FakeCluster([], [peer(second, of2), peer(third, of3)]);
    cluster.compactionHashes = compacted(30);
    await new CompactionCheck(cluster).check();
    expect(cluster.alarms).toEqual(expected);
  });

  // The leader is member 1, and has the hash 7. 0: no answer.
  test.each([
    ["one against one", [8], [noMember]],
    ["two against two", [7, 8, 8], [noMember]],
    ["three against one", [7, 7, 8], [4n]],
    ["two against three", [7, 8, 8, 8], [1n, 2n]],
    ["two against one, and two that are silent", [7, 8, 0, 0], [noMember]],
  ])("only a majority of all members decides: %s", async (_what, hashes, expected) => {
    const peers = hashes.map((one, i) => peer(BigInt(i + 2) as MemberId, one === 0 ? undefined : hash(one)));
    const cluster = new FakeCluster([], peers);
    cluster.compactionHashes = compacted(30);
    await new CompactionCheck(cluster).check();
    expect(cluster.alarms).toEqual(expected);
  });
});
