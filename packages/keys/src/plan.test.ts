import { newKeyValue } from "@quorate/api";
import { expect, test } from "vitest";
import { batchBytesMax, differencesOf, toTransactions } from "./plan.ts";
import { planLines } from "./preview.ts";
import { select } from "./undo/selection.ts";

const kv = (key: string, value: string, more = {}) => ({
  ...newKeyValue(),
  key: Buffer.from(key),
  value: Buffer.from(value),
  ...more,
});

test("an undo lists the keys whose value or lease differs, and quotes their bytes", async () => {
  const past = [kv("a\x1b", "1"), kv("c", "1"), kv("d", "1"), kv("e", "1"), kv("z", "")];
  const now = [kv("b", "2"), kv("c", "1", { modRevision: 9 }), kv("d", "2"), kv("e", "1", { lease: 1n })];
  const transactions = [await differencesOf(past.values(), now.values())];
  expect([...planLines({ basis: 9, transactions, skipped: [] })]).toEqual([
    'put    "a\\x1b" = "1"',
    'delete "b", now "2"',
    'put    "d" = "1", now "2"',
    'put    "e" = "1", now "1" with lease 0000000000000001',
    'put    "z" = ""',
  ]);
});

test.each([
  [
    [1, 1, 1, 1],
    [3, 1],
  ],
  [[700_000, 700_000], [2]],
  [
    [600_000, 600_000, 1, 1_400_000, 1],
    [1, 2, 1, 1],
  ],
])("an import of values with %j bytes has transactions of %j keys", (sizes, counts) => {
  const differences = sizes.map((size) => ({
    key: Buffer.from("k"),
    wanted: kv("k", "v".repeat(size)),
    now: undefined,
  }));
  expect(toTransactions(differences, 3).map(({ length }) => length)).toEqual(counts);
});

test("two values that fit one request need two transactions with the limit of an undo", () => {
  const difference = { key: Buffer.from("k"), wanted: kv("k", "v".repeat(700_000)), now: undefined };
  expect(toTransactions([difference, difference], 3, batchBytesMax)).toHaveLength(2);
});

const state = (createRevision?: number, modRevision?: number) =>
  createRevision && kv("k", "", { createRevision, modRevision });

test.each([
  [{}, [], [9, 9], "undo"],
  [{ isDeletedOnly: true }, [2, 2], [], "undo"],
  [{ isDeletedOnly: true }, [], [9, 9], "leave"],
  [{ isDeletedOnly: true }, [2, 2], [2, 9], "leave"],
  [{ isDeletedOnly: true }, [2, 2], [9, 9], "createdAgain"],
  [{ lostAfter: 5 }, [6, 6], [], "undo"],
  [{ lostAfter: 5 }, [2, 6], [2, 5], "undo"],
  [{ lostAfter: 5 }, [], [2, 5], "undo"],
  [{ lostAfter: 5 }, [2, 6], [2, 9], "changed"],
  [{ lostAfter: 5 }, [2, 6], [], "changed"],
  [{ lostAfter: 5 }, [], [2, 9], "changed"],
  [{ lostAfter: 5 }, [2, 5], [2, 9], "leave"],
  [{ lostAfter: 5 }, [2, 5], [], "leave"],
  [{ lostAfter: 5 }, [], [6, 6], "leave"],
  [{ lostAfter: 5, deletedSince: { keys: new Set(["k"]), isComplete: true } }, [6, 6], [], "changed"],
  [{ lostAfter: 5, deletedSince: { keys: new Set(), isComplete: true } }, [6, 6], [], "undo"],
  [{ lostAfter: 5, deletedSince: { keys: new Set(), isComplete: false } }, [6, 6], [], "mayBeDeleted"],
  [{ lostAfter: 5, deletedSince: { keys: new Set(), isComplete: false } }, [2, 6], [2, 5], "undo"],
  [{ lostAfter: 5, isInBackup: () => true }, [], [6, 6], "undo"],
])("an undo with %j of a key that had the revisions %j and has %j decides: %s", (selection, past, now, verdict) => {
  expect(select({ key: Buffer.from("k"), wanted: state(...past), now: state(...now) }, selection)).toBe(verdict);
});

test("an undo puts keys back in the order of their creation, and deletes last", () => {
  const differences = [undefined, 7, 3].map((created) => ({
    key: Buffer.from("k"),
    wanted: state(created),
    now: undefined,
  }));
  expect(toTransactions(differences, 2).flat()).toEqual(differences.toReversed());
});
