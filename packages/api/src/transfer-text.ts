/** Words the catch-up of a member. The status, a waiting change, the console and doctor use the same sentences. */
import { plural } from "@quorate/base";
import { fullDiskAdvice } from "./disk-advice.ts";
import type { Transfer } from "./gen/quorate.gen.ts";

/** Why a catch-up does not end by itself. Empty if it does. */
export type TransferObstacle = "" | "outrun" | "blocked" | "disk-full" | "failing";

const obstacles: Readonly<Record<string, { readonly text: string; readonly advice: string }>> = {
  outrun: {
    text: "clients write faster than it receives their entries",
    advice: "The writes outrun its link or its disk. Write less for a while, or give it a faster network or disk.",
  },
  blocked: {
    text: "it is connected, but takes no larger messages",
    advice:
      "Check that the MTU is the same on the whole path from the leader, and that no firewall drops ICMP. " +
      "If both are right, check its disk and its log.",
  },
  "disk-full": { text: "its disk has no space for the snapshot", advice: fullDiskAdvice },
  failing: {
    text: "its snapshots keep failing",
    advice:
      "Remove the cause of the last failure. The leader tries again by itself, and the logs of both have details.",
  },
} satisfies Record<Exclude<TransferObstacle, "">, unknown>;

export const timeLeftText = (seconds: number): string =>
  seconds < 90 ? `${Math.ceil(seconds)} s left` : `${Math.round(seconds / 60)} min left`;

/** Says how far a transfer is, or nothing if its size is unknown. */
export function transferProgress({ sentBytes, totalBytes, leftMs }: Transfer): string {
  const amount = `${(sentBytes / 1e6).toFixed(1)} of ${(totalBytes / 1e6).toFixed(1)} MB sent`;
  return totalBytes === 0 ? "" : leftMs === 0 ? amount : `${amount}, ${timeLeftText(leftMs / 1000)}`;
}

const joined = (...parts: readonly string[]): string => parts.filter((part) => part !== "").join("; ");

/** Names the obstacle and the failures, if there are any. */
export function transferTrouble({ obstacle, failures, lastFailure }: Transfer): string {
  const failed =
    failures === 0 ? "" : `${failures} failed ${plural(failures, "attempt")}, the last one: ${lastFailure}`;
  return joined(obstacles[obstacle]?.text ?? "", failed);
}

export const transferText = (transfer: Transfer): string =>
  joined(transferProgress(transfer), transferTrouble(transfer));

/** Returns what to do about a member that lags. */
export const lagAdvice = (transfer: Transfer | undefined): string =>
  obstacles[transfer?.obstacle ?? ""]?.advice ??
  "Wait while the lag shrinks. Otherwise give it a faster disk, more CPU or a better network.";
