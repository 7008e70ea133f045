import { KvError } from "@quorate/api";
import { answered, type RpcResult, noResponse, errorText, timedOut } from "@quorate/base";
import type { Client } from "@quorate/client";
import type { DevMemberState } from "./view.ts";

/** Reads the status of a member from its metrics, which need no login. */
async function statusFromMetrics(url: string, signal: AbortSignal): Promise<DevMemberState["status"]> {
  const text = await (await fetch(`${url}/metrics`, { signal })).text();
  const metric = (name: string): number => Number(new RegExp(`^etcd_${name} (.*)`, "m").exec(text)?.[1] ?? 0);
  return {
    isLeader: metric("server_is_leader") === 1,
    hasLeader: metric("server_has_leader") === 1,
    revision: metric("debugging_mvcc_current_revision"),
    dbSize: metric("mvcc_db_total_size_in_bytes"),
  };
}

/** Asks a member for its status. It does not retry, so a stopped or starting member causes no delay. */
export async function askDevStatus(
  client: Client,
  url: string,
  ms: number,
): Promise<RpcResult<DevMemberState["status"]>> {
  const signal = AbortSignal.timeout(ms);
  const unknown = (error: unknown) => (signal.aborted ? timedOut(ms, false) : noResponse(errorText(error), false));
  try {
    const { leader, header, dbSize } = await client.status({ signal, timeoutMs: Number.POSITIVE_INFINITY });
    return answered({
      isLeader: leader !== 0n && leader === header?.memberId,
      hasLeader: leader !== 0n,
      revision: header?.revision ?? 0,
      dbSize,
    });
  } catch (error) {
    if (!(error instanceof KvError && error.code === "userEmpty")) return unknown(error);
    return await statusFromMetrics(url, signal).then(answered, unknown);
  }
}
