/** Lists the newest versions of a key for the page, with their authors. */
import type { CallerOptions, Client } from "@quorate/client";
import { type Authorship, findAuthors } from "@quorate/doctor";
import { historyOf } from "@quorate/keys";
import type { KeyVersions, VersionRow } from "./messages.ts";
import { encodeBase64Field } from "./rows.ts";

const versionsMax = 50;
const bytesMax = 8 * 1024 * 1024;
const silenceMs = 5000;
/** A member that is down delays the versions by this time. */
const authorsTimeoutMs = 3000;

export async function readKeyVersions(
  client: Client,
  options: CallerOptions,
  key: Uint8Array,
  signal: AbortSignal,
): Promise<KeyVersions> {
  const { versions, omitted, compactRevision, isComplete } = await historyOf(
    client,
    { key },
    { silenceMs, bytesMax, signal },
  );
  const shown = versions.slice(0, versionsMax);
  // The client follows the members, so any of its endpoints may have answered.
  const authors = await findAuthors(
    client,
    { ...options, endpoints: client.endpoints, timeoutMs: authorsTimeoutMs },
    shown.map(({ kv }) => kv.modRevision),
    { signal },
  );
  const rows = shown.map(
    ({ type, kv }): VersionRow => ({
      revision: kv.modRevision,
      change: type === "delete" ? "deleted" : kv.version === 1 ? "created" : "updated",
      value: encodeBase64Field(kv.value),
      authorship: authors.get(kv.modRevision) as Authorship,
    }),
  );
  return { rows, omitted: omitted + versions.length - shown.length, compactRevision, isComplete };
}
