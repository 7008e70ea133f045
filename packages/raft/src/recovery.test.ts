import { CorruptError, noMember } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { type Entry, EntryType, type HardState, newEntry } from "./index.ts";
import { recoverHardState } from "./recovery.ts";
import { confOf, member } from "./testing/node.ts";

const nothing = new Uint8Array(0);

/** Returns a log that starts at index 11. Each letter is an entry: `c` changes members, and `.` does not. */
const logOf = (shape: string, term = 3): Entry[] =>
  shape
    .split("")
    .map((kind, i) => newEntry(kind === "c" ? EntryType.confChange : EntryType.normal, term, 11 + i, nothing));

const start = (entries: Entry[], hardState: HardState, applied = 10) =>
  recoverHardState({ hardState, confState: confOf([1, 2, 3]), snapshotIndex: 10, snapshotTerm: 3, entries, applied });

const state = (commit: number, term = 3): HardState => ({ term, vote: member(2), commit });

describe("recovery of a lost hard state", () => {
  test("if a log has several changes of members, all except the last are recovered as committed", () => {
    expect(start(logOf("..c..c."), state(11)).hardState.commit).toBe(13);
    expect(start(logOf("c.c.c.."), state(10)).hardState.commit).toBe(13);
  });

  test("a single change of members, or changes that are known to be committed, do not increase the commit index", () => {
    expect(start(logOf("..c...."), state(11)).hardState.commit).toBe(11);
    expect(start(logOf("c.c...."), state(12)).hardState.commit).toBe(12);
    expect(start(logOf("c.c...."), state(16)).hardState.commit).toBe(16);
  });

  test("the recovered commit index does not count as durable", () => {
    const { durable, hardState } = start(logOf("cc"), state(10));
    expect([durable.commit, hardState.commit]).toEqual([10, 11]);
  });

  test("the term of the last entry is recovered, without the vote of an older term", () => {
    expect(start(logOf("..", 5), state(10, 4)).hardState).toEqual({ term: 5, vote: noMember, commit: 10 });
    expect(start(logOf("..", 5), state(10, 6)).hardState).toEqual({ term: 6, vote: member(2), commit: 10 });
  });

  test("applied entries and the snapshot count as committed", () => {
    expect(start(logOf("...."), state(0)).hardState.commit).toBe(10);
    expect(start(logOf("...."), state(11), 13).hardState.commit).toBe(13);
  });

  test("a log without committed or applied entries is refused", () => {
    expect(() => start(logOf("."), state(12))).toThrow(CorruptError);
    expect(() => start(logOf("."), state(11), 12)).toThrow(CorruptError);
  });
});
