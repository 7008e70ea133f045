import { emptyBytes, toMemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { type Message, MessageType, newEntry, newMessage } from "@quorate/raft";
import { expect, test } from "vitest";
import { ForwardedProposals } from "./forwarded-proposals.ts";
import { MemoryCluster } from "../../testing/cluster.ts";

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
    const moving = leader.leadership.moveTo(target.id);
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

test("empty proposals that wait for a new leader count as memory", () => {
  let passed = 0;
  const node = { id: toMemberId(1n), role: "follower", lastIndex: 5, applied: 5, isTransferring: true } as const;
  const changing = { ...node, isTransferring: true, step: () => void (passed += 1) };
  const proposals = new ForwardedProposals(changing, new VirtualClock(), 7000, () => true);
  for (let i = 0; i < 100; i++) expect(proposals.take(emptyEntries)).toBe(true);
  changing.isTransferring = false;
  // One per turn, because each has many entries.
  expect([proposals.release(), passed]).toEqual([true, 1]);
  while (proposals.release());
  expect(passed).toBe(3);
});

test("a proposal that was kept for hours, because the member was suspended, has no effect", async () => {
  let passed = 0;
  const node = { id: toMemberId(1n), role: "follower", lastIndex: 5, applied: 5, isTransferring: true } as const;
  const changing = { ...node, isTransferring: true, step: () => void (passed += 1) };
  const clock = new VirtualClock();
  const proposals = new ForwardedProposals(changing, clock, 7000, () => true);
  const proposal = { ...emptyEntries, entries: [newEntry(0, 0, 0, emptyBytes)] };
  proposals.take(proposal);
  await clock.advance(3_600_000);
  proposals.take(proposal);
  changing.isTransferring = false;
  proposals.release();
  expect(passed).toBe(1);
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
