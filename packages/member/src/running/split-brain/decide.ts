/** Turns the rulings for pairs of cards into the next step of one member. */
import { byNewestLog, type Handshake, showsQuorum } from "../../asking/handshake.ts";
import { hasDivergentWrites, rulingOf } from "./recovery-rules.ts";

export interface SideFacts {
  readonly own: Handshake;
  /** The members of the own side that have just been heard. */
  readonly allies: readonly Handshake[];
  /** The members of other sides that have just been heard. `isConfirmed`: a quorum has confirmed its state. */
  readonly met: readonly { readonly handshake: Handshake; readonly isConfirmed: boolean }[];
  /** The last cards of all members of other sides that still matter, also of those that are off. */
  readonly remembered: readonly Handshake[];
  /** Whether each member of the own side has answered, or has failed to, since the other side was met. */
  readonly hasAskedAllies: boolean;
}

export type SideStep =
  /** `abstain`: the member elects no leader, because it is about to join the other side. */
  | { readonly kind: "stay" | "abstain" }
  | { readonly kind: "stop" | "join"; readonly other: Handshake }
  /** The member has stopped, but its side goes on. */
  | { readonly kind: "resume"; readonly ally: Handshake };

/** A member that lags may lack the writes, the removal or the choice that decides. So the newest log speaks for its side. */
function speakerOf({ own, allies }: SideFacts): Handshake {
  const order = (a: Handshake, b: Handshake): number =>
    byNewestLog(a, b) || Number(a.branch.isStopped) - Number(b.branch.isStopped) || b.applied - a.applied;
  return [own, ...allies].toSorted(order)[0] ?? own;
}

function stepAgainst(
  facts: SideFacts,
  speaker: Handshake,
  { handshake: other, isConfirmed }: SideFacts["met"][number],
): SideStep {
  const { own, hasAskedAllies } = facts;
  const ruling = rulingOf(own, other);
  if (ruling?.loser !== own) return { kind: "stay" };
  const ofSpeaker = ruling.rule === "dropped" ? ruling : (rulingOf(speaker, other) ?? ruling);
  if (ofSpeaker.loser === other) return { kind: "stay" };
  const fate = ruling.outcome === "joins" ? ofSpeaker.outcome : ruling.outcome;
  if (fate !== "joins") return fate === "stops" ? { kind: "stop", other } : { kind: "stay" };
  if (isConfirmed && (hasAskedAllies || ruling.rule === "dropped")) return { kind: "join", other };
  // It cannot join yet. A write here would part the sides for good.
  if (ruling.rule !== "dropped" && !hasDivergentWrites(other, own)) return { kind: "stay" };
  return hasAskedAllies || showsQuorum(own) ? { kind: "stop", other } : { kind: "abstain" };
}

function goesOn(speaker: Handshake, remembered: readonly Handshake[]): boolean {
  const rulings = remembered.flatMap((other) => rulingOf(speaker, other) ?? []);
  if (speaker.branch.isStopped || rulings.some(({ loser }) => loser === speaker)) return false;
  // The side may need this member for its quorum.
  return showsQuorum(speaker) || (rulings.length > 0 && rulings.every(({ rule }) => rule === "removed"));
}

export function decideSideStep(facts: SideFacts): SideStep {
  const speaker = speakerOf(facts);
  const steps = facts.met.map((other) => stepAgainst(facts, speaker, other));
  const first = (kind: SideStep["kind"]): SideStep | undefined => steps.find((step) => step.kind === kind);
  if (!facts.own.branch.isStopped) return first("join") ?? first("stop") ?? first("abstain") ?? { kind: "stay" };
  return first("join") ?? (goesOn(speaker, facts.remembered) ? { kind: "resume", ally: speaker } : { kind: "stay" });
}
