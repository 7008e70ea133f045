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
import { invariant, type MemberId, noMember } from "@quorate/base";
import { halvesOf } from "../cluster-status.ts";
import type { PlanStep } from "../gen/quorate.gen.ts";
import { hasQuorum, toleranceOf } from "../tolerance.ts";
import { isSameStep, stepTexts } from "../wire-texts.ts";
import { isAddition } from "./edits.ts";
import { type Layout, type LayoutMember, nameOrId, layoutNamesOf, stateOf } from "./layout.ts";
import type { KnownEdit, StepAction } from "./states.ts";

export interface PlannedStep extends PlanStep {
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
type PlannedMember = { -readonly [Key in keyof LayoutMember]: LayoutMember[Key] } & {
  readonly edit: KnownEdit | undefined;
};

const isVoter = ({ role }: PlannedMember): boolean => role === "voter";
const isRemoved = ({ edit }: PlannedMember): boolean => edit?.action === "remove";
const gainsVote = (planned: PlannedMember): boolean =>
  !isVoter(planned) && (planned.edit?.action === "add" || planned.edit?.action === "promote");
const losesVote = (planned: PlannedMember): boolean =>
  isVoter(planned) && (isRemoved(planned) || planned.edit?.action === "demote");

/** A number that is higher for a configuration that survives more. Negative without a quorum. */
function scoreOf(present: readonly PlannedMember[]): number {
  const { members, zones } = toleranceOf(halvesOf(present));
  return hasQuorum(halvesOf(present)) ? members * 1000 + zones : -1;
}

class Planner {
  readonly steps: PlannedStep[] = [];
  #present: PlannedMember[];
  #leader: MemberId;
  readonly #edits: readonly KnownEdit[];
  /** The additions that are not made yet. */
  readonly #additions: KnownEdit[];
  readonly #caughtUp: Set<PlannedMember> = new Set();

  constructor({ members, leader }: Layout, edits: readonly KnownEdit[]) {
    this.#edits = edits;
    this.#leader = leader;
    this.#present = members.map((member) => {
      const edit = edits.find(({ id }) => id === member.id);
      return { ...member, edit, name: edit !== undefined && isAddition(edit) ? this.#newName(edit) : member.name };
    });
    this.#additions = edits.filter((edit) => isAddition(edit) && !members.some(({ id }) => id === edit.id));
  }

