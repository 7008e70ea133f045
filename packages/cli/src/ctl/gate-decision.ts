/**
 * Decides `member status --can-stop` and `--wait`.
 *
 * A script stops m2 as soon as the command succeeds. Suppose that m3 has just been restarted, and still catches up. Then
 * m1 alone cannot commit a write. So a voter counts only if it has shown during this call that it works, and the voters
 * that count must be a quorum in each configuration that the cluster has now or is about to take.
 */
import {
  alarmName,
  canElect,
  type ClusterStatusResponse,
  cutLinksIn,
  halvesOf,
  hasQuorum,
  layoutNamesOf,
  layoutOfStatus,
  type MemberHealth,
  nameOrId,
  type PlanStep,
  quorumOf,
  type Voter,
  voteWaitCause,
  waitsForVote,
} from "@quorate/api";
import { hexId, type MemberId, noMember, parseHexId, plural } from "@quorate/base";
import type { RollCall } from "@quorate/client";

export interface MemberFacts extends RollCall {
  /** The members that refuse the operator's call, each with the end of a sentence. */
  readonly refusals: ReadonlyMap<MemberId, string>;
}

export interface GateFacts extends MemberFacts {
  /** The names or IDs of `--can-stop`. Empty for `--wait` alone. */
  readonly words: readonly string[];
  /** The steps of the running operation. Undefined if one runs, and they are unknown. */
  readonly steps: readonly Pick<PlanStep, "voters" | "outgoing">[] | undefined;
}

export interface GateVerdict {
  /** The voters that have answered and caught up, without the named members. */
  readonly counted: readonly string[];
  /** One sentence for each thing that is missing. The gate is open if there is none. */
  readonly obstacles: readonly string[];
}

/** A word can mean several members, such as a lost one and its replacement. None of them counts then. */
export const isMeantBy = (words: readonly string[], { id, name }: MemberHealth): boolean =>
  words.some((word) => word === name || parseHexId(word.replace(/^0+(?=.)/, "")) === id);

/** Returns the end of a sentence about a voter that does not count. */
function faultOf(row: MemberHealth, { status, presence, refusals }: MemberFacts): string | undefined {
  const shown = presence.get(row.id);
  // The status guesses these two states for etcd, from answers of different moments and at the advertised URLs.
  const isDisproved = row.isForeign && shown?.kind === "serves" && ["catching-up", "unreachable"].includes(row.state);
  if (row.state !== "healthy" && !isDisproved)
    return `is ${row.state}${row.reason && `: ${row.reason.replace(/\.$/, "")}`}`;
  if (row.outdatedKey !== "") return "refuses clients, because its cluster key is outdated";
  if (status.alarms.some(({ alarm, memberId }) => memberId === row.id && alarmName(alarm) === "CORRUPT"))
    return "has the alarm CORRUPT";
  if (refusals.has(row.id)) return refusals.get(row.id);
  if (shown === undefined) return "has not answered during this check";
  return shown.kind === "absent" ? shown.why : undefined;
}

function clusterFault({
  choice,
  quorumDoubt,
  hasQuorum: isQuorate,
  writeStall,
  leader,
}: ClusterStatusResponse): string {
  if (choice !== "") return "The cluster has a split brain, and waits for your choice.";
  if (quorumDoubt !== "") return `The quorum is unknown (${quorumDoubt}).`;
  if (!isQuorate) return "The cluster has no quorum.";
  if (writeStall !== "") return `Writes stand still: ${writeStall}.`;
  return leader === noMember ? "The cluster is electing a leader." : "";
}

/** The voters of a configuration, with the words that introduce it. A member that is not added yet has only a name. */
interface Configuration {
  readonly when: string;
  readonly halves: readonly (readonly (MemberHealth | string)[])[];
}

/** Returns the configurations that the cluster will take without a further command. */
function comingConfigurations({ status, steps = [] }: GateFacts): Configuration[] {
  const { members, operation } = status;
  const halves = halvesOf(members);
  const now = halves.map((half) => layoutNamesOf(half).join()).join(" ");
  const ofSteps = steps.map(({ voters, outgoing }) => [voters, outgoing].filter((half) => half.length > 0));
  const done = ofSteps.findLastIndex((step) => step.map((half) => half.join()).join(" ") === now);
  const byName = (name: string): MemberHealth | string => members.find((row) => nameOrId(row) === name) ?? name;
  const pending = members.filter(
    ({ role, state, callError }) =>
      role === "pending-voter" && callError === "" && ["healthy", "catching-up"].includes(state),
  );
  return [
    ...ofSteps.slice(done + 1).map((step) => ({
      when: `Operation ${operation} is changing the voters. After a coming step, `,
      halves: step.map((half) => half.map(byName)),
    })),
    ...pending.map((row) => ({
      when: `${nameOrId(row)} is about to get its vote. Then `,
      halves: halves.map((half) => [...half, row]),
    })),
  ];
}

