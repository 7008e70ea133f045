/**
 * Random requests, also with unusual encodings, to the member of Quorate in a mixed cluster. The members of etcd must
 * survive them, and apply them in the same way.
 */
import * as api from "@quorate/api";
import { concatBytes, SeededRandom } from "@quorate/base";
import type { GrpcClient } from "@quorate/grpc";
import type protobuf from "protobufjs";
import { afterEach, expect, test } from "vitest";
import { pick } from "../../fuzz/engine/mutate.ts";
import { methodOf, randomMessage } from "../../fuzz/engine/schema.ts";
import { Scope, seeds, ServerCluster } from "../../support/index.ts";
import { clientOf, etcds } from "./support.ts";

const { put, deleteRange, txn, compact, range } = api.KVMethods;
const { leaseGrant, leaseRevoke } = api.LeaseMethods;
const { alarm } = api.MaintenanceMethods;
const paths = [put, put, put, deleteRange, txn, txn, txn, txn, compact, leaseGrant, leaseRevoke, alarm];
const requests = 600;
const requestsPerComparison = 10;
const limit = { timeoutMs: 10_000 };

const opsOf = ({ success, failure }: api.TxnRequest): api.RequestOp[] =>
  [...success, ...failure].flatMap((op) => (op.requestTxn === undefined ? [op] : opsOf(op.requestTxn)));

/**
 * etcd can end if a transaction deletes all keys from one key on, and puts one of them.
 * See docs/reference/etcd-differences.md.
 */
function mayEndEtcd(request: Uint8Array): boolean {
  const ops = opsOf(api.decodeTxnRequest(request));
  const hasOpenEnd = ({ requestDeleteRange: deletion }: api.RequestOp): boolean =>
    deletion !== undefined && deletion.rangeEnd.toHex() === "00";
  return ops.some(hasOpenEnd) && ops.some(({ requestPut }) => requestPut !== undefined);
}

async function sendRandom(client: GrpcClient, random: SeededRandom): Promise<void> {
  const path = pick(paths, random);
  const type = methodOf(path).resolvedRequestType as protobuf.Type;
  // Two messages in a row are one message with repeated fields. Deep transactions are rarely valid.
  const count = random.below(6) === 0 ? 2 : 1;
  const request = concatBytes(Array.from({ length: count }, () => randomMessage(type, random, 3 + random.below(3))));
  if (path === txn && mayEndEtcd(request)) return;
  await client.call(path, request, limit).catch(() => undefined);
  if (path !== alarm) return;
  // An active alarm would stop all writes.
  const disarm = { ...api.decodeAlarmRequest(request), action: api.AlarmAction.DEACTIVATE };
  await client.call(alarm, api.encodeAlarmRequest(disarm), limit);
}

/** Returns the revision and all pairs of a member. */
async function stateOf(client: GrpcClient): Promise<string> {
  const all = api.encodeRangeRequest({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  const { header, kvs } = api.decodeRangeResponse((await client.call(range, all, limit)).message);
  return [header?.revision, ...kvs.map((bytes) => bytes.toHex())].join();
}

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

test.each(etcds.flatMap((etcd) => seeds(1, 5).map((seed) => ({ etcd, seed }))))(
  "random requests to a member of Quorate leave the same keys on all members ($etcd, seed $seed)",
  async ({ etcd, seed }) => {
    const cluster = await ServerCluster.start(scope, { program: etcd, members: ["quorate", etcd, etcd] });
    const clients = cluster.members.map(clientOf);
    const random = new SeededRandom(seed);
    const distinctStates = async (): Promise<number> => new Set(await Promise.all(clients.map(stateOf))).size;
    for (let sent = 1; sent <= requests; sent++) {
      await sendRandom(clients[0] as GrpcClient, random);
      // A lease can end between two reads, so the comparison is repeated.
      if (sent % requestsPerComparison === 0) await expect.poll(distinctStates, { timeout: 10_000 }).toBe(1);
    }
    await Promise.all(clients.map((client) => client.close()));
  },
);
