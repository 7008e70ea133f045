/**
 * Who votes, and who leads (ADR 15): one pure function from the members, their health and the settings to the next action.
 *
 * | action      | when                                                            | effect                     |
 * | ----------- | --------------------------------------------------------------- | -------------------------- |
 * | hand-over   | a voter shuts down gracefully                                   | it swaps with a spare      |
 * | replace     | a voter is silent for `replace-after`, or a new spare starts    | it swaps with a spare      |
 * | grow        | no voter is silent, and the spares suffice for more voters      | they get votes             |
 * | rebalance   | all voters are healthy, and other ones would survive more zones | voters swap with spares    |
 * | move-leader | the leader is outside of `leader-zone`                          | a voter of that zone leads |
 *
 * The first and the last do not lower the tolerance, and the others raise it. A process that stops gets no vote. So without
 * new faults and stops, the actions end.
 */
import { areCut, type LayoutMember, nameOrId, layoutNamesOf, podAt, type Tolerance, toleranceOf } from "@quorate/api";
import { durationText, type MemberId, plural } from "@quorate/base";
import { largestOdd, type Reserve, type Settings, spread, votersInZoneOf } from "@quorate/datadir";

export interface PolicyMember extends LayoutMember {
  /** Whether the member is a spare or a standby while it has no vote. Undefined if it does not run `quorate start`. */
  readonly reserve: Reserve | undefined;
  /** Whether the member is a spare or a standby now. False for a member that was added as an ordinary learner. */
  readonly isSpare: boolean;
  /** Whether an operator has chosen the member's role. */
  readonly isPinned: boolean;
  /** Whether the member runs etcd. */
  readonly isForeign: boolean;
  /** Whether the member could become a voter without weakening the cluster. */
  readonly isReady: boolean;
  /** Whether the member has a connection to the leader. */
  readonly isConnected: boolean;
  /** Whether the member runs for the first time, and waits to become ready. */
  readonly isNew: boolean;
  /** The log index at which the member has announced a graceful shutdown, if it has. It orders the shutdowns. */
  readonly stopIndex: number | undefined;
  /** How long `isHealthy` has had its value, as this leader has seen it. */
  readonly forMs: number;
  /** How long the member must be healthy before it replaces a healthy member. */
  readonly steadyMs: number;
}

export interface PolicyFacts {
  readonly members: readonly PolicyMember[];
  readonly leader: MemberId;
  /** Whether an operator has chosen this leader. */
  readonly isLeaderPinned: boolean;
  readonly settings: Settings;
}

export interface PolicyAction {
  /** `hand-over` is the vote transfer. The kind is part of the IDs of stored operations. */
  readonly kind: "hand-over" | "replace" | "grow" | "rebalance" | "move-leader";
  /** The members that get a vote, or the leadership. */
  readonly gaining: readonly PolicyMember[];
  readonly losing: readonly PolicyMember[];
  /** The reason that the history shows. The text fits after the word "because". */
  readonly reason: string;
  /** The time until the action is due, if nothing changes. */
  readonly inMs: number;
}

export interface PolicyDecision {
  readonly next: PolicyAction | undefined;
  /** One sentence or two for each thing that the policy would do, but cannot or may not. */
  readonly notes: readonly string[];
}

/** One rule of the policy. It returns an action, a note, or undefined if it does not apply. */
type Rule = (cluster: Cluster) => PolicyAction | string | undefined;

interface Cluster extends PolicyFacts {
  readonly voters: readonly PolicyMember[];
  /** The spares that may get a vote now, the best first. */
  readonly candidates: readonly PolicyMember[];
}

/** How long the policy reserves a vote for a pending voter that does not run. */
const pendingMs = 60_000;

const list = (members: readonly LayoutMember[]): string => layoutNamesOf(members).join(", ");
const whenHealthy = (voters: readonly PolicyMember[]): Tolerance =>
  toleranceOf([voters.map(({ zone }) => ({ zone, isHealthy: true }))]);
const untilSteady = (members: readonly PolicyMember[]): number =>
  Math.max(0, ...members.map(({ steadyMs, forMs }) => steadyMs - forMs));

const isStopping = ({ stopIndex }: PolicyMember): boolean => stopIndex !== undefined;
const isCutFromAny = (one: PolicyMember, others: readonly PolicyMember[]): boolean =>
  others.some((other) => areCut(one, other));
const stays = (one: PolicyMember): boolean => one.isHealthy && !isStopping(one);

/** Chooses one spare for each voter in `losing`, by preference in its zone. */
function successorsOf(
  losing: readonly PolicyMember[],
  voters: readonly PolicyMember[],
  candidates: readonly PolicyMember[],
): PolicyMember[] {
  const successors: PolicyMember[] = [];
  for (const { zone } of losing) {
    const near = candidates.find((one) => zone !== "" && one.zone === zone && !successors.includes(one));
    if (near !== undefined) successors.push(near);
  }
  const staying = [...voters.filter((one) => !losing.includes(one)), ...successors];
  const others = candidates.filter((one) => !successors.includes(one));
  return [...successors, ...spread(staying, others, losing.length - successors.length)];
}

