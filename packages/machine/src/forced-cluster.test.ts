/** What `--force-new-cluster` checks and writes. `member/controllers/recovery/forced-cluster.test.ts` runs the members that result. */
import {
  answered,
  crc32cUpdate,
  emptyBytes,
  hexId,
  type LogFields,
  type MemberId,
  timedOut,
  utf8Encode,
} from "@quorate/base";
import { MemoryDisk, VirtualClock } from "@quorate/base/testing";
import {
  ConfChangeType,
  type ConfState,
  encodeConfChange,
  type Entry,
  EntryType,
  type HardState,
  newEntry,
} from "@quorate/raft";
import { changeContext, type MemberRecord } from "@quorate/state";
import { expect, test } from "vitest";
import { BootError, toJson } from "@quorate/datadir";
import { replayMembership } from "@quorate/datadir/testing";
import type { IdentityAnswer } from "@quorate/member";
import { oldHandshake, reportOf } from "@quorate/member/testing";
import { couldGoOnWithout, forceNewCluster, forgetForcedCluster } from "./forced-cluster.ts";
import { startPortsOf } from "./start-ports.ts";

const id = (number: number) => BigInt(number) as MemberId;
const member = (number: number, isLearner = false): MemberRecord => ({
  id: id(number),
  peerUrls: [`http://m${number}:2380`],
  isLearner,
  name: "",
  clientUrls: [],
});
const write = (term: number, index: number): Entry => newEntry(EntryType.normal, term, index, emptyBytes);
function change(type: ConfChangeType, number: number, index: number): Entry {
  const data = encodeConfChange({ id: 0n, type, nodeId: id(number), context: changeContext(member(number)) });
  return newEntry(EntryType.confChange, 3, index, data);
}

const marker = "/data/member/forced-new-cluster";

/** Member 1 of cluster 9, which has applied entry 10. Only member 3 may still run. */
const usual = {
  members: [member(1), member(2), member(3)],
  removed: [] as MemberId[],
  confState: undefined as ConfState | undefined,
  entries: [write(3, 10), write(3, 11)],
  snapshot: undefined as { metadata: { term: number; index: number } } | undefined,
  hardState: { term: 3, vote: id(2), commit: 10 },
  ignoreOpenPorts: undefined as boolean | undefined,
  portOfThird: { kind: "closed" } as IdentityAnswer,
  clusterOfThird: undefined as bigint | undefined,
  membersOfThird: undefined as MemberRecord[] | undefined,
  doesOriginalRun: false,
  isFenced: false,
  lastWriteAgeMs: 0,
};

async function stoppedMember(differences: Partial<typeof usual> = {}) {
  const facts = { ...usual, ...differences };
  const { entries, snapshot, hardState, ignoreOpenPorts } = facts;
  const disk = new MemoryDisk();
  disk.makeDirectory("/data/member");
  for (const path of ["/", "/data"]) await disk.syncDirectory(path);
  const identity = JSON.stringify({ loss: { isFenced: facts.isFenced } });
  disk
    .open("/data/member/identity", "create")
    .writeAt(utf8Encode(`${identity}\n${crc32cUpdate(0, utf8Encode(identity))}`), 0);

  const appended: [HardState, readonly Entry[]][] = [];
  const durable: typeof appended = [];
  const wal = {
    append: (...record: (typeof appended)[number]) => appended.push(record),
    sync: async () => durable.push(...appended),
  };
  const isThird = (urls: readonly string[]): boolean => urls.includes("http://m3:2380");
  const peerRpc = {
    async members(urls: readonly string[]) {
      if (!isThird(urls) || facts.clusterOfThird === undefined) return { kind: "closed" };
      return answered({ clusterId: facts.clusterOfThird, members: facts.membersOfThird ?? facts.members });
    },
    runsAs: async () => answered(facts.doesOriginalRun),
    identity: async (urls: readonly string[]) => (isThird(urls) ? facts.portOfThird : { kind: "closed" }),
  };
  const logged: [string, LogFields | undefined][] = [];
  const logger = { log: (_level: string, message: string, fields?: LogFields) => logged.push([message, fields]) };
  const clock = new VirtualClock();
  const membersAfter = (log: readonly Entry[]) => replayMembership({ ...facts, clusterVersion: "" }, log, 1);

  const args = [
    { dataDir: "/data", ignoreOpenPorts },
    startPortsOf({}, { disk, clock, logger, peerRpc }),
    { wal, memberId: id(1), clusterId: 9n, hardState, entries, snapshot },
    { appliedState: { index: 10 }, membership: membersAfter([]) },
    clock.wallMs() - facts.lastWriteAgeMs,
  ] as unknown as Parameters<typeof forceNewCluster>;
  return {
    appended,
    durable,
    logged,
    membersAfter,
    force: () => forceNewCluster(...args),
    forget: () => forgetForcedCluster(args[0], args[1]),
    isMarkedAfterPowerCut: (): boolean => {
      disk.crash();
      return disk.info(marker) !== undefined;
    },
  };
}

