import { KvError } from "@quorate/api";
import type { Client } from "@quorate/client";
import type { MemberState } from "./view.ts";

/** Metrics need no user. */
async function statusFromMetrics(url: string): Promise<MemberState["status"]> {
  const text = await (await fetch(`${url}/metrics`, { signal: AbortSignal.timeout(1000) })).text();
  const metric = (name: string): number => Number(new RegExp(`^etcd_${name} (.*)`, "m").exec(text)?.[1] ?? 0);
  return {
    isLeader: metric("server_is_leader") === 1,
    hasLeader: metric("server_has_leader") === 1,
    revision: metric("debugging_mvcc_current_revision"),
    dbSize: metric("mvcc_db_total_size_in_bytes"),
  };
}

/** Returns undefined if the member has stopped or is still starting. */
export async function statusOf(client: Client, url: string): Promise<MemberState["status"]> {
  try {
    const { leader, header, dbSize } = await client.status();
    return {
      isLeader: leader !== 0n && leader === header?.memberId,
      hasLeader: leader !== 0n,
      revision: header?.revision ?? 0,
      dbSize,
    };
  } catch (error) {
    if (!(error instanceof KvError && error.code === "userEmpty")) return undefined;
    return await statusFromMetrics(url).catch(() => undefined);
  }
}
