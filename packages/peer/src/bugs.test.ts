import { InvariantError, toMemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { MessageType } from "@quorate/raft";
import { expect, test } from "vitest";
import { Inbox } from "./inbox.ts";
import { streamedRaiseLimit } from "./serving/term-check.ts";
import { FakeHost, MemoryLogger } from "./testing/fake-host.ts";
import { messageWith } from "./testing/messages.ts";

/** Returns the inbox for the messages of member 2. */
function inboxOf(host: FakeHost, logger: MemoryLogger = new MemoryLogger(), clock = new VirtualClock()): Inbox {
  const raises = streamedRaiseLimit(clock);
  return new Inbox({ host, peerId: toMemberId(2n), logger, clock, raises, limits: { receiveMax: 10 } });
}

test("the inbox throws a broken invariant again, and logs other failures of Raft", () => {
  const host = new FakeHost(0xa1n);
  const logger = new MemoryLogger();
  const inbox = inboxOf(host, logger);
  const message = messageWith({ type: MessageType.heartbeat, from: toMemberId(2n), to: host.memberId });
  host.onStep = () => {
    throw new Error("raft is stopped");
  };
  inbox.deliver(message);
  expect(logger.lines.map(({ fields }) => fields?.["error"])).toEqual(["raft is stopped"]);
  host.onStep = () => {
    throw new InvariantError("commit went back");
  };
  expect(() => inbox.deliver(message)).toThrow("commit went back");
});

test("a message for another member or from a removed one does not reach Raft", () => {
  const host = new FakeHost(0xa1n);
  const inbox = inboxOf(host);
  host.removed.add(toMemberId(3n));
  const common = { type: MessageType.heartbeat, to: host.memberId, from: toMemberId(2n) };
  inbox.deliver(messageWith({ ...common, to: toMemberId(9n) }));
  inbox.deliver(messageWith({ ...common, from: toMemberId(3n) }));
  expect(host.received).toEqual([]);
  inbox.deliver(messageWith(common));
  expect(host.received.length).toBe(1);
});

test("a member at any URL cannot use up all terms with its streams, and real elections continue", async () => {
  const host = new FakeHost(0xa1n);
  host.onStep = ({ term }) => void (host.term = term);
  const clock = new VirtualClock();
  const inbox = inboxOf(host, new MemoryLogger(), clock);
  const send = (term: number): void =>
    inbox.deliver(messageWith({ type: MessageType.heartbeat, from: toMemberId(2n), to: host.memberId, term }));
  // Members that were away for long may be far behind.
  for (const term of [7, 7 + 2 ** 44]) send(term);
  expect(host.term).toBe(7 + 2 ** 44);
  for (let i = 0; i < 2000; i++) send(host.term + 2 ** 44);
  expect(host.term).toBeLessThan(2 ** 46);
  const before = host.term;
  await clock.advance(1);
  for (let i = 1; i <= 5; i++) send(before + i);
  expect(host.term).toBe(before + 5);
});