const transferVote: Rule = ({ voters, candidates, settings }) => {
  if (candidates.length === 0 || !Number.isFinite(settings.replaceAfterMs)) return undefined;
  // The restart of a standby must not move its vote to another site.
  const stopping = voters.filter((one) => one.isHealthy && isStopping(one) && one.reserve === "spare");
  if (stopping.length === 0) return undefined;
  for (const losing of [stopping.slice(0, candidates.length), ...stopping.map((one) => [one])]) {
    const gaining = successorsOf(losing, voters, candidates);
    const after = [...voters.filter((one) => !losing.includes(one)), ...gaining];
    const reason = `${list(losing)} ${plural(losing.length, "stops", "stop")}`;
    if (toleranceOf([after]).zones >= toleranceOf([voters]).zones)
      return { kind: "hand-over", gaining, losing, reason, inMs: 0 };
  }
  return undefined;
};

const replace: Rule = ({ voters, candidates, settings: { replaceAfterMs } }) => {
  const ill = voters.filter(({ isHealthy, reserve }) => !isHealthy && reserve !== undefined);
  const [longest] = ill.sort((a, b) => b.forMs - a.forMs);
  if (longest === undefined) return undefined;
  if (candidates.length === 0) return `No spare can take the vote of ${list(ill)}.`;
  if (!Number.isFinite(replaceAfterMs))
    return `No spare takes the vote of ${list(ill)}, because replace-after is never.`;
  const arrived = candidates.filter(({ isNew }) => isNew);
  const afterMs = arrived.length > 0 ? 0 : replaceAfterMs;
  const losing = ill.filter((one) => one === longest || one.forMs >= afterMs).slice(0, candidates.length);
  const when = arrived.length > 0 ? `at the first start of ${list(arrived)}` : `for ${durationText(afterMs)}`;
  const reason = `${list(losing)} ${plural(losing.length, "is", "are")} silent ${when}`;
  const gaining = successorsOf(losing, voters, candidates);
  return { kind: "replace", gaining, losing, reason, inMs: Math.max(0, afterMs - longest.forMs) };
};

/**
 * Returns the delay before the number of voters grows. New machines often come shortly before old ones go. So the
 * quorum rises above two only with spares that have stayed. A single new voter does not raise the quorum, and a
 * StatefulSet never runs a pod next to its successor.
 */
function untilGrowth(count: number, gaining: readonly PolicyMember[], settings: Settings): number {
  if (settings.isVotersSet || count <= 3 || gaining.length === 1) return 0;
  const machines = gaining.filter(({ peerUrls }) => podAt(peerUrls) === undefined);
  return Math.max(0, ...machines.map(({ forMs }) => settings.replaceAfterMs - forMs));
}

const grow: Rule = ({ members, voters, candidates, settings }) => {
  if (voters.length > settings.voters) {
    const how = "`quoratectl member apply --demote NAME --allow-lower-tolerance` does";
    return `The cluster has ${voters.length} voters, and the setting is voters=${settings.voters}. The policy never lowers their number; ${how}.`;
  }
  if (members.some(({ role, isHealthy, forMs }) => role === "pending-voter" && (isHealthy || forMs < pendingMs)))
    return undefined;
  const most = largestOdd(Math.min(settings.voters, voters.length + candidates.length));
  const missing = voters.filter((one) => !stays(one));
  if (missing.length > 0)
    return most > voters.length
      ? `The cluster does not grow while these voters are missing: ${list(missing)}.`
      : undefined;
  const actions: PolicyAction[] = [];
  for (let count = most; count > voters.length; count -= 2) {
    const gaining = spread(voters, candidates, count - voters.length);
    const after = [...voters, ...gaining];
    const keepsZones =
      whenHealthy(after).zones >= whenHealthy(voters).zones &&
      toleranceOf([after]).zones >= toleranceOf([voters]).zones;
    const reason = `the members are enough for ${count} voters`;
    if (keepsZones)
      actions.push({ kind: "grow", gaining, losing: [], reason, inMs: untilGrowth(count, gaining, settings) });
  }
  const [first] = actions.sort((a, b) => a.inMs - b.inMs);
  if (first?.inMs === Number.POSITIVE_INFINITY)
    return `The cluster does not grow, because replace-after is never. \`quoratectl cluster set voters=${settings.voters}\` allows it.`;
  if (first !== undefined) return first;
  if (most > voters.length)
    return `With ${most} voters, the cluster would survive fewer zones. Start a member in another zone.`;
  if (candidates.length === 0 || voters.length === settings.voters) return undefined;
  return `With one more member, the cluster grows to ${voters.length + 2} voters.`;
};

