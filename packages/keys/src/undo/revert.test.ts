/** `undo --revisions` against a real member under virtual time. */
import { toLeaseId } from "@quorate/base";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { withMember } from "../../../client/src/testing/test-members.ts";
import { applyPlan } from "../apply.ts";
import { planImport } from "../import.ts";
import { planLines } from "../preview.ts";
import { allKeys, joinRanges } from "../ranges.ts";
import { changesByReads, changesByWatch } from "./net-changes.ts";
import { planRevert } from "./revert.ts";
import { parseRevisionSpans, revisionSpansText } from "./revision-spans.ts";
import { planUndo } from "./undo.ts";

const bytes = (text) => Buffer.from(text);
const ranges = [allKeys];
const cost = { warning: undefined };
const planOf = (client, text, more = {}) =>
  planRevert(client, { ranges, spans: parseRevisionSpans(text), cost, silenceMs: 60_000, ...more });

/** `a=1` puts, and `a` deletes. The first step has revision 2. */
async function write(client, steps) {
  for (const step of steps.split(" ")) {
    const [key, value] = step.split("=").map(bytes);
    await (value === undefined ? client.deleteRange({ key }) : client.put({ key, value }));
  }
}

test.for(["", "0", "3-2", "1,,2", "1-", "-1", "1.5", "1e3", "1-2-3", "9".repeat(17)])(
  "%j is no list of revisions",
  (text) => {
    expect(parseRevisionSpans(text)).toBeUndefined();
  },
);

test("a list of revisions is sorted and joined", () => {
  expect(parseRevisionSpans("9,2-5, 3,06")).toEqual([
    { first: 2, last: 6 },
    { first: 9, last: 9 },
  ]);
  expect(revisionSpansText([98, 100, 101, 102, 103])).toBe("98,100-103");
});

test.for([
  ["c-e a-d b", "a-e"],
  ["a-z b-c", "a-z"],
  ["a-c b-\0 x-y", "a-\0"],
  ["a a x x-y", "a x-y"],
])("the permissions %j are read as %j", (row) => {
  const [given, expected] = row.map((text) =>
    text
      .split(" ")
      .map((one) => one.split("-").map(bytes))
      .map(([key, rangeEnd]) => ({ key, rangeEnd })),
  );
  expect(joinRanges(given)).toEqual(expected);
});

const again = 'skip   "a": it has changed again since';

test.for([
  ["a=1 a=2 b=1", "3", ['put    "a" = "1", now "2"']],
  ["a=1 b=1 c=1", "1-2,4", ['delete "a", now "1"', 'delete "c", now "1"']],
  ["a=1 a b=1", "3", ['put    "a" = "1"']],
  ["a=1 a a=2 a", "5", ['put    "a" = "2"']],
  ["a=1 a=2 b=1 a=3", "3,5", ['put    "a" = "1", now "3"']],
  ["a=1 a=2 a=3", "3", [`${again}, last at revision 4`]],
  ["a=1 a=2 a=2", "3", [`${again}, last at revision 4`]],
  ["a=1 a=2 a=3 a=4", "3,5", [`${again}, last at revision 5`]],
  ["a=1 a=2 a", "3", [`${again}, and is deleted now`]],
  ["a=1 a a=2 a", "3", [`${again}, and is deleted now`]],
  ["a=1 a=2 a=1", "3", []],
  ["a=1", "1", []],
])("after %s, an undo of the revisions %s plans %j", ([steps, revisions, lines]) =>
  withMember(async ({ net }) => {
    const client = net.client();
    await write(client, steps);
    const plan = await planOf(client, revisions);
    expect([[...planLines(plan)], plan.doubt]).toEqual([lines, undefined]);
  })(),
);

test(
  "the way back covers all transactions of an import, and no write between them",
  withMember(async ({ net }) => {
    const client = net.client();
    const entries = ["a", "b", "c"].map((name) => ({ name: bytes(name), value: bytes("v") }));
    const plan = await planImport(client, { prefix: bytes(""), file: { entries }, prunes: false, txnOpsMax: 1 });
    const txn = client.txn.bind(client);
    vi.spyOn(client, "txn").mockImplementationOnce(async (request) => {
      const response = await txn(request);
      await write(client, "other=1");
      return response;
    });
    const text = revisionSpansText((await applyPlan(client, plan, "import")).revisions);
    expect(text).toBe("2,4-5");
    await applyPlan(client, await planOf(client, text), "undo");
    expect([(await client.range(allKeys)).count, (await client.range({ key: bytes("other") })).count]).toEqual([1, 1]);
  }),
);

test(
  "no form of undo writes a key that has a lease now",
  withMember(async ({ net }) => {
    const client = net.client();
    const lease = toLeaseId((await client.leaseGrant(600)).id);
    await write(client, "leader=old");
    for (const key of ["leader", `lock/${lease.toString(16)}`, "new"]) await client.put({ key: bytes(key), lease });
    for (const plan of [
      await planOf(client, "3-5"),
      await planUndo(client, { ranges, past: 2 }),
      await planUndo(client, { ranges, past: 2, lostAfter: 5 }),
    ])
      expect([plan.transactions, plan.skipped.map(({ why }) => why)]).toEqual([[], ["hasLease", "isLock", "hasLease"]]);
  }),
);

test(
  "an undo of a future revision, or of one whose previous values are compacted, fails",
  withMember(async ({ net }) => {
    const client = net.client();
    await write(client, "a=1 a=2");
    await client.compact({ revision: 3 });
    await expect(planOf(client, "3")).rejects.toMatchObject({ code: "compacted" });
    await expect(planOf(client, "4")).rejects.toThrow("in the future");
    expect(await changesByWatch(client, ranges, [{ first: 3, last: 3 }], 60_000)).toBeUndefined();
  }),
);

test(
  "an undo of an old deletion starts no watch in a large etcd, and says what it has not checked",
  withMember(async ({ net }) => {
    const client = net.client();
    await write(client, "a=1 a");
    const range = client.range.bind(client);
    client.range = (request) => range({ ...request, revision: Math.min(request.revision ?? 0, 3) });
    const watch = vi.spyOn(client, "watch");
    const plan = await planOf(client, "3", { basis: 1e6, cost: { warning: "large" } });
    expect([[...planLines(plan)], watch.mock.calls]).toEqual([['put    "a" = "1"'], []]);
    expect(plan.doubt).toContain("would block the writes");
  }),
);

test(
  "reads and a watch find the same changes in random revisions",
  withMember(async ({ net }) => {
    const client = net.client();
    await write(
      client,
      (await fc.sample(fc.constantFrom("a", "a=1", "a=2", "b", "b=1", "c=1"), { seed: 1, numRuns: 60 })).join(" "),
    );
    const textOf = (changes) =>
      changes
        .map(({ key, before, after, isInterleaved }) =>
          [key[0], before?.modRevision, after?.modRevision, isInterleaved].join(),
        )
        .sort();
    for (const revisions of await fc.sample(fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 4 }), {
      seed: 1,
      numRuns: 60,
    })) {
      const spans = parseRevisionSpans(revisions.join());
      expect(textOf(await changesByWatch(client, ranges, spans, 60_000)), revisions.join()).toEqual(
        textOf(await changesByReads(client, ranges, spans)),
      );
    }
  }),
);
