/** Words the actions of an operator for the start line and the surroundings of this member. */
import { type Action, clauseFor, type Machine, podAt } from "@quorate/api";
import type { MemberOptions } from "../options.ts";

export function ownMachine(options: Partial<MemberOptions>): Machine {
  const { name = "NAME", advertisePeerUrls: peerUrls = [], dataDir, walDir, seedPeers, initialCluster } = options;
  const own = { listsOthers: (initialCluster?.size ?? 0) > 1 };
  return { name, peerUrls, dataDir, walDir, own, pod: podAt(peerUrls), line: seedPeers ? "start" : "flags" };
}

export const adviseSelf = (options: Partial<MemberOptions>, ...actions: readonly Action[]): string =>
  clauseFor(ownMachine(options), ...actions);

/** For another member, which is taken to start and run as this one does. */
export function adviseOther(options: Partial<MemberOptions>, ...actions: readonly Action[]): string {
  const { line, pod } = ownMachine(options);
  return clauseFor({ name: "NAME", peerUrls: [], line, pod: pod && { ...pod, name: "POD" } }, ...actions);
}
