/** The members of a cluster as the planner sees them, and what such a configuration survives. */
import { crc32cUpdate, hexId, type MemberId, plural, utf8Encode } from "@quorate/base";
import { halvesOf } from "../cluster-status.ts";
import type { ClusterStatusResponse, MemberHealth, PlanStep } from "../gen/quorate.gen.ts";
import { areCut, hasQuorum, quorumOf, toleranceOf } from "../tolerance.ts";

export interface LayoutMember extends Readonly<Pick<MemberHealth, "id" | "name" | "role" | "half" | "zone">> {
  readonly peerUrls: readonly string[];
  readonly isHealthy: boolean;
  readonly cutFrom?: readonly MemberId[] | undefined;
}

export interface Layout {
  readonly members: readonly LayoutMember[];
  readonly leader: MemberId;
  /** Whether voters must change one at a time. */
  readonly isSingleSteps: boolean;
}

/** Returns the layout of a cluster whose members cannot drive an operation. */
export function layoutOfStatus({ members, leader }: ClusterStatusResponse): Layout {
  // A member that restarts often still votes.
  const isUp = ({ state }: MemberHealth): boolean => state === "healthy" || state === "crash-looping";
  return { members: members.map((row) => ({ ...row, isHealthy: isUp(row) })), leader, isSingleSteps: true };
}

/** A name can have 16 KiB, and each step of a stored plan repeats it. */
const shownNameMax = 200;

/** Names a member in a text. */
export const nameOrId = ({ name, id }: Pick<LayoutMember, "name" | "id">): string =>
  name.slice(0, shownNameMax) || hexId(id);

/** Sorts `m2` before `m10`. The order does not depend on the locale, because members store the result. */
export function layoutNamesOf(members: readonly Pick<LayoutMember, "name" | "id">[]): string[] {
  return members.map(nameOrId).sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
}

/** Returns a sentence without its end for each cut link between healthy members. */
export function cutLinksIn(members: readonly LayoutMember[]): string[] {
  const pairs = members.flatMap((a, at) => members.slice(at + 1).flatMap((b) => (areCut(a, b) ? [[a, b]] : [])));
  return pairs.map((pair) => `${layoutNamesOf(pair).join(" and ")} have no connection`).sort();
}

export const cutLinkAdvice =
  "Open the network between their peer URLs, in both directions. Until then, restart no voter.";

/** Describes a configuration as a step without an action. */
export function stateOf(members: readonly LayoutMember[]): PlanStep {
  const halves = halvesOf(members);
  const tight = halves
    .map((half) => half.filter(({ isHealthy }) => isHealthy))
    .filter((up, at) => up.length <= quorumOf(halves[at]?.length ?? 0));
  const isNeeded = (voter: LayoutMember): boolean =>
    !hasQuorum(halves.map((half) => half.map((one) => (one === voter ? { ...one, isHealthy: false } : one))));
  if (cutLinksIn(members).length > 0) tight.push(halves.flat().filter((one) => one.isHealthy && isNeeded(one)));
  return {
    action: "",
    description: "",
    voters: layoutNamesOf(halves[0] ?? []),
    outgoing: layoutNamesOf(halves[1] ?? []),
    canLose: toleranceOf(halves),
    mustBeUp: layoutNamesOf([...new Set(tight.flat())]),
    reversible: true,
  };
}

/** Tells whether `after` survives fewer members or fewer zones than `before`. */
export function survivesLess(after: PlanStep | undefined, before: PlanStep | undefined): boolean {
  return (["members", "zones"] as const).some((kind) => (after?.canLose?.[kind] ?? 0) < (before?.canLose?.[kind] ?? 0));
}

/** Explains the zones in a plan for members of etcd. */
export const foreignZonesNote = "Members of etcd have no zones. Each counts as a zone of its own.";

/** Returns a text such as `1 member or 0 zones`. */
export function canLoseText(state: PlanStep | undefined, separator = " or "): string {
  const { members = 0, zones = 0 } = state?.canLose ?? {};
  return `${members} ${plural(members, "member")}${separator}${zones} ${plural(zones, "zone")}`;
}

/** Returns `ID:role:checksum of the URLs` for each member. */
export function configurationOf(members: readonly LayoutMember[]): string {
  return members
    .map(({ id, role, peerUrls }) => `${hexId(id)}:${role}:${crc32cUpdate(0, utf8Encode(peerUrls.join()))}`)
    .sort()
    .join();
}
