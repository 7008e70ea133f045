/** Steps that the tests of sessions, locks and registrations share. */
import type { LeaseId } from "@quorate/base";
import type { Outcome } from "../transport.ts";
import type { Etcd } from "../typed/etcd.ts";
import type { Condition } from "../typed/operations.ts";
import { type Call, lost, type TestNetwork } from "./test-network.ts";

export const keysOf = (etcd: Etcd): Promise<string[]> => etcd.keyspace("").keys().toArray();
export const leasesOf = async (etcd: Etcd): Promise<LeaseId[]> =>
  (await etcd.client.leases()).leases.map(({ id }) => id);
export const holds = async (etcd: Etcd, held: Condition): Promise<boolean> =>
  (await etcd.txn({ if: [held] })).succeeded;
export const untilAborted = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => signal.addEventListener("abort", resolve));

/** The next call of a method fails at the client. @returns a function that lets it arrive at the member. */
export function delay(net: TestNetwork, method = "KV/Txn"): () => Promise<Outcome> | undefined {
  let delayed: Call | undefined;
  const hold = (call: Call): Outcome => {
    delayed = call;
    return lost;
  };
  net.on(method, hold, 1);
  return () => delayed?.forward();
}
