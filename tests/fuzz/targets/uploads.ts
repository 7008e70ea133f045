/** Snapshots with changed databases. A member either refuses one, or can work with it and start again. */
import {
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodeLeaseGrantRequest,
  KvError,
  leasepb,
} from "@quorate/api";
import type { BatchTx } from "@quorate/backend";
import {
  concatBytes,
  emptyBytes,
  type LeaseId,
  type SeededRandom,
  toMemberId,
  utf8Decode,
  utf8Encode,
} from "@quorate/base";
import { anonymous, type BucketName, bucketNames, type ApplyResult, RequestKind } from "@quorate/state";
import type { Member } from "@quorate/member";
import { changedDatabase, databaseOf, MemoryCluster } from "@quorate/member/testing";
import { encodeKeyValue, revisionKey } from "@quorate/mvcc";
import { messageWith } from "@quorate/peer/testing";
import { type Message, MessageType } from "@quorate/raft";
import { restart, running, upload } from "../engine/one-member.ts";
import { mutatedJson } from "../engine/json.ts";
import { mutatedMessage } from "../engine/protobuf.ts";
import type { Target } from "../engine/target.ts";

const snapshotIndex = 1000;
const stranger = toMemberId(9n);

/** A row that is written, or deleted if it has no value. */
interface Row {
  readonly bucket: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** A row is encoded as its bucket, the lengths of key and value, and both. */
const encoded = ({ bucket, key, value }: Row): Uint8Array =>
  concatBytes([Uint8Array.of(bucket, key.length, value.length), key, value]);

function rowsOf(input: Uint8Array): Row[] {
  const rows: Row[] = [];
  for (let at = 0; at + 2 < input.length;) {
    const [bucket, keyLength, valueLength] = input.subarray(at, at + 3) as unknown as [number, number, number];
    const middle = at + 3 + keyLength;
    const value = input.subarray(middle, middle + valueLength);
    rows.push({ bucket: bucket % bucketNames.length, key: input.subarray(at + 3, middle), value });
    at = middle + valueLength;
  }
  return rows;
}

function changeRow(input: Uint8Array, random: SeededRandom): Uint8Array {
  const rows = rowsOf(input);
  if (rows.length === 0) return input;
  const at = random.below(rows.length);
  const row = rows[at] as Row;
  const text = utf8Decode(row.value);
  const changed = text.startsWith("{") ? utf8Encode(mutatedJson(text, random)) : mutatedMessage(row.value, random);
  const value = changed.subarray(0, 255);
  return concatBytes(rows.with(at, { ...row, value }).map(encoded));
}

/** Writes the rows to the batch of a database, or deletes them. */
function writeRows(batch: BatchTx, rows: readonly Row[]): void {
  for (const { bucket, key, value } of rows) {
    const name = utf8Encode(bucketNames[bucket] as string);
    if (key.length === 0) continue;
    if (value.length === 0) batch.delete(name, key);
    else batch.put(name, key, value);
  }
}

/** Returns a snapshot in which `member` is the only voter. */
function snapshotFor({ id, term }: Member): Message {
  const confState = { voters: [id], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const snapshot = { data: emptyBytes, metadata: { confState, index: snapshotIndex, term } };
  return messageWith({ type: MessageType.snap, from: stranger, to: id, term: term + 1, snapshot });
}

/** Proposes changes of all kinds. Clients may get errors. */
async function use(cluster: MemoryCluster): Promise<void> {
  // A snapshot can name other voters, and then there is no leader without them.
  const hasOthers = (): boolean => running(cluster).stateMachine.membership.list().length !== 1;
  await cluster.clock.until(() => running(cluster).isLeader || hasOthers());
  if (hasOthers()) return;
  const member = running(cluster);
  const propose = (kind: number, body: Uint8Array): Promise<ApplyResult | undefined> =>
    cluster.settle(
      new Promise((settle, fail) => {
        const onError = (error: Error): void => (error instanceof KvError ? settle(undefined) : fail(error));
        member.propose(kind, body, { settle, fail: onError }, anonymous);
      }),
    );
  await cluster.settle(cluster.put(member, "a", "1").catch(() => undefined));
  await propose(RequestKind.leaseGrant, encodeLeaseGrantRequest({ id: 5n as LeaseId, ttl: 60 }));
  await propose(
    RequestKind.deleteRange,
    encodeDeleteRangeRequest({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }),
  );
  await propose(RequestKind.compaction, encodeCompactionRequest({ revision: member.stateMachine.store.revision }));
  await cluster.clock.advance(200);
  running(cluster);
}

const row = (bucket: BucketName, key: string | Uint8Array, value: string | Uint8Array): Uint8Array =>
  encoded({
    bucket: bucketNames.indexOf(bucket),
    key: typeof key === "string" ? utf8Encode(key) : key,
    value: typeof value === "string" ? utf8Encode(value) : value,
  });
const keyValue = (key: string, revision: number, lease: number): Uint8Array =>
  encodeKeyValue(utf8Encode(key), revision, revision, 1, utf8Encode("v"), BigInt(lease) as LeaseId);
const leaseKey = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 7);
const memberJson = '{"id":9,"peerURLs":["http://a:1"],"name":"m9","clientURLs":["http://a:2"]}';

export const uploads: Target = {
  name: "uploads",
  words: [revisionKey(3, 0, false), revisionKey(2, 1, true), "t", "null", "removed", '"', "[", "{"],
  seeds: () => [
    concatBytes([
      row("key", revisionKey(2, 0, false), keyValue("a", 2, 7)),
      row("key", revisionKey(3, 0, false), keyValue("b", 3, 0)),
      row("key", revisionKey(4, 0, true), keyValue("b", 0, 0)),
      row("lease", leaseKey, leasepb.encodeLease({ id: 7n as LeaseId, ttl: 60, remainingTtl: 9 })),
    ]),
    concatBytes([
      row("meta", "scheduledCompactRev", revisionKey(1, 0, false)),
      row("meta", "finishedCompactRev", revisionKey(1, 0, false)),
      row("meta", "consistent_index", Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 5)),
      row("meta", "term", Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 2)),
      row("meta", "confState", '{"voters":[1],"auto_leave":false}'),
      row("meta", "storageVersion", "3.6.0"),
    ]),
    concatBytes([
      row("members", "9", memberJson),
      row("members_removed", "8", "removed"),
      row("cluster", "clusterVersion", "3.6.0"),
      row("cluster", "downgrade", '{"target-version":"3.5.0","enabled":true}'),
      row("alarm", Uint8Array.of(8, 9, 16, 1), "x"),
      row("auth", "authRevision", Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1)),
    ]),
  ],
  mutate: changeRow,
  bytesMax: 1024,
  microsecondsPerByte: 2000,
  run: async (input) => {
    const cluster = await MemoryCluster.start(1);
    const before = await databaseOf(cluster);
    const database = await changedDatabase(cluster, before, (batch) => writeRows(batch, rowsOf(input)));
    const isAccepted = await upload(cluster, snapshotIndex, database);
    const member = running(cluster);
    if (isAccepted && member.step(snapshotFor(member), "posted") === undefined) await use(cluster);
    await restart(cluster);
    await use(cluster);
    running(cluster).abandon();
  },
};
