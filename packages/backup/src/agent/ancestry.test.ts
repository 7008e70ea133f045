import { encodeKeyValue } from "@quorate/api";
import { Backend } from "@quorate/backend";
import { silentLogger } from "@quorate/base";
import { MemoryDisk, VirtualClock } from "@quorate/base/testing";
import { revisionKey } from "@quorate/mvcc";
import { expect, test } from "vitest";
import { keyBucket, markAt, databaseTail } from "../format/database.ts";
import { encodeChanges } from "../format/events.ts";
import { Marks, plainMarks } from "../format/marks.ts";
import { type Ancestry, ancestryByMarks, ancestryByRows, ancestryByStates, explainingJump } from "./ancestry.ts";
import { extendSample, noSample, sampleOf } from "./row-sample.ts";

const [own, other] = ["own", "other"].map((secret) => new Marks(Buffer.from(secret)));

/**
 * From revision 2 on, `a` puts that key, and `-a` deletes it. `|` compacts. `^` is the jump of a recovery, and `~` is one
 * that has not compacted yet.
 */
async function databaseOf(words: string): Promise<Backend> {
  const limits = { pageCacheBytesMax: 65_536, batchIntervalMs: 100, batchLimit: 1000, growBytes: 0 };
  const database = await Backend.open(new MemoryDisk(), "/db", {
    ...limits,
    clock: new VirtualClock(),
    logger: silentLogger,
  });
  const { batch } = database;
  const meta = Buffer.from("meta");
  for (const bucket of [keyBucket, meta]) batch.createBucket(bucket);
  const live = new Map<string, { createRevision: number; modRevision: number; version: number }>();
  const dead: Uint8Array[] = [];
  let revision = 1;
  for (const word of words.split(" ")) {
    if (word === "^" || word === "~") batch.put(keyBucket, revisionKey((revision += 1000), 0, false), new Uint8Array());
    if (word === "~") continue;
    if (word === "^" || word === "|") {
      for (const key of dead.splice(0)) batch.delete(keyBucket, key);
      batch.put(meta, Buffer.from("scheduledCompactRev"), revisionKey(revision, 0, false));
      continue;
    }
    const name = word.slice(-1);
    const isDeletion = word.startsWith("-");
    const old = live.get(name);
    const at = revisionKey(++revision, 0, isDeletion);
    if (old !== undefined) dead.push(revisionKey(old.modRevision, 0, false));
    live.delete(name);
    if (isDeletion) dead.push(at);
    else
      live.set(name, {
        createRevision: old?.createRevision ?? revision,
        modRevision: revision,
        version: (old?.version ?? 0) + 1,
      });
    batch.put(keyBucket, at, encodeKeyValue({ key: Buffer.from(name), ...live.get(name) }));
  }
  return database;
}

function textOf({ shared, isRelated, hasDiverged, jumpedTo }: Ancestry): string {
  if (hasDiverged) return `parted ${shared}`;
  if (!isRelated) return "unproven";
  return jumpedTo === undefined ? "continues" : "jumped";
}

test.each([
  ["a b", "a b c", "continues", "continues"],
  ["a b", "a b b c |", "continues", "continues"],
  ["a a |", "a a c", "continues", "continues"],
  ["a b", "a b a b |", "continues", "unproven"],
  ["a -a", "a -a |", "continues", "continues"],
  ["a b", "a b -a -b c |", "unproven", "unproven"],
  ["a b c", "a x c", "parted 2", "parted 2"],
  ["a b c", "a b", "parted 3", "parted 3"],
  ["a b", "x y z |", "parted 1", "unproven"],
  ["a b c", "a a a a a |", "parted 1", "unproven"],
  ["a b", "b a a b |", "parted 1", "unproven"],
  ["a b a", "a b x x x |", "parted 3", "continues"],
  ["a b", "a b ^ c", "jumped", "jumped"],
  ["a b -b", "a b -b ^", "jumped", "parted 2"],
  ["a b", "a b c ^", "continues", "continues"],
  ["a b c", "a b ^ x", "parted 3", "parted 3"],
  ["a b -a", "a b ^", "parted 3", "parted 3"],
  ["a ^ b", "a ^ b b b |", "continues", "continues"],
  ["a ^ b", "a ^ ^", "parted 1002", "parted 1002"],
])(
  "with %s in the backup and %s in the cluster, the rows say %s, and the marks say %s",
  async (saved, live, rows, marks) => {
    const backup = await databaseOf(saved);
    const snapshot = await databaseOf(live);
    const { last } = databaseTail(backup);
    expect(textOf(ancestryByRows(snapshot, backup, last))).toBe(rows);
    for (const writer of [plainMarks, own]) {
      const tails = Array.from({ length: last }, (_, at) => ({ last: at + 1, mark: markAt(backup, at + 1, writer) }));
      expect(textOf(ancestryByMarks(snapshot, tails, noSample, own))).toBe(marks);
    }
  },
);

