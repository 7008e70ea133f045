/** Steps that the tests of keys, lists and transactions share. */
import { decodeRangeRequest, type RangeRequest } from "@quorate/api";
import type { Etcd } from "../typed/etcd.ts";
import type { TestNetwork } from "./test-network.ts";

export const rangesIn = (net: TestNetwork): RangeRequest[] =>
  net.callsOf("KV/Range").map(({ message }) => decodeRangeRequest(message));

/** Writes each key with its name as the value, 100 in one revision. */
export async function fill(etcd: Etcd, keys: string[], value?: string): Promise<void> {
  const { op } = etcd.keyspace("");
  for (let at = 0; at < keys.length; at += 100) {
    await etcd.txn({ then: keys.slice(at, at + 100).map((key) => op.put(key, value ?? key)) });
  }
}
