/** Real files, without a cluster. Revision N has the time 1000 N. It deletes the key `k` if N ends with 0, and else puts N. */
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encodeKeyValue } from "@quorate/api";
import { allKeys } from "@quorate/keys";
import { afterEach, beforeEach, expect, test } from "vitest";
import { addRevision, keyBucket, withDatabase } from "../format/database.ts";
import { encodeChanges } from "../format/events.ts";
import { digestOf, timelineName } from "../format/names.ts";
import { openTarget } from "../target.ts";
import { segmentsOf } from "../testing/segments.ts";
import { BackupPast } from "./backup-past.ts";
import { historyInBackup } from "./history.ts";
import { sourcesOf } from "./sources.ts";

test.each([
  ["s5 6-8 9-12", 0, 12, "s5:1-5 6-8:6-8 9-12:9-12"],
  ["s5 6-8 6-12 s10 11-14", 7, 13, "6-12:8-12 11-14:13-13"],
  ["2-3 s5 6-8 s20<9 21-22", 0, 30, "s5:1-5 6-8:6-8 s20<9:9-20 21-22:21-22"],
  ["s5 6-8 12-14", 5, 14, "6-8:6-8"],
])("of the segments %s, the revisions after %i up to %i come from %s", (words, after, last, expected) => {
  const sources = sourcesOf(segmentsOf(words), after, last);
  expect(sources.map(({ segment, first, last }) => `${segment.path}:${first}-${last}`).join(" ")).toBe(expected);
});

const timeline = timelineName(1, "a");
const key = Buffer.from("k");
const work = { signal: new AbortController().signal, onProgress: () => undefined };
let dir;
let target;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), "quorate-search-"));
  target = await openTarget(dir, {});
  await target.begin(timeline);
});
afterEach(() => rmSync(dir, { recursive: true }));

const numbers = (first, last) => Array.from({ length: last - first + 1 }, (_, at) => first + at);

function recorded(revision) {
  const isDeletion = revision % 10 === 0;
  const row = encodeKeyValue(isDeletion ? { key } : { key, value: Buffer.from(`${revision}`), modRevision: revision });
  return { revision, atMs: 1000 * revision, isLate: false, changes: encodeChanges([{ isDeletion, row }]) };
}

async function events(first, last, previous = digestOf(recorded(first - 1).changes)) {
  const revisions = numbers(first, last).map(recorded);
  return join(
    dir,
    (await target.writeEvents(timeline, { previous, snapshotMs: 0, leases: new Map(), revisions })).path,
  );
}

/** @param first the oldest revision that the cluster has not compacted. */
async function snapshot(first, last) {
  const path = join(dir, `${last}.db`);
  await withDatabase(path, "write", (database) => {
    database.batch.createBucket(keyBucket);
    for (const revision of numbers(first, last)) addRevision(database, recorded(revision), new Map());
  });
  const content = readFileSync(path);
  const mark = digestOf(recorded(last).changes);
  const facts = { kind: "snapshot", last, lastMs: 1000 * last, lostFrom: 0, bytes: content.length, setup: mark, mark };
  await target.write(timeline, facts, [content], createHash("sha256").update(content).digest());
}

const open = async () => new BackupPast(target, (await target.timelines())[0], work);

async function replayed(past, first, last) {
  const revisions = [];
  const isComplete = await past.replay({ ranges: [{ key }], first, last }, ({ kv }) => revisions.push(kv.modRevision));
  return { revisions, isComplete };
}

async function history(filters) {
  const request = { range: allKeys, since: 1, sinceMs: 0, isDeletedOnly: false, versionsMax: Infinity, ...filters };
  const { history: found, ...rest } = await historyInBackup(target, request, work);
  return { ...rest, ...found, revisions: found.versions.map(({ kv }) => kv.modRevision) };
}

test("history has the events and the rows of the first snapshot, and follows its filters", async () => {
  await snapshot(4, 5);
  await events(6, 12);
  await events(9, 22);
  await snapshot(14, 15);
  const all = await history();
  expect(all).toMatchObject({ revisions: numbers(4, 22).reverse(), isComplete: true, compactRevision: 5, omitted: 0 });
  expect([all.times.get(6), all.times.get(5)]).toEqual([6000, undefined]);
  expect((await history({ isDeletedOnly: true })).revisions).toEqual([20, 10]);
  expect((await history({ since: 21 })).revisions).toEqual([22, 21]);
  expect((await history({ sinceMs: 19_500 })).revisions).toEqual([22, 21, 20]);
  expect((await history({ versionsMax: 2 })).revisions).toEqual([22, 21]);
  expect((await history({ range: { key: Buffer.from("other") } })).revisions).toEqual([]);
});

test("a replay begins at the nearest snapshot, and goes on after the agent has merged its segments", async () => {
  await snapshot(4, 5);
  await events(6, 16);
  await snapshot(14, 15);
  const small = [await events(17, 18), await events(19, 22)];
  const past = await open();
  await events(13, 22);
  for (const path of small) rmSync(path);
  expect(await replayed(past, 18, 21)).toEqual({ revisions: numbers(14, 21), isComplete: true });
  expect((await past.lastDeletionOf(key)).kv.modRevision).toBe(20);
  expect((await past.lastDeletionOf(key, 19)).atMs).toBe(10_000);
  expect([...past.warnings]).toEqual([]);
});

test("a damaged segment makes a search incomplete only if the search needs it", async () => {
  await snapshot(4, 5);
  await events(6, 8);
  truncateSync(await events(9, 16), 20);
  await snapshot(14, 16);
  await events(17, 22);
  expect(await history({ since: 18 })).toMatchObject({ isComplete: true, warnings: [] });
  expect(await history()).toMatchObject({
    revisions: [...numbers(4, 8), ...numbers(14, 22)].reverse(),
    isComplete: false,
    warnings: [expect.stringContaining("is cut or altered"), expect.stringContaining("revisions 9 to 15")],
  });
  expect((await replayed(await open(), 7, 20)).isComplete).toBe(false);
  await expect(replayed(await open(), 12, 20)).rejects.toThrow(/revision 11 cannot be restored: .* is cut/);
});

test("a replay uses no segment that continues another history", async () => {
  await snapshot(4, 5);
  await events(6, 8, digestOf("other"));
  expect(await replayed(await open(), 6, 8)).toEqual({ revisions: [4, 5], isComplete: false });
});
