import { KvError } from "@quorate/api";
import { type Clock, emptyBytes, largestLimits } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { type Entry, EntryType, newEntry } from "@quorate/raft";
import { encodeRaftRequest, type ApplyResult, RequestKind, type StateMachine, ExtensionState } from "@quorate/state";
import { describe, expect, test } from "vitest";
import { Applier } from "./applier.ts";
import type { Waiter } from "../requests/pending-proposals.ts";
import { partialContext } from "../testing/context.ts";

/** Adds the parts that each applied entry needs. */
const withLineage = (stateMachine: StateMachine): StateMachine =>
  Object.assign(stateMachine, { extension: new ExtensionState(() => false), store: { revision: 1 } });

/** Returns an applier for `stateMachine`. All requests have the same waiter. */
function applierOf(clock: Clock, stateMachine: StateMachine, waiter?: Waiter<ApplyResult>): Applier {
  const storage = {
    stateMachine: withLineage(stateMachine),
    initial: { applied: 0 },
    appliedTerm: 1,
    backend: { isOverfull: false },
    discardUncommitted: () => undefined,
    commitSoon: () => undefined,
  };
  const requests = {
    proposals: { take: () => waiter, takeLateAuthor: () => undefined },
    errors: { unknownAfterSnapshot: () => new KvError("timeout") },
  };
  return new Applier(partialContext({ clock, storage, options: { memory: largestLimits } }), {
    requests,
    changes: { onApplied: () => undefined },
  });
}

const entryAt = (index: number, body: Uint8Array): Entry => {
  const origin = { origin: 1, serial: index, username: "", authRevision: 0 };
  return newEntry(EntryType.normal, 1, index, encodeRaftRequest(RequestKind.put, body, origin));
};

/** Returns how many of `count` entries one turn applies if each entry takes one millisecond. */
function appliedInOneTurn(count: number, bodyBytes: number): number {
  let applied = 0;
  // This clock advances by one millisecond for each applied entry.
  const clock: Clock = Object.assign(new VirtualClock(), { nowMs: () => applied });
  const stateMachine = {
    begin: () => {
      applied += 1;
      return { kind: "none" };
    },
  } as unknown as StateMachine;
  const applier = applierOf(clock, stateMachine);
  const body = bodyBytes === 0 ? emptyBytes : new Uint8Array(bodyBytes);
  applier.queue(Array.from({ length: count }, (_, i) => entryAt(i + 1, body)));
  expect(applier.run()).toBe(true);
  return applied;
}

describe("turns of the applier", () => {
  test("the applier checks the time after each large entry, so that a turn ends after a few of them", () => {
    expect(appliedInOneTurn(100, 16_000)).toBe(5);
  });

  test("the applier checks the time after every four small entries", () => {
    expect(appliedInOneTurn(100, 20)).toBe(8);
  });
});

test("only the first empty entry of a term tells that a new leader has started, because forged ones may follow", () => {
  const stateMachine = { advance: () => undefined } as unknown as StateMachine;
  const applier = applierOf(new VirtualClock(), stateMachine);
  const empty = (index: number, term: number): Entry => newEntry(EntryType.normal, term, index, emptyBytes);
  applier.queue([empty(1, 2), empty(2, 2), empty(3, 2)]);
  applier.queue([empty(4, 2), empty(5, 3)]);
  applier.queue([empty(6, 3)]);
  expect(applier.backlog).toBe(6);
  while (applier.run());
  expect(applier.takeEffects()).toEqual([
    { kind: "leaderEntryApplied", term: 2 },
    { kind: "leaderEntryApplied", term: 3 },
    { kind: "applied", index: 6 },
  ]);
  expect(applier.backlog).toBe(0);
});

test("a change that takes several turns is dropped when an installed snapshot contains it", () => {
  let steps = 0;
  const step = (): undefined => {
    steps += 1;
  };
  const before = { begin: () => ({ step }) } as unknown as StateMachine;
  const after = { begin: () => ({ kind: "none" }) } as unknown as StateMachine;
  const outcomes: string[] = [];
  const waiter = { settle: () => outcomes.push("settled"), fail: (error: Error) => outcomes.push(error.message) };
  const clock = Object.assign(new VirtualClock(), { nowMs: () => 10 * steps });
  const applier = applierOf(clock, before, waiter);
  applier.queue([1, 2, 3].map((index) => entryAt(index, emptyBytes)));
  applier.run();
  expect([applier.run(), applier.isInEntry, applier.applied]).toEqual([true, true, 0]);
  const stepsBefore = steps;
  applier.pause();
  applier.replaceState(withLineage(after), 2, 1);
  applier.resume();
  expect([applier.isInEntry, outcomes]).toEqual([false, ["etcdserver: request timed out"]]);
  applier.run();
  expect([applier.applied, steps]).toEqual([3, stepsBefore]);
});

test("if a later part of a change fails, its client learns that the member stops", () => {
  let steps = 0;
  const step = (): undefined => {
    steps += 1;
    if (steps === 3) throw new Error("the disk fails");
  };
  const stateMachine = { begin: () => ({ step }) } as unknown as StateMachine;
  const outcomes: string[] = [];
  const waiter = { settle: () => outcomes.push("settled"), fail: (error: Error) => outcomes.push(error.message) };
  const applier = applierOf(new VirtualClock(), stateMachine, waiter);
  applier.queue([entryAt(1, emptyBytes)]);
  applier.run();
  expect(() => applier.run()).toThrow("the disk fails");
  expect(outcomes).toEqual(["etcdserver: server stopped"]);
});
