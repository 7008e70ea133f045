/** What a cluster can lose while a quorum remains. Pure arithmetic for servers, clients and tools. */

export interface Voter {
  /** Empty if the voter is a zone of its own. */
  readonly zone: string;
  readonly isHealthy: boolean;
  readonly id?: bigint | string;
  /** The IDs of the members to which it has no connection. */
  readonly cutFrom?: readonly (bigint | string)[] | undefined;
}

/** The voters of a configuration: one list, or both halves of a joint configuration. Empty lists are ignored. */
export type VoterSets = readonly (readonly Voter[])[];

/** The number of further members, or whole zones, that may fail in the worst case. */
export interface Tolerance {
  readonly members: number;
  readonly zones: number;
}

export const quorumOf = (voters: number): number => Math.floor(voters / 2) + 1;

/** Returns each zone with its number of voters, the largest first. */
export function zoneSizes(voters: readonly Pick<Voter, "zone">[]): { zone: string; voters: number }[] {
  const named = new Map<string, number>();
  for (const { zone } of voters) if (zone !== "") named.set(zone, (named.get(zone) ?? 0) + 1);
  const own = voters.filter(({ zone }) => zone === "").map(() => ({ zone: "", voters: 1 }));
  return [...[...named].map(([zone, count]) => ({ zone, voters: count })), ...own].sort((a, b) => b.voters - a.voters);
}

/** Returns the healthy voters beyond the quorum. Negative without a quorum. */
const spareOf = (voters: readonly Voter[]): number =>
  voters.filter(({ isHealthy }) => isHealthy).length - quorumOf(voters.length);

/** In the worst case, the zones with the most healthy voters fail first. */
function spareZonesOf(voters: readonly Voter[]): number {
  let spare = spareOf(voters);
  let zones = 0;
  for (const size of zoneSizes(voters.filter(({ isHealthy }) => isHealthy))) {
    spare -= size.voters;
    if (spare < 0) break;
    zones += 1;
  }
  return zones;
}

const names = ({ cutFrom }: Voter, { id }: Voter): boolean => id !== undefined && cutFrom?.includes(id) === true;

/** Tells whether two healthy members have no connection to each other. */
export const areCut = (a: Voter, b: Voter): boolean => a.isHealthy && b.isHealthy && (names(a, b) || names(b, a));

const without = (sets: VoterSets, isLost: (voter: Voter) => boolean): VoterSets =>
  sets.map((voters) => voters.map((one) => (isLost(one) ? { ...one, isHealthy: false } : one)));

/** Tells whether a healthy voter reaches a majority of each set. False if there is no voter. */
export function hasQuorum(sets: VoterSets): boolean {
  const used = sets.filter((voters) => voters.length > 0);
  const mayLead = (leader: Voter): boolean =>
    leader.isHealthy && without(used, (one) => areCut(one, leader)).every((voters) => spareOf(voters) >= 0);
  return used.flat().some(mayLead);
}

/** Tells whether a majority of each set all reach each other. Then any of them can win an election. */
export function canElect(sets: VoterSets): boolean {
  if (!hasQuorum(sets)) return false;
  const groups = splitAtCut(sets);
  return groups === undefined || groups.some(canElect);
}

/** Returns the sets without one end of a cut link, and without its other ends. Undefined if no link is cut. */
function splitAtCut(sets: VoterSets): [VoterSets, VoterSets] | undefined {
  const all = sets.flat();
  const cut = all.find((one) => one.cutFrom?.length && all.some((other) => areCut(one, other)));
  if (cut === undefined) return undefined;
  const isCut = (one: Voter): boolean => one === cut || (one.id !== undefined && one.id === cut.id);
  return [without(sets, isCut), without(sets, (one) => areCut(one, cut))];
}

/**
 * Returns what may fail, in any combination, while each set keeps its majority. Both numbers are 0 without a quorum.
 *
 * With cut links, only the best group of voters that all reach each other counts. Any of them may have the longest log,
 * and must then be able to win the election.
 *
 * Source: Raft dissertation §4.3 for the two halves.
 */
export function toleranceOf(sets: VoterSets): Tolerance {
  if (!hasQuorum(sets)) return { members: 0, zones: 0 };
  const used = sets.filter((voters) => voters.length > 0);
  const groups = splitAtCut(used);
  if (groups !== undefined) {
    const [a, b] = [toleranceOf(groups[0]), toleranceOf(groups[1])];
    return { members: Math.max(a.members, b.members), zones: Math.max(a.zones, b.zones) };
  }
  return { members: Math.min(...used.map(spareOf)), zones: Math.min(...used.map(spareZonesOf)) };
}

/** Tells whether one zone has several voters that the quorum cannot spare, or two voters more than another zone. */
export function isLopsided(voters: readonly Pick<Voter, "zone">[]): boolean {
  const sizes = zoneSizes(voters).map((size) => size.voters);
  const [largest = 0] = sizes;
  return largest > 1 && (voters.length - largest < quorumOf(voters.length) || largest - Math.min(...sizes) > 1);
}