const rebalance: Rule = ({ voters, candidates, leader, settings }) => {
  if (!Number.isFinite(settings.replaceAfterMs) || !voters.every(stays)) return undefined;
  if (voters.some((one) => isCutFromAny(one, voters))) return undefined;
  // A standby is not movable, because only an operator gives it a vote.
  const movable = voters.filter(({ reserve, isPinned }) => reserve === "spare" && !isPinned);
  const gaining: PolicyMember[] = [];
  const losing: PolicyMember[] = [];
  // One swap may not be enough, for example to get from 4 + 1 voters per zone to 2 + 2 + 1.
  for (let after = voters; whenHealthy(after).zones <= whenHealthy(voters).zones;) {
    const before = after;
    const crowding = (one: PolicyMember): number => votersInZoneOf(one, before);
    const [from] = movable
      .filter((one) => !losing.includes(one))
      .sort((a, b) => crowding(b) - crowding(a) || Number(a.id === leader) - Number(b.id === leader));
    const free = candidates.filter((one) => !gaining.includes(one));
    const [to] = spread(before, free, 1);
    if (from === undefined || to === undefined || crowding(to) >= crowding(from)) return undefined;
    losing.push(from);
    gaining.push(to);
    after = [...before.filter((one) => one !== from), to];
  }
  const reason = "the cluster then survives the loss of more zones";
  return { kind: "rebalance", gaining, losing, reason, inMs: untilSteady(gaining) };
};

const moveLeader: Rule = ({ voters, leader, isLeaderPinned, settings: { leaderZone } }) => {
  const inZone = voters.filter(({ zone }) => zone === leaderZone);
  if (leaderZone === "" || inZone.some(({ id }) => id === leader)) return undefined;
  const setting = `leader-zone is ${JSON.stringify(leaderZone)}`;
  if (isLeaderPinned) return `${setting}, but an operator has chosen this leader. Set leader-zone again to move it.`;
  const [transferee] = inZone
    .filter((one) => stays(one) && !isCutFromAny(one, voters))
    .sort((a, b) => untilSteady([a]) - untilSteady([b]));
  if (transferee === undefined) return `${setting}, but this zone has no healthy voter.`;
  return { kind: "move-leader", gaining: [transferee], losing: [], reason: setting, inMs: untilSteady([transferee]) };
};

const pinnedSpares: Rule = ({ members, settings }) => {
  const pinned = members.filter(({ isSpare, isPinned, reserve }) => isSpare && isPinned && reserve === "spare");
  if (pinned.length === 0) return undefined;
  return `An operator has demoted ${list(pinned)}, so the policy gives no vote there. \`quoratectl cluster set voters=${settings.voters}\` allows it again.`;
};

export const mayGetVote = (one: PolicyMember): boolean =>
  one.isSpare && one.reserve === "spare" && !one.isPinned && stays(one);

export function decidePolicy(facts: PolicyFacts): PolicyDecision {
  const { members, settings } = facts;
  const etcdMembers = members.filter(({ isForeign }) => isForeign);
  if (etcdMembers.length > 0) {
    const note = `The policy rests while these members run etcd: ${list(etcdMembers)}.`;
    return { next: undefined, notes: [note] };
  }
  const mayLead = ({ zone }: PolicyMember): number => Number(zone !== "" && zone === settings.leaderZone);
  const voters = members.filter(({ role }) => role === "voter");
  const ready = members
    .filter((one) => mayGetVote(one) && one.isReady)
    .sort((a, b) => mayLead(b) - mayLead(a) || b.forMs - a.forMs || (nameOrId(a) < nameOrId(b) ? -1 : 1));
  // Skip a spare that is partitioned from a voter or from another candidate. Its vote could lower the tolerance.
  const candidates: PolicyMember[] = [];
  for (const one of ready) if (!isCutFromAny(one, [...voters, ...candidates])) candidates.push(one);
  const cluster = { ...facts, candidates, voters };
  const results = [transferVote, replace, grow, rebalance, moveLeader, pinnedSpares].map((rule) => rule(cluster));
  const [next] = results.filter((result) => typeof result === "object").sort((a, b) => a.inMs - b.inMs);
  return { next, notes: results.filter((result) => typeof result === "string") };
}

/** Returns what an action does, as a sentence without the full stop. */
export function actionText({ kind, gaining, losing }: PolicyAction): string {
  const [takes, vote] = gaining.length === 1 ? ["takes", "vote"] : ["take", "votes"];
  if (kind === "move-leader") return `${list(gaining)} takes the leadership`;
  if (kind === "grow") return `${list(gaining)} ${plural(gaining.length, "gets a vote", "get votes")}`;
  return `${list(gaining)} ${takes} the ${vote} of ${list(losing)}`;
}
