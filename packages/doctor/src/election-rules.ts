/** Finds leaders that are lost again and again, and the machine that causes it. */
import { type LeaderLoss, slowCauses } from "@quorate/api";
import { counted, type Finding, groupsOf, type Step, warning } from "./finding.ts";
import { ageSecondsOf, type Observation, type ObservedMember } from "./observation.ts";
import type { RuleContext } from "./rule-context.ts";
import { lacksCpu, slownessSteps } from "./slowness-rules.ts";

const lossesMin = 3;
const windowMs = 300_000;
/** A series has ended when no loss has followed for this time, and for twice its mean interval. */
const calmMsMin = 30_000;
/** etcd counts leadership transfers too, and tells no times. So it needs more changes, in a process that is this young. */
const ofEtcd = { changesMin: 5, ageSecondsMax: 120 } as const;

/** Returns the losses if they are a series that may go on. */
function seriesOf(losses: readonly LeaderLoss[]): readonly LeaderLoss[] {
  const firstMs = losses.at(-lossesMin)?.agoMs;
  const lastMs = losses.at(-1)?.agoMs ?? 0;
  if (firstMs === undefined) return [];
  return lastMs <= Math.max(calmMsMin, (2 * (firstMs - lastMs)) / (lossesMin - 1)) ? losses : [];
}

/** Leaves out the leaders that have stopped or restarted, because other findings are about those. */
function lossesOf(observation: Observation, { view }: ObservedMember): LeaderLoss[] {
  return (view?.health?.leaderLosses ?? []).filter(({ leader, agoMs, leaderlessMs }) => {
    const former = observation.members.find(({ id }) => id === leader);
    if (former === undefined || agoMs > windowMs || former.peers.some(({ isRefused }) => isRefused)) return false;
    return 1000 * ageSecondsOf(observation, former.view) > agoMs + leaderlessMs;
  });
}

const secondsOf = (losses: readonly LeaderLoss[]): number => Math.ceil((losses[0]?.agoMs ?? 0) / 1000);
const leaderlessMsOf = (losses: readonly LeaderLoss[]): number =>
  losses.reduce((sum, one) => sum + one.leaderlessMs, 0);

/** The others elect a leader at once. A member that is cut off waits until its link is back. */
function cutOffMember(observation: Observation): { member: ObservedMember; evidence: string } | undefined {
  const [worst, second] = observation.members
    .map((member) => ({ member, losses: lossesOf(observation, member) }))
    .sort((a, b) => leaderlessMsOf(b.losses) - leaderlessMsOf(a.losses));
  if (worst === undefined || second === undefined) return undefined;
  const { member, losses } = worst;
  const ms = leaderlessMsOf(losses);
  // A learner cannot tell a leadership transfer from an election.
  const telling = losses.filter(({ isElection }) => member.role === "voter" || !isElection);
  if (seriesOf(telling).length === 0 || ms < 1000 + 3 * leaderlessMsOf(second.losses)) return undefined;
  const times = `${losses.length} times in the last ${secondsOf(losses)} s`;
  return { member, evidence: `${member.label} had no leader ${times}, for ${Math.round(ms / 1000)} s in all` };
}

function changesOfEtcd({ observation, earlier }: RuleContext): string | undefined {
  const { members } = observation;
  if (members.some(({ view }) => view?.metrics?.value("quorate_member_slow") !== undefined)) return undefined;
  const changesAt = (one: ObservedMember | undefined): number | undefined =>
    one?.view?.metrics?.value("etcd_server_leader_changes_seen_total");
  const first = earlier.find(({ wallMs }) => observation.wallMs - wallMs <= calmMsMin);
  const texts = members.flatMap((member) => {
    const all = changesAt(member) ?? 0;
    const watched = all - (changesAt(first?.members.find(({ id }) => id === member.id)) ?? all);
    if (watched >= lossesMin) return `${member.label} has seen ${watched} new leaders while doctor watched`;
    const seconds = Math.ceil(ageSecondsOf(observation, member.view));
    const isFrequent = all > ofEtcd.changesMin && seconds <= ofEtcd.ageSecondsMax;
    return isFrequent ? `${member.label} has seen ${all - 1} new leaders in the last ${seconds} s` : [];
  });
  return 2 * texts.length > members.length ? texts[0] : undefined;
}

function frequentElections(c: RuleContext, suspect: ObservedMember | undefined, evidence: readonly string[]): Finding {
  const causes = c.observation.members.flatMap((member) => slownessSteps(c, member));
  const network: Step = {
    text: `Check the network between ${suspect === undefined ? "the members" : `${suspect.label} and the others`} for outages and lost packets, and the machines for pauses.`,
  };
  return warning("frequent-elections", suspect?.label ?? "", {
    title: "the cluster loses its leader again and again, and requests wait for each election",
    evidence,
    steps: [
      ...(causes.length > 0 ? causes : [network]),
      {
        text: "Raise --election-timeout on all members above the longest outage.",
        onlyIf: "short outages are normal there",
      },
    ],
  });
}

export function electionFindings(c: RuleContext): Finding[] {
  const { observation } = c;
  const [elections = []] = observation.members
    .filter(({ role }) => role === "voter")
    .map((member) => seriesOf(lossesOf(observation, member).filter(({ isElection }) => isElection)))
    .sort((a, b) => b.length - a.length);
  const cutOff = cutOffMember(observation);
  if (elections.length > 0) {
    const losers = groupsOf(elections, ({ leader }) => leader).flatMap((same) =>
      observation.members.filter(({ id }) => id === same[0].leader).map((member) => ({ member, count: same.length })),
    );
    const usual = losers.find(({ count }) => count >= 0.75 * elections.length);
    const evidence = [
      `${elections.length} elections in the last ${secondsOf(elections)} s`,
      ...losers.map(({ member, count }) => `${member.label} has lost the leadership ${counted(count, "time")}`),
      ...(cutOff === undefined ? [] : [cutOff.evidence]),
    ];
    return [frequentElections(c, (cutOff ?? usual)?.member, evidence)];
  }
  if (cutOff !== undefined && !lacksCpu(cutOff.member)) {
    const { label } = cutOff.member;
    const title = `the network between ${label} and the leader fails again and again, so its clients wait`;
    const steps = [{ text: slowCauses.network.advice, on: label }];
    return [warning("link-flapping", label, { title, evidence: [cutOff.evidence], steps })];
  }
  const changes = changesOfEtcd(c);
  return changes === undefined ? [] : [frequentElections(c, undefined, [changes])];
}
