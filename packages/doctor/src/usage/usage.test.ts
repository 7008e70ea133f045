import { tmpdir } from "node:os";
import { newMemberListResponse, newSnapshotResponse } from "@quorate/api";
import { MemoryDisk } from "@quorate/base";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type DoctorReport, warning, type Amounts, type Usage } from "../finding.ts";
import { bytesIn, countUsage, type UsageQuery } from "./count.ts";
import { withLargestPrefix } from "./evidence.ts";
import { usageOfCluster } from "./sources.ts";

/** Negative bytes stand for a deletion. */
type Row = readonly [key: string, bytes: number];

const count = (rows: readonly Row[], query: UsageQuery = {}, keysPerPassMax?: number): Promise<Usage> =>
  countUsage(
    async (visit) => rows.forEach(([key, bytes]) => visit(Buffer.from(key, "latin1"), Math.abs(bytes), bytes < 0)),
    query,
    keysPerPassMax,
  );

const sum = (sizes: number[]): number => sizes.reduce((all, size) => all + Math.abs(size), 0);

function modelOf(rows: readonly Row[]): Amounts {
  const live = [...new Map(rows).values()].filter((bytes) => bytes > 0);
  const historyBytes = sum(rows.map(([, bytes]) => bytes)) - sum(live);
  return { keys: live.length, revisions: rows.length, liveBytes: sum(live), historyBytes };
}

test.each<[string, Record<string, number>, UsageQuery, string[]]>([
  ["an empty store has no prefix", {}, {}, []],
  ["a leading slash is no prefix", { "/a": 1, b: 1 }, {}, []],
  ["children follow their parent by size", { "a/": 4, "b/x/": 2, "b/y/": 3 }, {}, ["b/", " b/y/", " b/x/", "a/"]],
  ["an only child takes the place of its parent", { "/a/b/c": 1 }, {}, ["/a/b/"]],
  ["a prefix needs 1 % of the bytes", { "a/": 197, "b/": 2, "c/": 1 }, {}, ["a/", "b/"]],
  ["a query shows small prefixes", { "a/": 999, "b/x/": 1, "b/y": 1 }, { prefix: Buffer.from("b/") }, ["b/x/"]],
  ["another separator ends prefixes", { "a/b:c": 1 }, { separator: 0x3a }, ["a/b:"]],
  ["prefixes end at eight levels", { "1/2/3/4/5/6/7/8/9/": 1 }, {}, ["1/2/3/4/5/6/7/8/"]],
])("usage: %s", async (_, keys, query, tree) => {
  const { prefixes } = await count(Object.entries(keys), query);
  expect(prefixes.map(({ prefix, depth }) => " ".repeat(depth) + atob(prefix))).toEqual(tree);
});

test("usage by groups has a row for each group, however small, and their total", async () => {
  const seen = [];
  const grouping = { see: (key) => seen.push(key), groupOf: (key) => `${key.at(-1)} of ${seen.length}` };
  const rows = [
    ["a/x", 1],
    ["a/y", 500],
    ["b/y", 400],
    ["b/y", -20],
  ];
  const { total, groups } = await count(rows, { grouping }, 2);
  expect(total).toEqual(modelOf(rows));
  expect(groups).toEqual([
    { name: "y of 4", ...modelOf(rows.slice(1)) },
    { name: "x of 4", ...modelOf(rows.slice(0, 1)) },
  ]);
});

test("usage equals a naive count, in one pass and in many", async () => {
  const anyKey = fc.string({ unit: fc.constantFrom("a", "\xff", "/"), minLength: 1, maxLength: 4 });
  const anyRows = fc.array(fc.tuple(anyKey, fc.constantFrom(-20, 30, 500)), { maxLength: 200, size: "max" });
  const property = fc.asyncProperty(anyRows, fc.constantFrom(20, 1000), async (rows, keysPerPassMax) => {
    const { total, prefixes, mostRevisions } = await count(rows, {}, keysPerPassMax);
    const ofKey = (wanted: string): Amounts => modelOf(rows.filter(([key]) => key === wanted));
    expect(total).toEqual(modelOf(rows));
    expect(prefixes).toMatchObject(
      prefixes.map(({ prefix }) => modelOf(rows.filter(([key]) => key.startsWith(atob(prefix))))),
    );
    const counts = [...new Map(rows).keys()].map((key) => ofKey(key).revisions).sort((a, b) => b - a);
    expect(mostRevisions.map(({ revisions }) => revisions)).toEqual(counts.filter((n) => n > 1).slice(0, 10));
    for (const { key, bytes } of mostRevisions) expect(bytes).toBe(bytesIn(ofKey(atob(key))));
  });
  await fc.assert(property, { numRuns: 30 });
});

test("usage counts more keys and prefixes than its table holds", async () => {
  const rows = Array.from({ length: 20_000 }, (_, at): Row => [`jobs/${at % 19_000}/state`, 10]);
  expect((await count(rows, {}, 5000)).prefixes).toEqual([{ prefix: btoa("jobs/"), depth: 0, ...modelOf(rows) }]);
});

test("usage leaves half of the free space of the temporary folder", async () => {
  const disk = Object.assign(new MemoryDisk(), { freeBytes: () => 2047 });
  disk.makeDirectory(tmpdir());
  async function* snapshot() {
    yield { ...newSnapshotResponse(), blob: new Uint8Array(512), remainingBytes: 512 };
  }
  await expect(usageOfCluster({ snapshot, memberList: async () => newMemberListResponse() }, { disk })).rejects.toThrow(
    /1.0 KiB would take over half.*TMPDIR/,
  );
  expect(disk.list(tmpdir())).toEqual([]);
});

const reportOf = (code: "quota-nearly-full" | "free-space"): DoctorReport => ({
  summary: "",
  unchecked: [],
  findings: [warning(code, "", { title: "", evidence: [], steps: [] })],
});

test.each<[Record<string, number>, string[]]>([
  [{ a: 1 }, []],
  [{ "a/": 1, "\x1b/": 2 }, ['"\\x1b/"']],
  [{ "a/": 3, "a/b/": 1 }, ['"a/"', '"a/b/"']],
  [{ "a/": 4, "a/b/": 1 }, ['"a/"']],
])("near the quota, doctor names the largest prefixes of %j", async (keys, named) => {
  const { findings } = await withLargestPrefix(reportOf("quota-nearly-full"), () => count(Object.entries(keys)));
  expect(findings[0]?.evidence.flatMap((line) => /".*"/.exec(line) ?? [])).toEqual(named);
});

test("doctor reads a snapshot only near the quota, and keeps its findings if that fails", async () => {
  const refuse = (): Promise<Usage> => Promise.reject(new Error("permission denied"));
  expect(await withLargestPrefix(reportOf("free-space"), refuse)).toEqual(reportOf("free-space"));
  expect(await withLargestPrefix(reportOf("quota-nearly-full"), refuse)).toEqual({
    ...reportOf("quota-nearly-full"),
    unchecked: [expect.stringContaining("permission denied")],
  });
});
