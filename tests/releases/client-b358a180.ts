/** A program for the client of release b358a180. Do not adapt it to later releases: it must keep working as it is. */
import assert from "node:assert/strict";
import { decodeKeyValue, newPutRequest, newRequestOp } from "@quorate/api";
import {
  Client,
  CompactedError,
  type Connect,
  type ConnectionLimits,
  Election,
  findLeader,
  grpcConnect,
  Mutex,
  prefixEnd,
  Session,
} from "@quorate/client";

const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

export async function run(address: string): Promise<void> {
  const seen: ConnectionLimits[] = [];
  const connect: Connect = (endpoint, tls, limits) => {
    seen.push(limits);
    return grpcConnect(endpoint, tls, { ...limits, keepaliveTimeoutMs: 9000 });
  };
  const client = new Client({ endpoints: [address], connect, timeoutMs: 20_000, dialTimeoutMs: 4000 });

  const jobs = { key: Buffer.from("second/"), rangeEnd: prefixEnd(Buffer.from("second/")) };
  const startRevision = ((await client.range(jobs)).header?.revision ?? 0) + 1;
  assert.deepEqual(
    seen.map(({ dialTimeoutMs, keepaliveTimeMs }) => [dialTimeoutMs, keepaliveTimeMs]),
    [[4000, 10_000]],
  );
  const watch = client.watch({ ...jobs, startRevision });

  const session = await Session.open(client, { ttlSeconds: 30 });
  const mutex = new Mutex(session, "lock");
  await mutex.lock();
  const requestPut = { ...newPutRequest(), key: Buffer.from("second/a"), value: Buffer.from("1") };
  const written = await client.txn({ compare: [mutex.isHeld()], success: [{ ...newRequestOp(), requestPut }] });
  assert.equal(written.succeeded, true);
  assert.equal(text((await watch.next()).value?.events[0]?.kv.value), "1");
  assert.deepEqual(
    (await client.range(jobs)).kvs.map((kv) => text(decodeKeyValue(kv).key)),
    ["second/a"],
  );

  await new Election(session, "election").campaign("me");
  assert.equal(text((await findLeader(client, "election"))?.kv.value), "me");
  await session.close();
  assert.equal(await findLeader(client, "election"), undefined);

  await client.compact({ revision: written.header?.revision ?? 0 });
  await assert.rejects(client.watch({ ...jobs, startRevision }).next(), CompactedError);
  assert.equal(typeof (await client.status()).dbSizeQuota, "bigint");

  await client.close();
  assert.equal((await watch.next()).done, true);
  await assert.rejects(client.put(jobs), { name: "ClientError", message: "the client is closed" });
}
