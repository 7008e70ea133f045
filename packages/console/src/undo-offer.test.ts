import { expect, test, vi } from "vitest";
import { areKeysBack, UndoOffers } from "./undo-offer.ts";

/** `a=1` is a key with its value, and `a=1@7` has the lease 7. */
async function* keysOf(text) {
  for (const [key, value, lease = 0] of text.match(/\S+/g)?.map((one) => one.split(/[=@]/)) ?? [])
    yield { key: Buffer.from(key), value: Buffer.from(value), lease: BigInt(lease) };
}

test.each([
  ["a=1 c=1", "", false],
  ["a=1 c=1", "a=1 c=1", true],
  ["b=1 d=1", "a=1 b=1 c=1 d=1 e=1", true],
  ["a=1 c=1", "a=1 b=1", false],
  ["a=1 c=1", "a=1 c=2", true],
  ["a=1", "a=2", false],
  ["a=1 c=1@7", "a=1", false],
  ["a=1 c=1@8", "a=1", true],
  ["c=1@8", "", false],
])("with only lease 7 alive, the deletion of %j is undone by the keys %j: %s", async (deleted, present, isUndone) => {
  expect(await areKeysBack(keysOf(deleted), keysOf(present), async (lease) => lease === 7n)).toBe(isUndone);
});

const deletionAt = (revision, isUndone) => ({
  text: `deleted at ${revision}`,
  undo: { kind: "undo", key: "", isPrefix: false, revision },
  commandNow: () => "quoratectl undo",
  isUndone,
});

test("the offer of an undo outlasts a slow and a failed check, rests after it, and ends when the keys are back", async () => {
  let nowMs = 0;
  const offers = new UndoOffers(() => nowMs);
  const first = Promise.withResolvers();
  const isUndone = vi.fn(async () => true).mockReturnValueOnce(first.promise);
  offers.offer(deletionAt(2, isUndone), 1n);
  expect([offers.current(1n)?.text, offers.current(1n)?.text, offers.current(2n)]).toEqual([
    "deleted at 2",
    "deleted at 2",
    null,
  ]);
  nowMs = 100;
  first.reject(new Error("no leader"));
  await new Promise(setImmediate);
  nowMs = 1099;
  expect([offers.current(1n)?.text, isUndone.mock.calls.length]).toEqual(["deleted at 2", 1]);
  nowMs = 1100;
  offers.current(1n);
  await new Promise(setImmediate);
  expect(offers.current(1n)).toBeNull();
});

test("the late check of an earlier deletion does not end the offer for the next one", async () => {
  const offers = new UndoOffers(() => 0);
  offers.offer(
    deletionAt(2, async () => true),
    1n,
  );
  offers.current(1n);
  offers.offer(
    deletionAt(4, async () => false),
    1n,
  );
  await new Promise(setImmediate);
  expect(offers.current(1n)?.text).toBe("deleted at 4");
});
