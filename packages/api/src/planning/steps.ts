/**
 * Orders the steps from the present members to the wanted ones.
 *
 * ```
 *   joint    add learners ─▶ catch up ─▶ move the leader ─▶ enter joint ─▶ leave joint ─▶ remove learners
 *   single   remove learners and dead voters ─▶ ( add a learner ─▶ catch up ─▶ the safest promotion or removal )*
 * ```
 *
 * A member whose peer URL a new one takes is removed before that addition. Edits that are done already give no steps. So
 * the first step is always the next one, and an executor needs no memory.
 */
import { invariant, type MemberId, noMember, plural } from "@quorate/base";
import { halvesOf } from "../cluster-status.ts";
import type { PlanStep } from "../gen/quorate.gen.ts";
import { hasQuorum, toleranceOf } from "../tolerance.ts";
import { isAddition } from "./edits.ts";
import { type Layout, type LayoutMember, nameOrId, namesOf, stateOf } from "./layout.ts";
import type { KnownEdit, StepAction } from "./states.ts";

export interface Step extends PlanStep {
  action: StepAction;
  /** The edits that the step serves. */
  readonly edits: readonly KnownEdit[];
  /** Whether the healthy voters are a quorum after the step. */
  readonly keepsQuorum: boolean;
}

const isReversible: Readonly<Record<StepAction, boolean>> = {
  "add-learner": true,
  "catch-up": true,
  "move-leader": true,
  "enter-joint": false,
  "leave-joint": false,
  promote: false,
  remove: false,
};

/** A member while the steps are played through. */
type Piece = { -readonly [Key in keyof LayoutMember]: LayoutMember[Key] } & { readonly edit: KnownEdit | undefined };

const isVoter = ({ role }: Piece): boolean => role === "voter";
const isRemoved = ({ edit }: Piece): boolean => edit?.action === "remove";
const gainsVote = (piece: Piece): boolean =>
  !isVoter(piece) && (piece.edit?.action === "add" || piece.edit?.action === "promote");
const losesVote = (piece: Piece): boolean => isVoter(piece) && (isRemoved(piece) || piece.edit?.action === "demote");
const list = (pieces: readonly Piece[]): string => namesOf(pieces).join(", ");

/** A number that is higher for a configuration that survives more. Negative without a quorum. */
function scoreOf(pieces: readonly Piece[]): number {
  const { members, zones } = toleranceOf(halvesOf(pieces));
  return hasQuorum(halvesOf(pieces)) ? members * 1000 + zones : -1;
}

class Planner {
  readonly steps: Step[] = [];
  #pieces: Piece[];
  #leader: MemberId;
  readonly #edits: readonly KnownEdit[];
  /** The additions that are not made yet. */
  readonly #additions: KnownEdit[];
  readonly #caughtUp: Set<Piece> = new Set();

