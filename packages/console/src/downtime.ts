/** Tells since when a member is down. Quorate reports its last contact. For etcd, the console knows only what it saw. */
import type { MemberHealth } from "@quorate/api";
import type { Downtime } from "./messages.ts";

/** The console looks only while a page is visible. After a longer pause, it has missed the moment of a failure. */
const pauseMsMax = 10_000;
/** A member that is cut off from the leader may still answer others. So a more recent contact tells nothing. */
const silenceMsMin = 3000;

/** @param before what the last status has shown of this member. */
export function downtimeOf(
  { state, lastContactMs }: Pick<MemberHealth, "state" | "lastContactMs">,
  nowMs: number,
  before: { readonly atMs: number; readonly down: Downtime | undefined } | undefined,
): Downtime | undefined {
  if (state !== "unreachable") return undefined;
  const isWatched = before !== undefined && nowMs - before.atMs <= pauseMsMax;
  if (isWatched && before.down !== undefined) return before.down;
  if (lastContactMs > silenceMsMin) return { sinceMs: nowMs - lastContactMs, isExact: true };
  return before?.down ?? { sinceMs: nowMs - Math.max(0, lastContactMs), isExact: isWatched };
}
