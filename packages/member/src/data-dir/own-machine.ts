/** Words the actions of an operator for the start mode and the surroundings of this member. */
import { type OperatorAction, clauseFor, type AdvisedMachine, podAt } from "@quorate/api";
import type { MemberOptions } from "../options.ts";

export function ownMachine(options: Partial<MemberOptions>): AdvisedMachine {
  const { name = "NAME", advertisePeerUrls: peerUrls = [], dataDir, walDir, seedPeers, initialCluster } = options;
  const own = { listsOthers: (initialCluster?.size ?? 0) > 1 };
  return { name, peerUrls, dataDir, walDir, own, pod: podAt(peerUrls), startMode: seedPeers ? "start" : "flags" };
}

export const adviseSelf = (options: Partial<MemberOptions>, ...actions: readonly OperatorAction[]): string =>
  clauseFor(ownMachine(options), ...actions);

/** For another member, which is taken to start and run as this one does. */
export function adviseOther(options: Partial<MemberOptions>, ...actions: readonly OperatorAction[]): string {
  const { startMode, pod } = ownMachine(options);
  return clauseFor({ name: "NAME", peerUrls: [], startMode, pod: pod && { ...pod, name: "POD" } }, ...actions);
}