const joint = {
  voters: [id(2), id(3)],
  votersOutgoing: [id(1), id(2)],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

test.each<[string, Partial<typeof usual>, number[], number]>([
  ["a voter of three", {}, [2, 3], 2],
  ["a learner", { members: [member(1, true), member(2)] }, [2], 2],
  ["a voter that a joint configuration removes", { confState: joint }, [2, 3], 3],
  [
    "a voter with an addition that it has not applied",
    { entries: [change(ConfChangeType.addNode, 4, 11)] },
    [2, 3, 4],
    3,
  ],
  [
    "a voter with a refused addition that it has applied",
    { entries: [change(ConfChangeType.addNode, 4, 10)] },
    [2, 3],
    2,
  ],
])("a forced start of %s leaves it as the only voter", async (_who, facts, removed, changeCount) => {
  const { force, membersAfter, durable, logged } = await stoppedMember(facts);
  const { entries } = await force();
  const after = membersAfter(entries.filter(({ index }) => index > 10));
  expect([after.list(), after.joint]).toEqual([[member(1)], undefined]);
  expect(durable[0]?.[1]).toHaveLength(changeCount);
  expect(logged.at(-1)?.[1]).toEqual({ "removed-members": removed.map((number) => hexId(id(number))) });
});

test.each<[string, Partial<typeof usual>, number, number, number]>([
  ["uncommitted entries", {}, 3, 11, 4],
  ["a hard state of a later term", { hardState: { ...usual.hardState, term: 7 } }, 3, 11, 8],
  ["an entry of a later term than its hard state", { entries: [write(3, 10), write(5, 11)] }, 5, 11, 6],
  ["only a snapshot", { entries: [], snapshot: { metadata: { term: 2, index: 10 } } }, 2, 10, 4],
])(
  "a forced start commits a log with %s, and its own entries in a new term",
  async (_what, facts, lastTerm, last, term) => {
    const { force, durable, logged } = await stoppedMember({ ...facts, lastWriteAgeMs: 90_400 });
    const { hardState, entries } = await force();
    expect(hardState).toEqual({ term, vote: id(1), commit: last + 2 });
    expect(entries).toMatchObject([
      ...(facts.entries ?? usual.entries),
      { term, index: last + 1 },
      { term, index: last + 2 },
    ]);
    expect(durable).toEqual([[hardState, entries.slice(-2)]]);
    expect(logged[0]).toEqual([
      expect.stringContaining("entries that only the lost members have are lost"),
      { "last-term": lastTerm, "last-index": last, "commit-index": 10, "last-write-age": "90s" },
    ]);
  },
);

const silent = (isOpen: boolean): IdentityAnswer => timedOut(1000, isOpen);
const pair = [member(1), member(3)];
const ahead = toJson({ ...reportOf(oldHandshake(3, { commit: 12 })), members: [] });
const stillRuns = `member ${hexId(id(3))} still runs at http://m3:2380`;
const acceptsConnections = `the port of member ${hexId(id(3))} at http://m3:2380 accepts connections`;

test.each<[string, Partial<typeof usual>, string]>([
  ["another member runs", { clusterOfThird: 9n }, stillRuns],
  ["another member runs, also with --ignore-open-ports", { clusterOfThird: 9n, ignoreOpenPorts: true }, stillRuns],
  ["the other of two was forced itself", { members: pair, clusterOfThird: 9n, membersOfThird: [member(3)] }, stillRuns],
  ["the other of two runs with the original", { members: pair, clusterOfThird: 9n, doesOriginalRun: true }, stillRuns],
  [
    "the other of two has committed entries that this log lacks",
    { members: pair, clusterOfThird: 9n, portOfThird: answered({ status: 200, body: ahead }) },
    stillRuns,
  ],
  ["another member is paused", { portOfThird: silent(true) }, acceptsConnections],
  [
    "another program has the port of a member",
    { portOfThird: answered({ status: 404, body: "" }), ignoreOpenPorts: false },
    acceptsConnections,
  ],
  ["the member was removed", { members: [member(2)], removed: [id(1)] }, "was removed from the cluster"],
  [
    "the log ends with the removal of the member",
    { entries: [change(ConfChangeType.removeNode, 1, 11)] },
    "was removed",
  ],
  ["the member has not received its own addition", { members: [member(2)] }, "has no data of the cluster yet"],
  ["the data is lost, and the log has only the first term", { isFenced: true, entries: [write(1, 1)] }, "is lost"],
  ["the data is lost, and the log is empty", { isFenced: true, entries: [] }, "is lost"],
])("a forced start is refused and writes nothing if %s", async (_when, facts, message) => {
  const { force, appended, isMarkedAfterPowerCut } = await stoppedMember(facts);
  await expect(force()).rejects.toSatisfy((error) => error instanceof BootError && error.message.includes(message));
  expect([appended, isMarkedAfterPowerCut()]).toEqual([[], false]);
});

test.each<[string, Partial<typeof usual>]>([
  ["the other of two is paused", { members: pair, portOfThird: silent(true) }],
  ["the other of two runs, and has no quorum without this one", { members: pair, clusterOfThird: 9n }],
  ["the machine of a member does not answer", { portOfThird: silent(false) }],
  [
    "--ignore-open-ports excuses another cluster",
    { portOfThird: { kind: "unimplemented" }, clusterOfThird: 8n, ignoreOpenPorts: true },
  ],
  ["the member is fenced, but has entries of a later term", { isFenced: true, entries: [write(1, 10), write(2, 11)] }],
  [
    "the member is fenced, but has a snapshot",
    { isFenced: true, entries: [], snapshot: { metadata: { term: 2, index: 10 } } },
  ],
  ["the cluster has never had a leader", { entries: [write(1, 10)] }],
])("a forced start goes on if %s", async (_when, facts) => {
  const { force, durable } = await stoppedMember(facts);
  await force();
  expect(durable).toHaveLength(1);
});

test("a second forced start with other members that could be a quorum is refused, until there was a start without the flag", async () => {
  const { force, forget, isMarkedAfterPowerCut } = await stoppedMember();
  await force();
  expect(isMarkedAfterPowerCut()).toBe(true);
  await expect(force()).rejects.toThrow("an earlier start had this flag");
  await forget();
  expect(isMarkedAfterPowerCut()).toBe(false);
  await force();
});

test("a forced start of the only member writes no entry, but warns and remembers the flag", async () => {
  const { force, appended, logged, isMarkedAfterPowerCut } = await stoppedMember({ members: [member(1)] });
  expect(await force()).toMatchObject({ entries: usual.entries, hardState: usual.hardState });
  expect(logged).toEqual([[expect.stringContaining("--force-new-cluster has no effect"), undefined]]);
  expect([appended, isMarkedAfterPowerCut()]).toEqual([[], true]);
});

test.each<[string, Partial<typeof usual>, boolean]>([
  ["one other voter", { members: pair }, true],
  ["one other voter and two learners", { members: [...pair, member(4, true), member(5, true)] }, true],
  [
    "two other voters, one of them in the log only",
    { members: pair, entries: [change(ConfChangeType.addNode, 4, 11)] },
    false,
  ],
  ["two other voters, and an uncommitted removal", { entries: [change(ConfChangeType.removeNode, 2, 11)] }, false],
  [
    "two other voters, and a committed removal",
    { entries: [change(ConfChangeType.removeNode, 2, 11)], hardState: { ...usual.hardState, commit: 11 } },
    true,
  ],
])("whether a second forced start goes on with %s", async (_who, facts, goesOn) => {
  const { force, appended } = await stoppedMember(facts);
  await force();
  await force().catch((error: unknown) => expect(String(error)).toContain("an earlier start had this flag"));
  expect(appended).toHaveLength(goesOn ? 2 : 1);
});

test.each([
  [[1], [], false],
  [[1, 2], [], false],
  [[2], [], true],
  [[1, 2, 3], [], true],
  [[1, 2, 3, 4], [], true],
  [[2, 3], [1, 2], false],
  [[1, 2], [2, 3], false],
  [[2, 3], [1, 2, 3], true],
])("whether the voters %j and the outgoing voters %j could go on without member 1", (voters, outgoing, could) => {
  expect(couldGoOnWithout(id(1), [{ ...joint, voters: voters.map(id), votersOutgoing: outgoing.map(id) }])).toBe(could);
});
