/** Gives a cluster the history of a long life, through etcd's API. */
import { createHash } from "node:crypto";
import { newDeleteRangeRequest, newPutRequest, newRequestOp, type RequestOp } from "@quorate/api";
import type { Client } from "@quorate/client";

export interface Age {
  /** Puts of JSON values of 1.6 kB, each in a revision of its own. They go round the keys of `agedKey`. */
  readonly rewrites: number;
  /** Keys that are created and deleted again, as by so many uses of the lock `agedLock`. */
  readonly shortLivedKeys: number;
}

export const agedKeyCount = 2000;
export const agedKey = (number: number): string => `state/${String(number % agedKeyCount).padStart(4, "0")}`;
export const agedLock = "locks/job";

const keysPerTxn = 100;
const patient = { timeoutMs: 60_000 };

const hexOf = (number: number, bytes: number): string =>
  createHash("shake128", { outputLength: bytes }).update(String(number)).digest("hex");

/** A part of it is random, so that it compresses about as well as real JSON. */
const valueOf = (number: number): Buffer =>
  Buffer.from(JSON.stringify({ number, token: hexOf(number, 200), notes: "all is well; ".repeat(90) }));

async function repeat(count: number, atOnce: number, act: (number: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await act(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, work));
}

const putOp = (key: Buffer): RequestOp => ({ ...newRequestOp(), requestPut: { ...newPutRequest(), key } });
const deleteOp = (key: Buffer): RequestOp => ({
  ...newRequestOp(),
  requestDeleteRange: { ...newDeleteRangeRequest(), key },
});

export async function ageStore(client: Client, { rewrites, shortLivedKeys }: Age): Promise<void> {
  await repeat(rewrites, 256, (number) =>
    client.put({ key: Buffer.from(agedKey(number)), value: valueOf(number) }, patient),
  );
  await repeat(shortLivedKeys / keysPerTxn, 8, async (number) => {
    const leaseIds = hexOf(number, 8 * keysPerTxn).match(/.{16}/g) ?? [];
    const keys = leaseIds.map((id) => Buffer.from(`${agedLock}/${id}`));
    await client.txn({ success: keys.map(putOp) }, patient);
    await client.txn({ success: keys.map(deleteOp) }, patient);
  });
}
