/**
 * Tells what a watch from an old revision costs a cluster. etcd reads the later versions of all keys for it, and
 * blocks all writes meanwhile. Quorate reads only the watched keys, in short turns.
 */
import type { ClusterStatusResponse, StatusResponse } from "@quorate/api";
import type { Client } from "@quorate/client";
import { readHead } from "./ranges.ts";

const smallBytesMax = 16 * 2 ** 20;
const largeSilenceMs = 60_000;
/** These versions of etcd cannot confirm the end of a search, so a longer wait would not help. */
const neverConfirms = /^3\.(4\.(1?\d|2[0-4])|5\.[0-7])\b/;

export interface ScanCost {
  /** A sentence for the user. It is set if a scan may block the writes of other clients. */
  readonly warning: string | undefined;
  /** A healthy member may need this time to find the next event. 0 if the usual timeout is enough. */
  readonly silenceMs: number;
}

type MemberFacts = Pick<StatusResponse, "dbSize" | "dbSizeInUse" | "version">;

const usedBytesOf = (member: MemberFacts | undefined): number =>
  member === undefined ? Infinity : member.dbSizeInUse || member.dbSize;

/**
 * One member of etcd is enough, because a proxy or a failover can take the watch to any member. A missing answer counts
 * as the costly case: some versions of etcd tell their status only to root.
 */
export function judgeScan(
  member: MemberFacts | undefined,
  cluster: Pick<ClusterStatusResponse, "members"> | undefined,
): ScanCost {
  const usedBytes = usedBytesOf(member);
  if (usedBytes <= smallBytesMax) return { warning: undefined, silenceMs: 0 };
  const silenceMs = member === undefined || neverConfirms.test(member.version) ? 0 : largeSilenceMs;
  if (cluster?.members.every(({ isForeign }) => !isForeign) === true) return { warning: undefined, silenceMs };
  const size = member === undefined ? "of unknown size" : `of ${Math.round(usedBytes / 1e6)} MB`;
  return { warning: `etcd blocks all writes while it scans its history ${size}, which can take seconds.`, silenceMs };
}

/** @param key one that the user may read. @throws the errors of the client, if the cluster serves no read. */
export async function scanCostOf(client: Client, key: Uint8Array | undefined, signal?: AbortSignal): Promise<ScanCost> {
  // Otherwise an unreachable cluster would cost two more timeouts, and look like etcd.
  await readHead(client, signal, key);
  const member = await client.status({ signal }).catch(() => undefined);
  const isSmall = usedBytesOf(member) <= smallBytesMax;
  return judgeScan(member, isSmall ? undefined : await client.clusterStatus({ signal }).catch(() => undefined));
}