  get #isJoint(): boolean {
    return this.#present.some(({ half }) => half !== "");
  }

  #newName(edit: KnownEdit): string {
    const isReused = this.#edits.some((other) => other !== edit && other.member === edit.member);
    return isReused ? `${edit.member} (new)` : edit.member;
  }

  #note(action: StepAction, description: string, about: readonly PlannedMember[]): void {
    const mayBeJoint = action === "enter-joint" || action === "move-leader";
    invariant(mayBeJoint || !this.#isJoint, "a plan changes members inside a joint configuration", () => ({ action }));
    const state = stateOf(this.#present);
    this.steps.push({
      ...state,
      action,
      description,
      mustBeUp: action === "catch-up" ? [...state.mustBeUp, ...layoutNamesOf(about)] : state.mustBeUp,
      reversible: isReversible[action],
      edits: about.flatMap(({ edit }) => edit ?? []),
      keepsQuorum: scoreOf(this.#present) >= 0,
    });
  }

  #freeUrlsOf({ peerUrls }: KnownEdit): void {
    const holds = (planned: PlannedMember): boolean =>
      isRemoved(planned) && planned.peerUrls.some((url) => peerUrls.includes(url));
    for (const holder of this.#present.filter(holds)) this.#remove(holder);
  }

  #add(edit: KnownEdit): void {
    this.#freeUrlsOf(edit);
    const planned: PlannedMember = {
      ...edit,
      name: this.#newName(edit),
      role: "learner",
      half: "",
      isHealthy: false,
      edit,
    };
    this.#present.push(planned);
    this.#note("add-learner", stepTexts.addLearner(nameOrId(planned)), [planned]);
  }

  #catchUp(learners: readonly PlannedMember[]): void {
    const behind = learners.filter((planned) => !this.#caughtUp.has(planned));
    if (behind.length === 0) return;
    for (const planned of behind) {
      planned.isHealthy = true;
      this.#caughtUp.add(planned);
    }
    this.#note("catch-up", stepTexts.catchUp(layoutNamesOf(behind)), behind);
  }

  /** Without a voter that can take over, a later step moves the leader. */
  #moveLeaderFrom(leaving: readonly PlannedMember[]): void {
    const leader = leaving.find(({ id }) => id === this.#leader && id !== noMember);
    const successors = this.#present.filter(
      (planned) => isVoter(planned) && planned.isHealthy && !leaving.includes(planned),
    );
    if (leader === undefined || successors.length === 0) return;
    this.#leader = noMember;
    this.#note("move-leader", stepTexts.moveLeader(nameOrId(leader)), [leader]);
  }

  #remove(planned: PlannedMember): void {
    invariant(isRemoved(planned), "a plan removes a member that no edit removes", () => ({ id: planned.id }));
    this.#moveLeaderFrom([planned]);
    this.#present = this.#present.filter((other) => other !== planned);
    this.#note("remove", stepTexts.remove(nameOrId(planned)), [planned]);
  }

  #giveVote(planned: PlannedMember, half: "incoming" | ""): void {
    invariant(gainsVote(planned), "a plan gives a vote that no edit asks for", () => ({ id: planned.id }));
    invariant(this.#caughtUp.has(planned), "a plan gives a vote before the catch-up", () => ({ id: planned.id }));
    Object.assign(planned, { role: "voter", half });
  }

  #promote(planned: PlannedMember): void {
    this.#giveVote(planned, "");
    this.#note("promote", stepTexts.promote(nameOrId(planned)), [planned]);
  }

  #removeLearners(): void {
    for (const planned of this.#present.filter((one) => isRemoved(one) && !isVoter(one))) this.#remove(planned);
  }

  #newLearners(): PlannedMember[] {
    return this.#present.filter((planned) => !isVoter(planned) && planned.edit?.action === "add-learner");
  }

  #changeVoters(): void {
    const gaining = this.#present.filter(gainsVote);
    const losing = this.#present.filter(losesVote);
    const [first, second] = [...gaining, ...losing];
    if (first === undefined) return;
    if (second === undefined && gainsVote(first)) return this.#promote(first);
    // A running member needs the joint configuration also alone, because it sends its clients away meanwhile.
    if (second === undefined && isRemoved(first) && !first.isHealthy) return this.#remove(first);
    this.#moveLeaderFrom(losing);
    for (const planned of gaining) this.#giveVote(planned, "incoming");
    for (const planned of losing) planned.half = "outgoing";
    this.#note("enter-joint", stepTexts.enterJoint(), [...gaining, ...losing]);
    this.#leaveJoint();
  }

  #leaveJoint(): void {
    const losing = this.#present.filter(({ half }) => half === "outgoing");
    this.#moveLeaderFrom(losing);
    for (const planned of losing) planned.role = "learner";
    for (const planned of this.#present) planned.half = "";
    const removed = losing.filter(isRemoved);
    const demoted = losing.filter((planned) => !isRemoved(planned));
    this.#present = this.#present.filter((planned) => !removed.includes(planned));
    this.#note("leave-joint", stepTexts.leaveJoint(layoutNamesOf(removed), layoutNamesOf(demoted)), losing);
  }

  jointly(): void {
    if (this.#isJoint) this.#leaveJoint();
    for (const edit of this.#additions) this.#freeUrlsOf(edit);
    for (const edit of this.#additions) this.#add(edit);
    this.#catchUp([...this.#present.filter(gainsVote), ...this.#newLearners()]);
    this.#changeVoters();
    this.#removeLearners();
  }

  /** etcd allows one learner, and adds none while a voter is down. */
  singly(): void {
    if (this.#isJoint) this.#leaveJoint();
    this.#removeLearners();
    for (const planned of this.#present.filter((one) => isRemoved(one) && !one.isHealthy)) this.#remove(planned);
    const voters = this.#additions.filter(({ action }) => action === "add");
    for (;;) {
      const next = this.#present.some(gainsVote) ? undefined : voters.shift();
      if (next !== undefined) this.#add(next);
      this.#catchUp(this.#present.filter(gainsVote));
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
    invariant(!this.#present.some(gainsVote), "a plan leaves out a promotion");
    invariant(!this.#present.some(isRemoved), "a plan leaves out a removal");
    const isAdded = (addition: KnownEdit): boolean => this.#present.some(({ edit }) => edit === addition);
    invariant(this.#additions.every(isAdded), "a plan leaves out an addition");
  }

  /** Of equally safe changes, promotions come first, and the leader goes last. */
  #safestChange(): PlannedMember | undefined {
    const leaving = this.#present.filter(isRemoved);
    leaving.sort((a, b) => Number(a.id === this.#leader) - Number(b.id === this.#leader));
    const scoreAfter = (planned: PlannedMember): number => {
      const others = this.#present.filter((other) => other !== planned);
      return scoreOf(isRemoved(planned) ? others : [...others, { ...planned, role: "voter" }]);
    };
    return [...this.#present.filter(gainsVote), ...leaving].sort((a, b) => scoreAfter(b) - scoreAfter(a))[0];
  }
}

/** Returns the steps that are left. @param edits from `resolveEdits`. Single steps cannot demote. */
export function stepsFor(layout: Layout, edits: readonly KnownEdit[]): PlannedStep[] {
  const planner = new Planner(layout, edits);
  if (layout.isSingleSteps) planner.singly();
  else planner.jointly();
  planner.verify();
  return planner.steps;
}

/** Returns how many of the planned steps are done. The steps that are left can differ from the planned ones. */
export function stepsDone(planned: readonly PlanStep[], left: readonly PlanStep[]): number {
  const positions = left.map((next) => planned.findIndex((step) => isSameStep(step, next)));
  return positions.find((at) => at >= 0) ?? planned.length;
}
