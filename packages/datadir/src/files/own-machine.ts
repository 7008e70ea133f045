/** Describes the steps for an operator, in words that fit the start mode and the environment of this member. */
import { type OperatorAction, clauseFor, type AdvisedMachine, podAt } from "@quorate/api";
import type { StorageOptions } from "../options.ts";

export function ownMachine(options: Partial<StorageOptions>): AdvisedMachine {
  const { name = "NAME", advertisePeerUrls: peerUrls = [], dataDir, walDir, seedPeers, initialCluster } = options;
  const own = { listsOthers: (initialCluster?.size ?? 0) > 1 };
  return { name, peerUrls, dataDir, walDir, own, pod: podAt(peerUrls), startMode: seedPeers ? "start" : "flags" };
}

export const adviseSelf = (options: Partial<StorageOptions>, ...actions: readonly OperatorAction[]): string =>
  clauseFor(ownMachine(options), ...actions);

/** Like `adviseSelf`, for another member. It assumes that member has the same start mode and environment. */
export function adviseOther(options: Partial<StorageOptions>, ...actions: readonly OperatorAction[]): string {
  const { startMode, pod } = ownMachine(options);
  return clauseFor({ name: "NAME", peerUrls: [], startMode, pod: pod && { ...pod, name: "POD" } }, ...actions);
}
