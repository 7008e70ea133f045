import type { MemberId } from "@quorate/base";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { tableAfter } from "./member-change.ts";
import { confStateText, isPossibleConfState, type MemberTable, toConfState, toMemberTable } from "./member-table.ts";
import { type ConfChangeSingle, ConfChangeTransition, ConfChangeType, type ConfChangeV2 } from "./index.ts";
import { confOf, member } from "./testing/node.ts";

const { addNode, removeNode, addLearnerNode, updateNode } = ConfChangeType;
const { auto, jointImplicit, jointExplicit } = ConfChangeTransition;

const single = (type: ConfChangeType, id: number): ConfChangeSingle => ({ type, nodeId: member(id) });

const change = (transition: ConfChangeTransition, ...changes: ConfChangeSingle[]): ConfChangeV2 => ({
  transition,
  changes,
  context: new Uint8Array(0),
});

/** Applies changes one after the other. Returns the resulting configuration as text, or the reason of a refusal. */
function after(from: MemberTable, ...changes: readonly ConfChangeV2[]): string {
  let configuration = from;
  for (const next of changes) {
    const outcome = tableAfter(configuration, next);
    if (typeof outcome === "string") return outcome;
    configuration = outcome;
  }
  return confStateText(toConfState(configuration));
}

const three = toMemberTable(confOf([1, 2, 3]));

describe("changes of members (§4)", () => {
  test("a change of one voter needs no joint configuration", () => {
    expect(after(three, change(auto, single(addNode, 4)))).toBe("voters=(1 2 3 4)");
    expect(after(three, change(auto, single(removeNode, 3)))).toBe("voters=(1 2)");
    expect(after(three, change(auto, single(updateNode, 3)))).toBe("voters=(1 2 3)");
    expect(after(three, change(auto, single(addNode, 0)))).toBe("voters=(1 2 3)");
  });

  test("learners can be added, promoted and removed, and a voter can become a learner", () => {
    const withLearner = toMemberTable(confOf([1, 2, 3], [4]));
    expect(after(three, change(auto, single(addLearnerNode, 4)))).toBe("voters=(1 2 3) learners=(4)");
    expect(after(withLearner, change(auto, single(addNode, 4)))).toBe("voters=(1 2 3 4)");
    expect(after(withLearner, change(auto, single(removeNode, 4)))).toBe("voters=(1 2 3)");
    expect(after(three, change(auto, single(addLearnerNode, 3)))).toBe("voters=(1 2) learners=(3)");
  });

  test("the last voter cannot be removed", () => {
    const one = toMemberTable(confOf([1]));
    expect(after(one, change(auto, single(removeNode, 1)))).toBe("impossible");
  });

  test("several changes at once need a joint configuration (§4.3)", () => {
    const replace = change(auto, single(addNode, 4), single(removeNode, 1));
    expect(after(three, replace)).toBe("voters=(2 3 4)&&(1 2 3) autoleave");
    expect(after(three, replace, change(auto))).toBe("voters=(2 3 4)");
    expect(after(three, change(jointExplicit, single(addNode, 4)))).toBe("voters=(1 2 3 4)&&(1 2 3)");
    expect(after(three, change(jointImplicit, single(addNode, 4)))).toBe("voters=(1 2 3 4)&&(1 2 3) autoleave");
  });

  test("a voter becomes a learner only at the end of the joint configuration", () => {
    const demote = change(jointExplicit, single(addLearnerNode, 3));
    expect(after(three, demote)).toBe("voters=(1 2)&&(1 2 3) learners_next=(3)");
    expect(after(three, demote, change(auto))).toBe("voters=(1 2) learners=(3)");
  });

  test("a joint configuration accepts only the change that leaves it", () => {
    const enter = change(jointExplicit, single(addNode, 4));
    expect(after(three, enter, change(auto, single(addNode, 5)))).toBe("joint");
    expect(after(three, enter, enter)).toBe("joint");
    expect(after(three, change(auto))).toBe("notJoint");
  });

  test("edits apply in order, and the removal of a stranger does nothing", () => {
    const [add, remove, demote] = [addNode, removeNode, addLearnerNode].map((type) => single(type, 3));
    expect(after(three, change(jointExplicit, demote, add))).toBe("voters=(1 2 3)&&(1 2 3)");
    expect(after(three, change(jointExplicit, demote, remove))).toBe("voters=(1 2)&&(1 2 3)");
    expect(after(three, change(jointExplicit, remove, demote))).toBe("voters=(1 2)&&(1 2 3) learners_next=(3)");
    expect(after(three, change(jointExplicit, single(removeNode, 9)))).toBe("voters=(1 2 3)&&(1 2 3)");
  });

  test("an empty configuration accepts only the direct addition of a voter", () => {
    const empty = toMemberTable(confOf([]));
    expect(after(empty, change(auto, single(addNode, 1)))).toBe("voters=(1)");
    expect(after(empty, change(auto, single(addLearnerNode, 1)))).toBe("impossible");
    expect(after(empty, change(jointExplicit, single(addNode, 1)))).toBe("impossible");
  });

  test("random changes lead to valid configurations, which are the same after conversion to a conf state and back", async () => {
    const anySingle = fc.record({
      type: fc.constantFrom(addNode, removeNode, addLearnerNode, updateNode),
      nodeId: fc.bigInt(0n, 6n) as fc.Arbitrary<MemberId>,
    });
    const anyChange = fc
      .record({
        transition: fc.constantFrom(auto, jointImplicit, jointExplicit),
        changes: fc.array(anySingle, { maxLength: 4 }),
      })
      .map(({ transition, changes }) => change(transition, ...changes));
    await fc.assert(
      fc.property(fc.array(anyChange, { maxLength: 12 }), (changes) => {
        let current = three;
        for (const next of changes) {
          const outcome = tableAfter(current, next);
          if (typeof outcome === "string") continue;
          expect(isPossibleConfState(toConfState(outcome))).toBe(true);
          expect(toConfState(outcome).voters.length).toBeGreaterThan(0);
          if (current.exit === undefined && outcome.exit === undefined) {
            const changed = toConfState(current).voters.filter((id) => !outcome.seats.get(id)?.votesAfter).length;
            expect(changed).toBeLessThanOrEqual(1);
          }
          current = outcome;
          expect(toMemberTable(toConfState(current))).toEqual(current);
        }
      }),
    );
  });
});
