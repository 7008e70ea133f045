/** The decisions of the chart's jobs. */
import type { MemberHealth } from "@quorate/api";

export interface FoundingFacts {
  /** The cluster that this release has had. */
  readonly foundedId: string | undefined;
  /** The cluster that the user gives up, or empty. So a permission that stays in the values counts only once. */
  readonly replacedId: string;
}

/** Decides whether pods that are all empty may found a cluster. */
export const mayFound = ({ foundedId, replacedId }: FoundingFacts): boolean =>
  foundedId === undefined || foundedId === replacedId;

export type Member = Pick<MemberHealth, "id" | "peerUrls" | "role" | "state" | "isSpare" | "isStandby">;

export interface ShrinkFacts {
  /** Of the StatefulSet. */
  readonly name: string;
  /** The host of a pod is `NAME-ORDINAL.DOMAIN`. */
  readonly domain: string;
  readonly replicas: number;
  /** Undefined before the installation. */
  readonly replicasNow: number | undefined;
  /** Undefined if no quorum has answered. */
  readonly members: readonly Member[] | undefined;
}

export type ShrinkVerdict =
  | { readonly kind: "nothing" | "no-quorum" }
  | { readonly kind: "apply"; readonly remove: readonly Member[]; readonly promote: readonly Member[] };

export function decideShrink({ name, domain, replicas, replicasNow = 0, members }: ShrinkFacts): ShrinkVerdict {
  // An upgrade that stops no pod may be the repair.
  if (members === undefined) return { kind: replicas < replicasNow ? "no-quorum" : "nothing" };
  // A member that has never started has no name yet.
  const isSurplus = (url: string): boolean => {
    const [, set, ordinal, rest] = /\/\/([^.]+)-(\d+)\.(.+):\d+$/.exec(url) ?? [];
    return set === name && rest === domain && Number(ordinal) >= replicas;
  };
  const remove = members.filter(({ peerUrls }) => peerUrls.some(isSurplus));
  if (remove.length === 0) return { kind: "nothing" };
  const staying = members.filter((member) => !remove.includes(member));
  const votersIn = (some: readonly Member[]): number => some.filter(({ role }) => role === "voter").length;
  const spares = staying.filter(({ isSpare, isStandby, state }) => isSpare && !isStandby && state === "healthy");
  // Spares take over the votes in the same change, up to an odd number.
  const possible = Math.min(votersIn(members), votersIn(staying) + spares.length);
  const wanted = possible % 2 === 1 ? possible : possible - 1;
  return { kind: "apply", remove, promote: spares.slice(0, Math.max(0, wanted - votersIn(staying))) };
}
