/** Why the vote of a member does not count. Decisions use the code, and people read the sentence. */
import type { MemberHealth } from "./gen/quorate.gen.ts";

/**
 * - `copy`: its data directory may be an older copy.
 * - `stopped`: it has stopped serving after a split brain.
 * - `lost`: it has another disk or timeline than the cluster knows.
 * - `outdated`: it runs a release that is too old. Only other members say so.
 */
export type FenceKind = (typeof fenceKinds)[number];

const fenceKinds = ["copy", "stopped", "lost", "outdated"] as const;

export interface Fence {
  readonly kind: FenceKind;
  readonly reason: string;
}

// Members and commands of 0.10.0 decide by these words. No other reason may contain "older copy".
const copyWords = "older copy";

export const stoppedFence: Fence = {
  kind: "stopped",
  reason: "it has stopped serving, because it has met another side of its cluster",
};

export const lostFence: Fence = { kind: "lost", reason: "its data is lost: the cluster knows another disk for it" };

export const copyFence = (cause: string): Fence => ({
  kind: "copy",
  reason: `its data directory may be an ${copyWords}, because ${cause}`,
});

/**
 * Reads a fence from a message or a file. The code of a later release counts as `lost`, which is the most cautious one.
 *
 * @param code empty from 0.10.0, and in the files of that and earlier releases. Only then does the sentence decide.
 */
export function readFence(code: string, reason: string): Fence {
  if (code !== "") return { kind: fenceKinds.find((kind) => kind === code) ?? "lost", reason };
  if (reason === stoppedFence.reason) return stoppedFence;
  return { kind: reason.includes(copyWords) ? "copy" : "lost", reason };
}

/** Returns the fence in a row of the status, if the member has one. */
export const fenceOfRow = (row: Pick<MemberHealth, "state" | "fenceKind" | "reason">): Fence | undefined =>
  row.state === "fenced" ? readFence(row.fenceKind, row.reason) : undefined;
