import { emptyBytes, SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import { scaled } from "../../../tests/support/scale.ts";
import { EntryType, MessageType, newEntry, newMessage, RawNode } from "./index.ts";
import { confOf, member } from "./testing/node.ts";

test("very many batches can become durable together, as after the installation of a large snapshot", () => {
  const node = new RawNode(
    {
      id: member(2),
      electionTicks: 10,
      heartbeatTicks: 1,
      random: new SeededRandom(1),
      preVote: true,
      checkQuorum: true,
      sizePerMessageMax: 1024,
      inflightMessagesMax: 10,
      inflightBytesMax: 1024,
      uncommittedBytesMax: 1024,
      committedBytesPerReadyMax: 1024,
      snapshot: () => undefined,
    },
    {
      hardState: { term: 1, vote: member(1), commit: 0 },
      confState: confOf([1, 2]),
      snapshotIndex: 0,
      snapshotTerm: 0,
      entries: [],
      applied: 0,
    },
  );
  const count = scaled(5000, 200_000);
  const tokens: number[] = [];
  for (let index = 1; index <= count; index++) {
    const append = newMessage(MessageType.app, member(2), member(1), 1);
    append.index = index - 1;
    append.logTerm = index === 1 ? 0 : 1;
    append.entries = [newEntry(EntryType.normal, 1, index, emptyBytes)];
    node.step(append);
    tokens.push(node.ready().token);
  }
  // `shift` moves the rest of a long array, which would be quadratic work here. A spy of vitest calls `shift` itself.
  const { shift } = Array.prototype;
  let moved = 0;
  Array.prototype.shift = function (this: unknown[]): unknown {
    moved += this.length;
    return shift.call(this);
  };
  try {
    for (const token of tokens) node.onAppended(token);
  } finally {
    Array.prototype.shift = shift;
  }
  expect(moved).toBeLessThan(10 * count);
  expect(node.lastIndex).toBe(count);
});