  constructor({ members, leader }: Layout, edits: readonly KnownEdit[]) {
    this.#edits = edits;
    this.#leader = leader;
    this.#pieces = members.map((member) => {
      const edit = edits.find(({ id }) => id === member.id);
      return { ...member, edit, name: edit !== undefined && isAddition(edit) ? this.#newName(edit) : member.name };
    });
    this.#additions = edits.filter((edit) => isAddition(edit) && !members.some(({ id }) => id === edit.id));
  }

  get #isJoint(): boolean {
    return this.#pieces.some(({ half }) => half !== "");
  }

  #newName(edit: KnownEdit): string {
    const isReused = this.#edits.some((other) => other !== edit && other.member === edit.member);
    return isReused ? `${edit.member} (new)` : edit.member;
  }

  #note(action: StepAction, description: string, about: readonly Piece[]): void {
    const mayBeJoint = action === "enter-joint" || action === "move-leader";
    invariant(mayBeJoint || !this.#isJoint, "a plan changes members inside a joint configuration", () => ({ action }));
    const state = stateOf(this.#pieces);
    this.steps.push({
      ...state,
      action,
      description,
      mustBeUp: action === "catch-up" ? [...state.mustBeUp, ...namesOf(about)] : state.mustBeUp,
      reversible: isReversible[action],
      edits: about.flatMap(({ edit }) => edit ?? []),
      keepsQuorum: scoreOf(this.#pieces) >= 0,
    });
  }

  #freeUrlsOf({ peerUrls }: KnownEdit): void {
    const holds = (piece: Piece): boolean => isRemoved(piece) && piece.peerUrls.some((url) => peerUrls.includes(url));
    for (const holder of this.#pieces.filter(holds)) this.#remove(holder);
  }

  #add(edit: KnownEdit): void {
    this.#freeUrlsOf(edit);
    const piece: Piece = { ...edit, name: this.#newName(edit), role: "learner", half: "", isHealthy: false, edit };
    this.#pieces.push(piece);
    this.#note("add-learner", `add ${nameOrId(piece)} as a learner`, [piece]);
  }

  #catchUp(learners: readonly Piece[]): void {
    const behind = learners.filter((piece) => !this.#caughtUp.has(piece));
    if (behind.length === 0) return;
    for (const piece of behind) {
      piece.isHealthy = true;
      this.#caughtUp.add(piece);
    }
    this.#note("catch-up", `wait until ${list(behind)} ${plural(behind.length, "has", "have")} caught up`, behind);
  }

  /** Without a voter that can take over, a later step moves the leader. */
  #moveLeaderFrom(leaving: readonly Piece[]): void {
    const leader = leaving.find(({ id }) => id === this.#leader && id !== noMember);
    const heirs = this.#pieces.filter((piece) => isVoter(piece) && piece.isHealthy && !leaving.includes(piece));
    if (leader === undefined || heirs.length === 0) return;
    this.#leader = noMember;
    this.#note("move-leader", `hand over the leadership of ${nameOrId(leader)}`, [leader]);
  }

  #remove(piece: Piece): void {
    invariant(isRemoved(piece), "a plan removes a member that no edit removes", () => ({ id: piece.id }));
    this.#moveLeaderFrom([piece]);
    this.#pieces = this.#pieces.filter((other) => other !== piece);
    this.#note("remove", `remove ${nameOrId(piece)}`, [piece]);
  }

  #giveVote(piece: Piece, half: "incoming" | ""): void {
    invariant(gainsVote(piece), "a plan gives a vote that no edit asks for", () => ({ id: piece.id }));
    invariant(this.#caughtUp.has(piece), "a plan gives a vote before the catch-up", () => ({ id: piece.id }));
    Object.assign(piece, { role: "voter", half });
  }

  #promote(piece: Piece): void {
    this.#giveVote(piece, "");
    this.#note("promote", `give ${nameOrId(piece)} a vote`, [piece]);
  }

  #removeLearners(): void {
    for (const piece of this.#pieces.filter((one) => isRemoved(one) && !isVoter(one))) this.#remove(piece);
  }

  #newLearners(): Piece[] {
    return this.#pieces.filter((piece) => !isVoter(piece) && piece.edit?.action === "add-learner");
  }

  #changeVoters(): void {
    const gaining = this.#pieces.filter(gainsVote);
    const losing = this.#pieces.filter(losesVote);
    const [first, second] = [...gaining, ...losing];
    if (first === undefined) return;
    if (second === undefined && gainsVote(first)) return this.#promote(first);
    // A running member needs the joint configuration also alone, because it sends its clients away meanwhile.
    if (second === undefined && isRemoved(first) && !first.isHealthy) return this.#remove(first);
    this.#moveLeaderFrom(losing);
    for (const piece of gaining) this.#giveVote(piece, "incoming");
    for (const piece of losing) piece.half = "outgoing";
    this.#note("enter-joint", "enter the joint configuration", [...gaining, ...losing]);
    this.#leaveJoint();
  }

  #leaveJoint(): void {
    const losing = this.#pieces.filter(({ half }) => half === "outgoing");
    this.#moveLeaderFrom(losing);
    for (const piece of losing) piece.role = "learner";
    for (const piece of this.#pieces) piece.half = "";
    const removed = losing.filter(isRemoved);
    const demoted = losing.filter((piece) => !isRemoved(piece));
    this.#pieces = this.#pieces.filter((piece) => !removed.includes(piece));
    const effects = [
      ...(removed.length === 0 ? [] : [`; remove ${list(removed)}`]),
      ...(demoted.length === 0 ? [] : [`; demote ${list(demoted)}`]),
    ];
    this.#note("leave-joint", `leave it${effects.join("")}`, losing);
  }

  jointly(): void {
    if (this.#isJoint) this.#leaveJoint();
    for (const edit of this.#additions) this.#freeUrlsOf(edit);
    for (const edit of this.#additions) this.#add(edit);
    this.#catchUp([...this.#pieces.filter(gainsVote), ...this.#newLearners()]);
    this.#changeVoters();
    this.#removeLearners();
  }

  /** etcd has one place for a learner, and adds none while a voter is down. */
  singly(): void {
    if (this.#isJoint) this.#leaveJoint();
    this.#removeLearners();
    for (const piece of this.#pieces.filter((one) => isRemoved(one) && !one.isHealthy)) this.#remove(piece);
    const voters = this.#additions.filter(({ action }) => action === "add");
    for (;;) {
      const next = this.#pieces.some(gainsVote) ? undefined : voters.shift();
      if (next !== undefined) this.#add(next);
      this.#catchUp(this.#pieces.filter(gainsVote));
      const safest = this.#safestChange();
      if (safest === undefined) break;
      if (gainsVote(safest)) this.#promote(safest);
      else this.#remove(safest);
    }
    for (const edit of this.#additions) if (edit.action === "add-learner") this.#add(edit);
    this.#catchUp(this.#newLearners());
  }

  /** Asserts that the steps lead to the wanted members. */
  verify(): void {
    invariant(!this.#isJoint, "a plan ends in a joint configuration");
    invariant(!this.#pieces.some(gainsVote), "a plan leaves out a promotion");
    invariant(!this.#pieces.some(isRemoved), "a plan leaves out a removal");
    const isAdded = (addition: KnownEdit): boolean => this.#pieces.some(({ edit }) => edit === addition);
    invariant(this.#additions.every(isAdded), "a plan leaves out an addition");
  }

  /** Of equally safe changes, promotions come first, and the leader goes last. */
  #safestChange(): Piece | undefined {
    const leaving = this.#pieces.filter(isRemoved);
    leaving.sort((a, b) => Number(a.id === this.#leader) - Number(b.id === this.#leader));
    const scoreAfter = (piece: Piece): number => {
      const others = this.#pieces.filter((other) => other !== piece);
      return scoreOf(isRemoved(piece) ? others : [...others, { ...piece, role: "voter" }]);
    };
    return [...this.#pieces.filter(gainsVote), ...leaving].sort((a, b) => scoreAfter(b) - scoreAfter(a))[0];
  }
}

/** Returns the steps that are left. @param edits from `resolveEdits`. Single steps cannot demote. */
export function stepsFor(layout: Layout, edits: readonly KnownEdit[]): Step[] {
  const planner = new Planner(layout, edits);
  if (layout.isSingleSteps) planner.singly();
  else planner.jointly();
  planner.verify();
  return planner.steps;
}

/** Returns how many of the planned steps are done. The steps that are left can differ from the planned ones. */
export function stepsDone(planned: readonly PlanStep[], left: readonly PlanStep[]): number {
  const positions = left.map((next) => planned.findIndex(({ description }) => description === next.description));
  return positions.find((at) => at >= 0) ?? planned.length;
}