test.each([
  ["a b h h", "a b h h -a h |", "continues", "continues"],
  ["a b h h |", "a b h h -b h |", "continues", "continues"],
  ["a b h h", "x y h h h h |", "parted 1", "continues"],
  ["a b h h", "a y h h h h |", "parted 2", "continues"],
  ["h h a h |", "x h h h h h |", "parted 1", "continues"],
  ["a b h h", "u v w x y z |", "parted 1", "unproven"],
  ["a b h h", "h h h h h h |", "unproven", "unproven"],
])(
  "with %s in one encrypted segment and %s in the cluster, the sample says %s, and the mark alone %s",
  async (saved, live, ...expected) => {
    const backup = await databaseOf(saved);
    const snapshot = await databaseOf(live);
    for (const writer of [plainMarks, own]) {
      const tail = databaseTail(backup, writer);
      const samples = [sampleOf(backup, tail.last, writer), noSample];
      expect(samples.map((sample) => textOf(ancestryByMarks(snapshot, [tail], sample, own)))).toEqual(expected);
    }
  },
);

test.each([
  ["a b h h", "a b h h h", "continues"],
  ["a b h h", "a b h h -a h |", "continues"],
  ["a b", "a b ^ c", "jumped"],
  ["a b c", "a b ^ x", "parted 3"],
  ["a b h h", "a a h h h", "parted 1"],
  ["a b h h", "u v w x y z |", "parted 1"],
  ["a b h h", "a b h", "parted 1"],
])("with %s from an agent with another secret, and %s in the cluster, the shapes say %s", async (saved, live, said) => {
  const backup = await databaseOf(saved);
  const tail = databaseTail(backup, other);
  expect(textOf(ancestryByMarks(await databaseOf(live), [tail], sampleOf(backup, tail.last, other), own))).toBe(said);
});

test.each([
  ["a a a | a a | a", "a a ^", "parted 3"],
  ["a a a | a a | a", "a a x x x x x", "parted 3"],
  ["a a a | a a | a", "a a a a", "parted 5"],
  ["a b -a l -l |", "a b ^", "parted 3"],
  ["a a | a", "x y z", "parted 1"],
  ["a a | b a |", "a a b a c |", "continues"],
  ["a a | b a |", "a a b a c", "continues"],
])(
  "with the compacted snapshots of %s in the backup and %s in the cluster, the states say %s",
  async (saved, live, said) => {
    const backupAt = async (revision, use) => {
      let at = 1;
      return use(
        await databaseOf(
          saved
            .split(" ")
            .filter((word) => (word === "|" ? at : ++at) <= revision)
            .join(" "),
        ),
      );
    };
    const { last } = databaseTail(await databaseOf(saved));
    expect(textOf(await ancestryByStates(await databaseOf(live), backupAt, last))).toBe(said);
  },
);

test("events give the same sample as a snapshot, and it ends after 1,000 rows", async () => {
  const database = await databaseOf(`a${" a".repeat(1010)}`);
  const revisions = Array.from({ length: 1011 }, (_, at) => ({
    revision: at + 2,
    changes: encodeChanges([{ isDeletion: false, row: database.batch.get(keyBucket, revisionKey(at + 2, 0, false)) }]),
  }));
  const sample = [revisions.slice(0, 5), revisions.slice(5)].reduce((one, more) => extendSample(one, more, own), {
    last: 1,
    secretId: own.secretId,
    sums: {},
  });
  expect([sample.last, sample]).toEqual([1001, sampleOf(database, 1012, own)]);
  expect(extendSample(sample, revisions.slice(-1), own)).toBe(sample);
  const plain = { last: 1, sums: {} };
  expect(extendSample(plain, revisions, own)).toBe(plain);
});

test("two jumps without a write between them count as one", async () => {
  const [cluster, backup] = [await databaseOf("a b ^ ^ c"), await databaseOf("a b")];
  expect(ancestryByRows(cluster, backup, 3)).toMatchObject({ hasDiverged: false, jumpedTo: 2003 });
});

test.each([
  ["a b ^", 1003],
  ["a b ^ c c", 1003],
  ["a b c ^", 1004],
  ["a b a c ^ c", 1005],
  ["a b ^ c ^", 2004],
  ["a b c ~ c c", 1004],
  ["a b c c ~", undefined],
  ["a b c", undefined],
  ["a b c c ^", undefined],
  ["a b -a c ^", undefined],
  ["a b ^ c c ^", undefined],
  ["a b ^ c c |", undefined],
])(
  "with a b in the backup and %s in the cluster, the jump that explains all missing rows is %s",
  async (live, jump) => {
    expect(explainingJump(await databaseOf(live), 3)).toBe(jump);
  },
);
