import { emptyBytes, toMemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { type Message, MessageType, newEntry, newMessage } from "@quorate/raft";
import { expect, test, vi } from "vitest";
import { ForwardedProposals } from "./forwarded-proposals.ts";
import { MemoryCluster } from "../testing/cluster.ts";

test("no proposal fails while the leadership moves from member to member", async () => {
  const cluster = await MemoryCluster.start(3, { seed: 1 });
  const failures: string[] = [];
  let settled = 0;
  let sent = 0;
  for (let round = 0; round < 30; round++) {
    const leader = cluster.leader();
    if (leader === undefined) throw new Error("no leader");
    const others = cluster.up().filter((member) => member !== leader);
    const target = others[round % others.length];
    if (target === undefined) throw new Error("no other member");
    const moving = leader.leadership.transferTo(target.id);
    for (let i = 0; i < 20; i++) {
      for (const member of cluster.up()) {
        sent += 1;
        cluster.put(member, `${sent}`, "v").then(
          () => void (settled += 1),
          (error: unknown) => failures.push(String(error)),
        );
      }
      await cluster.clock.advance(1);
    }
    await cluster.settle(moving);
  }
  await cluster.clock.until(() => settled + failures.length === sent, 20_000);
  expect(failures).toEqual([]);
  expect(settled).toBe(sent);
});

/** A message with the most entries that a message can have. All are empty. */
const emptyEntries: Message = {
  ...newMessage(MessageType.prop, toMemberId(1n), toMemberId(9n), 0),
  entries: new Array(65_536).fill(newEntry(0, 0, 0, emptyBytes)),
};

/** Returns a leader of term 3 that has begun to transfer the leadership. `passed` lists what it does with proposals. */
function transferringLeader() {
  const passed = [];
  const clock = new VirtualClock();
  const node = {
    role: "leader",
    term: 3,
    lastIndex: 5,
    applied: 5,
    isTransferring: true,
    step: () => passed.push("appended"),
    adopt: () => passed.push("passed on"),
  };
  const isAllowed = vi.fn(() => true);
  const proposals = new ForwardedProposals(node, clock, 1000, isAllowed);
  proposals.release();
  const end = (state) => Object.assign(node, { isTransferring: false }, state);
  return { clock, proposals, passed, isAllowed, end };
}

const succeeded = { role: "follower", term: 4, wasTransferred: true };
const proposalIn = (term) => ({ ...emptyEntries, term, entries: [newEntry(0, 0, 0, emptyBytes)] });

test("empty proposals that wait for a new leader count as memory", () => {
  const { proposals, passed, end } = transferringLeader();
  for (let i = 0; i < 100; i++) expect(proposals.take(emptyEntries)).toBe(true);
  end(succeeded);
  // One per turn, because each has many entries.
  expect([proposals.release(), passed.length]).toEqual([true, 1]);
  while (proposals.release());
  expect(passed).toHaveLength(3);
});

test.each([
  [3, "has failed", ["appended"], {}, 1100],
  [0, "has failed", ["appended"], {}, 1100],
  [0, "has failed after a suspension", [], {}, 3_600_000],
  [3, "has succeeded", [], succeeded, 10],
  [0, "has succeeded", ["passed on"], succeeded, 10],
  [0, "has succeeded during a pause", [], succeeded, 2500],
  [0, "has lost against an election", [], { ...succeeded, wasTransferred: false }, 10],
  [0, "was followed by another one", [], { ...succeeded, term: 5 }, 10],
])("a held proposal with term %i, after a leadership transfer that %s: %j", async (term, _, expected, state, ms) => {
  const { clock, proposals, passed, end } = transferringLeader();
  expect(proposals.take(proposalIn(term))).toBe(true);
  await clock.advance(ms);
  end(state);
  proposals.release();
  expect(passed).toEqual(expected);
});

test("a former leader passes on a proposal without a term only directly after its leadership transfer", async () => {
  const { clock, proposals, passed, end } = transferringLeader();
  end(succeeded);
  proposals.take(proposalIn(0));
  await clock.advance(1001);
  proposals.take(proposalIn(0));
  expect(passed).toEqual(["passed on"]);
});

test("a re-elected leader drops a proposal of its earlier term before it acts on its entries", () => {
  const { proposals, isAllowed, end } = transferringLeader();
  end({ term: 5 });
  expect(proposals.take(proposalIn(3))).toBe(true);
  expect(isAllowed).not.toHaveBeenCalled();
});

test("a leader drops proposals of other members while a million entries are not applied", () => {
  const node = { id: toMemberId(1n), role: "leader", applied: 5, isTransferring: false } as const;
  const changing = { ...node, lastIndex: 5, step: () => undefined };
  const proposals = new ForwardedProposals(changing, new VirtualClock(), 7000, () => true);
  let accepted = 0;
  for (let i = 0; i < 100; i++) {
    if (proposals.take(emptyEntries)) continue;
    accepted += 1;
    changing.lastIndex += emptyEntries.entries.length;
  }
  expect(accepted).toBe(16);
  expect(proposals.take({ ...emptyEntries, type: MessageType.appResp })).toBe(false);
});
