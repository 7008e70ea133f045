import { encodeTxnRequest, newPutRequest, newRequestOp, newTxnRequest, type RequestOp } from "@quorate/api";
import { utf8Decode, utf8Encode } from "@quorate/base";
import { type DiskStep, WatchedDisk } from "@quorate/base/testing";
import { valueOf } from "@quorate/mvcc";
import { anonymous, RequestKind } from "@quorate/state";
import type { Member } from "../member.ts";
import type { MemberOptions } from "../options.ts";
import { Node, MemoryCluster } from "./cluster.ts";

export function valueAt(member: Member, key: string): string | undefined {
  const found = member.stateMachine.store.range({ key: utf8Encode(key) });
  if (found.kind !== "ok" || found.rows[0] === undefined) return undefined;
  return utf8Decode(valueOf(found.rows[0]));
}

/** Proposes a transaction with 128 puts. */
export function putMany(member: Member, prefix: string): Promise<unknown> {
  const success: RequestOp[] = [];
  for (let i = 0; i < 128; i++) {
    const requestPut = { ...newPutRequest(), key: utf8Encode(`${prefix}/${i}`), value: utf8Encode("v") };
    success.push({ ...newRequestOp(), requestPut });
  }
  const body = encodeTxnRequest({ ...newTxnRequest(), success });
  return new Promise((resolve, reject) =>
    member.propose(RequestKind.txn, body, { settle: resolve, fail: reject }, anonymous),
  );
}

/** Options of `lagging`. */
export interface LaggingOptions {
  /** Number of single puts that `m3` misses. */
  readonly rows?: number;
  /** Number of transactions with 128 puts that `m3` misses. */
  readonly bulkTxns?: number;
  /** Number of such transactions that `m3` has. */
  readonly bulkTxnsBefore?: number;
  readonly overrides?: Partial<MemberOptions>;
}

export interface Lagging {
  readonly cluster: MemoryCluster;
  readonly leader: Member;
  readonly watched: WatchedDisk;
  /** Writes so many entries that `m3` needs a snapshot afterwards. Isolate `m3` first. */
  readonly missRows: () => Promise<void>;
}

/** Starts three members. `m3` is isolated and has missed so many entries that it needs a snapshot. */
export async function lagging(options: LaggingOptions = {}): Promise<Lagging> {
  const lag = await startBeforeLag(options);
  lag.cluster.isolate("m3");
  await lag.missRows();
  return lag;
}

/** Like `lagging`, but `m3` is connected and up to date. Isolate it and call `missRows` to let it fall behind. */
export async function startBeforeLag(options: LaggingOptions = {}): Promise<Lagging> {
  const { rows = 60, bulkTxns = 0, bulkTxnsBefore = 0 } = options;
  const overrides = { snapshotCount: 20, snapshotCatchUpEntries: 5, ...options.overrides };
  const cluster = new MemoryCluster({ overrides });
  const watched = new WatchedDisk(cluster.clock);
  cluster.nodes.set("m1", new Node("m1"));
  cluster.nodes.set("m2", new Node("m2"));
  cluster.nodes.set("m3", new Node("m3", watched));
  const names = [...cluster.nodes.keys()];
  for (const name of names) await cluster.boot(name, "new", names);
  await cluster.clock.until(() => cluster.leader() !== undefined);
  await cluster.clock.until(() => cluster.up().every((member) => member.publisher.isPublished));
  const m3 = cluster.node("m3").running;
  if (m3.isLeader) {
    await cluster.settle(m3.leadership.transferTo(cluster.node("m1").running.id));
    await cluster.clock.advance(500);
  }
  const leader = cluster.leader() as Member;
  for (let i = 0; i < bulkTxnsBefore; i++) await cluster.settle(putMany(leader, `before${i}`));
  await cluster.settle(cluster.put(leader, "old", "1"));
  await cluster.clock.until(() => valueAt(m3, "old") === "1");
  const missRows = async (): Promise<void> => {
    for (let i = 0; i < rows; i++) await cluster.settle(cluster.put(leader, `k${i}`, "v"));
    for (let i = 0; i < bulkTxns; i++) await cluster.settle(putMany(leader, `bulk${i}`));
    await cluster.clock.advance(1000);
  };
  return { cluster, leader, watched, missRows };
}

/** Whether a disk operation renames a received database to its final name. */
export const isSwap = (step: DiskStep): boolean => step.operation === "rename" && step.path.endsWith(".snap.db");
