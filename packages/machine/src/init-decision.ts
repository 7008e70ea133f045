/** Decides from the reports of all machines what `quorate init` does. */
import { toleranceOf } from "@quorate/api";
import { type ReportFromUrl, clustersIn, ofKind, type SeenCluster, type WaitingReport } from "@quorate/member";
import { largestOdd, spread, votersDefault } from "@quorate/datadir";
import { allSeedPeers, isAtOneOf, formerCluster, withoutNeighbours } from "./belonging.ts";

export type InitDecision =
  /** `machines` are in the order in which they are reserved. `voters` are some of them, sorted by name. */
  | {
      readonly kind: "bootstrap";
      readonly machines: readonly ReportFromUrl<WaitingReport>[];
      readonly voters: readonly ReportFromUrl<WaitingReport>[];
    }
  | { readonly kind: "only-standbys" }
  | { readonly kind: "exists"; readonly cluster: SeenCluster }
  /** Another init has decided, and the machines are writing their directories. */
  | { readonly kind: "starting" }
  | { readonly kind: "two-clusters"; readonly clusters: readonly SeenCluster[] }
  | { readonly kind: "former-cluster"; readonly url: string }
  /** These machines may have the data of a cluster. */
  | { readonly kind: "silent"; readonly reports: readonly ReportFromUrl[] }
  | {
      readonly kind: "not-empty" | "same-name" | "same-url";
      readonly machines: readonly ReportFromUrl<WaitingReport>[];
    }
  /** Only this machine knows whether an earlier init has decided. */
  | { readonly kind: "undecided"; readonly name: string };

/** True if init should ask again. The machine that decides another init is silent while it becomes a member. */
export const mayPass = ({ kind }: InitDecision): boolean =>
  kind === "silent" || kind === "starting" || kind === "undecided";

/** Chooses an odd number of voters. It takes two fewer if the cluster can then lose more zones. */
function chooseVoters(machines: readonly ReportFromUrl<WaitingReport>[]): ReportFromUrl<WaitingReport>[] {
  const near = machines.filter(({ isStandby }) => !isStandby);
  const zonesOf = (voters: readonly WaitingReport[]): number =>
    toleranceOf([voters.map(({ zone }) => ({ zone, isHealthy: true }))]).zones;
  const most = spread([], near, largestOdd(Math.min(votersDefault, near.length)));
  const fewer = most.slice(0, -2);
  const voters = zonesOf(fewer) > zonesOf(most) ? fewer : most;
  return machines.filter((one) => voters.includes(one));
}

/**
 * Each seed peer of the command and of the waiting machines must answer.
 *
 * @param isEvicted tells whether the operator has named a URL in `--without`.
 */
export function decideInit(
  given: readonly string[],
  all: readonly ReportFromUrl[],
  isEvicted: (url: string) => boolean,
): InitDecision {
  const seedPeers = allSeedPeers(given, all);
  const listed = ofKind(all, "waiting").filter((one) => isAtOneOf(one, seedPeers));
  const reservedId = listed.flatMap(({ reservation }) => reservation?.initialMembers ?? []);
  const isMeant = (one: ReportFromUrl<WaitingReport>): boolean =>
    listed.includes(one) || reservedId.some(({ name, peerUrls }) => name === one.name && isAtOneOf(one, peerUrls));
  const reports = withoutNeighbours([{ peers: seedPeers }, ...listed], all).filter(
    (one) => one.kind !== "waiting" || isMeant(one),
  );
  const clusters = clustersIn(reports);
  if (clusters.length > 1) return { kind: "two-clusters", clusters };
  if (clusters[0] !== undefined) return { kind: "exists", cluster: clusters[0] };
  const machines = ofKind(reports, "waiting").sort((a, b) => (a.name < b.name ? -1 : 1));
  if (machines.some(({ reservation }) => reservation?.isDecided)) return { kind: "starting" };
  const caller = formerCluster(
    machines.flatMap(({ peerUrls }) => peerUrls),
    all,
  );
  if (caller !== undefined) return { kind: "former-cluster", url: caller.url };
  const used = machines.filter(({ condition }) => condition !== "empty");
  if (used.length > 0) return { kind: "not-empty", machines: used };
  const silent = ofKind(reports, "silent").filter(
    ({ url }) => seedPeers.includes(url) && !isEvicted(url) && !machines.some(({ peerUrls }) => peerUrls.includes(url)),
  );
  if (silent.length > 0 || machines.length === 0) return { kind: "silent", reports: silent };
  const sharing = (isSame: (a: WaitingReport, b: WaitingReport) => boolean): ReportFromUrl<WaitingReport>[] =>
    machines.filter((one) => machines.some((other) => other !== one && isSame(one, other)));
  const namesakes = sharing((a, b) => a.name === b.name);
  if (namesakes.length > 0) return { kind: "same-name", machines: namesakes };
  const neighbours = sharing((a, b) => a.peerUrls.some((url) => b.peerUrls.includes(url)));
  if (neighbours.length > 0) return { kind: "same-url", machines: neighbours };
  const deciders = machines.flatMap(({ reservation }) => reservation?.initialMembers[0]?.name ?? []);
  const name = deciders.find((decider) => !machines.some((one) => one.name === decider));
  if (name !== undefined) return { kind: "undecided", name };
  const voters = chooseVoters(machines);
  if (voters.length === 0) return { kind: "only-standbys" };
  // Reserve the decider of an earlier init first. The others must keep their reservations until it can no longer
  // decide.
  const couldDecide = (one: WaitingReport): number => Number(one.reservation?.initialMembers[0]?.name === one.name);
  return { kind: "bootstrap", machines: machines.toSorted((a, b) => couldDecide(b) - couldDecide(a)), voters };
}
