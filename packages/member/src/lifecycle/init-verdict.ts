/** Decides from the reports of all machines what `quorate init` does. */
import { type At, clustersIn, ofKind, type SeenCluster, type WaitingReport } from "./reports.ts";

export type InitVerdict =
  /** Sorted by name. */
  | { readonly kind: "found"; readonly machines: readonly At<WaitingReport>[] }
  | { readonly kind: "exists"; readonly cluster: SeenCluster }
  /** Another init has decided, and the machines are writing their directories. */
  | { readonly kind: "starting" }
  | { readonly kind: "two-clusters"; readonly clusters: readonly SeenCluster[] }
  /** These machines may have the data of a cluster. */
  | { readonly kind: "silent"; readonly reports: readonly At[] }
  | { readonly kind: "not-empty" | "same-name" | "same-url"; readonly machines: readonly At<WaitingReport>[] }
  /** Only this machine knows whether an earlier init has decided. */
  | { readonly kind: "undecided"; readonly name: string };

/** @param contacts each of them must answer. Other silent URLs come from the lists of the machines, which may be old. */
export function decideInit(contacts: readonly string[], reports: readonly At[]): InitVerdict {
  const clusters = clustersIn(reports);
  if (clusters.length > 1) return { kind: "two-clusters", clusters };
  if (clusters[0] !== undefined) return { kind: "exists", cluster: clusters[0] };
  const machines = ofKind(reports, "waiting").sort((a, b) => (a.name < b.name ? -1 : 1));
  if (machines.some(({ pledge }) => pledge?.isDecided)) return { kind: "starting" };
  const used = machines.filter(({ condition }) => condition !== "empty");
  if (used.length > 0) return { kind: "not-empty", machines: used };
  const silent = ofKind(reports, "silent").filter(({ url }) => contacts.includes(url));
  if (silent.length > 0 || machines.length === 0) return { kind: "silent", reports: silent };
  const sharing = (isSame: (a: WaitingReport, b: WaitingReport) => boolean): At<WaitingReport>[] =>
    machines.filter((one) => machines.some((other) => other !== one && isSame(one, other)));
  const namesakes = sharing((a, b) => a.name === b.name);
  if (namesakes.length > 0) return { kind: "same-name", machines: namesakes };
  const neighbours = sharing((a, b) => a.peerUrls.some((url) => b.peerUrls.includes(url)));
  if (neighbours.length > 0) return { kind: "same-url", machines: neighbours };
  const deciders = machines.flatMap(({ pledge }) => pledge?.founders[0]?.name ?? []);
  const name = deciders.find((decider) => !machines.some((one) => one.name === decider));
  return name === undefined ? { kind: "found", machines } : { kind: "undecided", name };
}
