/** Lists the newest versions of a key for the page, with their authors. */
import type { CallerOptions, Client } from "@quorate/client";
import { type Authorship, findAuthors } from "@quorate/doctor";
import { historyOf, scanCostOf } from "@quorate/keys";
import type { KeyVersions, VersionRow } from "./messages.ts";

const versionsMax = 50;
const bytesMax = 8 * 1024 * 1024;
const silenceMs = 5000;
/** A member that is down delays the versions by this time. */
const authorsTimeoutMs = 3000;

/** @param mayScan the user has agreed to a scan that blocks the writes of etcd. */
export async function readKeyVersions(
  client: Client,
  options: CallerOptions,
  key: Uint8Array,
  mayScan: boolean,
  signal: AbortSignal,
): Promise<KeyVersions> {
  const cost = await scanCostOf(client, key, signal);
  const { versions, omitted, compactRevision, isComplete, unsearchedBefore } = await historyOf(
    client,
    { key },
    {
      silenceMs: Math.max(silenceMs, cost.silenceMs),
      versionsMax,
      bytesMax,
      signal,
      confirmScan: cost.warning === undefined || mayScan ? undefined : () => false,
    },
  );
  // The client follows the members, so any of its endpoints may have answered.
  const authors = await findAuthors(
    client,
    { ...options, endpoints: client.endpoints, timeoutMs: authorsTimeoutMs },
    versions.map(({ kv }) => kv.modRevision),
    { signal },
  );
  const rows = versions.map(
    ({ type, kv }): VersionRow => ({
      revision: kv.modRevision,
      change: type === "delete" ? "deleted" : kv.version === 1 ? "created" : "updated",
      value: kv.value.toBase64(),
      authorship: authors.get(kv.modRevision) as Authorship,
    }),
  );
  const scanWarning = unsearchedBefore === undefined ? undefined : cost.warning;
  return { rows, omitted, compactRevision, isComplete, scanWarning };
}