/** Returns why a configuration has no quorum without the named members, or undefined if it has one. */
function shortfall(
  { when, halves }: Configuration,
  { status, words }: GateFacts,
  counted: readonly MemberHealth[],
): string | undefined {
  // A member gets its vote only when it answers and has caught up.
  const toVoter = (one: MemberHealth | string): Voter =>
    typeof one === "string"
      ? { zone: "", isHealthy: true }
      : { ...one, isHealthy: one.role === "voter" ? counted.includes(one) : !isMeantBy(words, one) };
  const sets = halves.map((half) => half.map(toVoter));
  const sentence = (text: string): string => (when === "" ? text.charAt(0).toUpperCase() + text.slice(1) : when + text);
  for (const [at, set] of sets.entries()) {
    const [left, needed] = [set.filter(({ isHealthy }) => isHealthy).length, quorumOf(set.length)];
    const kind = sets.length === 1 ? "" : at === 0 ? "new " : "old ";
    const voters = `${set.length} ${kind}${plural(set.length, "voter")}`;
    if (left < needed) return sentence(`only ${left} of ${voters} would work, and the quorum needs ${needed}.`);
  }
  // A leader that stays needs no election, so a link between its followers does not matter.
  const keepsLeader = sets[0]?.some(({ id, isHealthy }) => id === status.leader && isHealthy) === true;
  if (keepsLeader ? hasQuorum(sets) : canElect(sets)) return undefined;
  const cuts = cutLinksIn(layoutOfStatus(status).members).join(", ");
  return sentence(`the remaining voters could not elect a leader${cuts && `, because ${cuts}`}.`);
}

function obstaclesToStop(facts: GateFacts, counted: readonly MemberHealth[], faults: readonly string[]): string[] {
  const halves = halvesOf(facts.status.members);
  const [short] = [{ when: "", halves }, ...comingConfigurations(facts)].flatMap(
    (one) => shortfall(one, facts, counted) ?? [],
  );
  if (short === undefined)
    return facts.steps === undefined
      ? [`Operation ${facts.status.operation} is running, and its steps are unknown.`]
      : [];
  const isTooSmall = halves.length === 1 && halves.flat().length <= 2 && faults.length === 0;
  const outage =
    "With fewer than three voters, each restart of a voter is an outage. To accept that, use --wait alone.";
  return [short, ...faults, ...(isTooSmall ? [outage] : [])];
}

/** The members that are about to vote count as missing, so that a script does not go on in the middle of a join. */
function obstaclesToHealth({ members, operation, policy }: ClusterStatusResponse, faults: readonly string[]): string[] {
  const pending = members.filter((row) => row.role === "pending-voter" || waitsForVote(row));
  const waitOf = (row: MemberHealth): string => `waits for its vote${row.callError && `: ${voteWaitCause(row)}`}`;
  return [
    ...faults,
    ...pending.map((row) => `${nameOrId(row)} ${row.state === "healthy" ? waitOf(row) : `is ${row.state}`}.`),
    ...(operation === "" ? [] : [`Operation ${operation} is running.`]),
    ...(operation === "" && policy?.next && policy.inMs === 0 ? [`The policy is about to act: ${policy.next}.`] : []),
  ];
}

export function judgeGate(facts: GateFacts): GateVerdict {
  const { status, words } = facts;
  const voters = status.members.filter((row) => row.role === "voter" && !isMeantBy(words, row));
  const sentences = (rows: readonly MemberHealth[]): string[] =>
    rows.flatMap((row) => {
      const fault = faultOf(row, facts);
      return fault === undefined ? [] : `${row.name || hexId(row.id)} ${fault}.`;
    });
  const ofCluster = clusterFault(status);
  if (ofCluster !== "")
    return {
      counted: [],
      obstacles: [ofCluster, ...sentences(voters.filter(({ state }) => state !== "healthy")).sort()],
    };
  const counted = voters.filter((row) => faultOf(row, facts) === undefined);
  const faults = sentences(voters).sort();
  const obstacles = words.length > 0 ? obstaclesToStop(facts, counted, faults) : obstaclesToHealth(status, faults);
  return { counted: layoutNamesOf(counted), obstacles };
}
