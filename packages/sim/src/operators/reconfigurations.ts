import { type ApplyRequest, type MemberEdit, newApplyRequest, newMemberEdit, type Operation } from "@quorate/api";
import { hexId } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { MemberRecord } from "@quorate/state";
import { OperationOutcomes } from "../invariants/operation-outcomes.ts";
import type { SimNode } from "../machine/node.ts";
import { RandomStream } from "../time/random-stream.ts";
import { EventKind } from "../time/scheduler.ts";
import type { World } from "../world.ts";

/** How many voters a change adds, and how many it removes: replacements, 1 to 3, 3 to 5, 5 to 3. */
const shapes = [
  [1, 1],
  [1, 1],
  [1, 1],
  [2, 2],
  [2, 0],
  [2, 0],
  [0, 2],
  [0, 1],
  [1, 0],
  [0, 0],
] as const;
const membersMax = 7;
/** The healing phase must see the end of an operation whose learner never starts. */
const waitTimeoutMs = 8000;

/** The phases of an operation, as the state of a member shows them. */
export type OperationPhase = "stored" | "learners" | "joint" | "left" | "ending";
export const operationPhases: readonly OperationPhase[] = ["stored", "learners", "joint", "left", "ending"];

export function phaseAt({ operations, stateMachine: { membership } }: Member): OperationPhase | undefined {
  const { running } = operations;
  const edits = running?.plan?.edits ?? [];
  if (running === undefined) return undefined;
  if (running.ending !== "") return "ending";
  if (membership.joint !== undefined) return "joint";
  if (edits.some(({ action, id }) => action === "add" && membership.get(id)?.isLearner === true)) return "learners";
  const isDone = ({ action, id }: MemberEdit): boolean =>
    action === "remove"
      ? membership.isRemoved(id)
      : membership.get(id)?.isLearner === (action === "demote" || action === "add-learner");
  return edits.every(isDone) ? "left" : "stored";
}

export interface ReconfigurationHost {
  follow(what: string, promise: Promise<unknown>): void;
  /** Returns a machine that starts when the cluster lists it. Undefined if there are too many. */
  newMachine(): SimNode | undefined;
  readonly finishing: boolean;
}

/** An operator who changes members with operations, repeats and cancels them, and kills members in their phases. */
export class Reconfigurations {
  readonly #world: World;
  readonly #host: ReconfigurationHost;
  readonly #random: RandomStream;
  readonly #outcomes: OperationOutcomes = new OperationOutcomes();
  readonly #checked: WeakMap<Member, { readonly changes: number; readonly joint: unknown }> = new WeakMap();
  #crashIn: OperationPhase | undefined;
  #count = 0;

  constructor(world: World, host: ReconfigurationHost) {
    this.#world = world;
    this.#host = host;
    this.#random = new RandomStream(world.plan.seed, "reconfigurations");
    if (world.plan.operators.includes("joint")) world.afterEvent.push(() => this.#afterEvent());
  }

  #afterEvent(): void {
    const world = this.#world;
    const node = world.nodes[world.scheduler.current?.number ?? -1];
    const member = node?.member;
    if (node === undefined || member === undefined) return;
    const { extension, membership } = member.stateMachine;
    const checked = this.#checked.get(member);
    if (world.hasOneLog && (checked?.changes !== extension.changes || checked.joint !== membership.joint)) {
      this.#checked.set(member, { changes: extension.changes, joint: membership.joint });
      this.#outcomes.onMember(member);
    }
    if (this.#crashIn === undefined || this.#host.finishing || !member.isLeader || phaseAt(member) !== this.#crashIn)
      return;
    const victim = this.#random.chance(600) ? node : this.#random.pick(world.nodes);
    world.note(`${victim.name} is killed in the phase ${this.#crashIn}`);
    this.#crashIn = undefined;
    this.#soon(3000, () => victim.kill());
  }

  #soon(withinUs: number, action: () => void): void {
    this.#world.scheduler.after(this.#random.below(withinUs), EventKind.operator, undefined, () => {
      if (!this.#host.finishing) action();
    });
  }

  /** Asks `member` for a random change. */
  act(member: Member): void {
    const random = this.#random;
    const edits = this.#drawEdits(member);
    if (edits.length === 0) return;
    this.#count += 1;
    const request = { ...newApplyRequest(), id: `op${this.#count}`, edits, allowLowerTolerance: true, waitTimeoutMs };
    if (this.#world.plan.faults.length > 0 && random.chance(600)) this.#crashIn = random.pick(operationPhases);
    this.#apply(member, request);
    if (random.chance(400)) this.#atAnyMember(3_000_000, (other) => this.#apply(other, request));
    if (random.chance(300)) {
      this.#atAnyMember(1_500_000, (other) =>
        this.#follow(`cancel at ${other.options.name}`, other.operations.cancel(request.id)),
      );
    }
  }

  #atAnyMember(withinUs: number, action: (member: Member) => void): void {
    this.#soon(withinUs, () => {
      const member = this.#random.pickAny(this.#world.runningMembers());
      if (member !== undefined) action(member);
    });
  }

  #apply(member: Member, request: ApplyRequest): void {
    const text = request.edits.map((edit) => `${edit.action} ${edit.member}`).join(", ");
    this.#follow(`${request.id}: ${text} at ${member.options.name}`, member.operations.apply(request));
  }

  #follow(what: string, call: Promise<Operation>): void {
    const world = this.#world;
    const checked = call.then((operation) => {
      if (world.hasOneLog) world.guard(() => this.#outcomes.onSeen(operation));
    });
    this.#host.follow(what, checked);
  }

  #drawEdits(member: Member): MemberEdit[] {
    const random = this.#random;
    const members = member.stateMachine.membership.list();
    const voters = members.filter(({ isLearner }) => !isLearner);
    const [added, removed] = random.pick(shapes);
    // A second operation is refused, and its machines would be wasted.
    if (
      members.length + added > membersMax ||
      (member.operations.running !== undefined && added > 0 && random.chance(800))
    )
      return [];
    const edits: MemberEdit[] = [];
    const edit = (action: string, { id }: MemberRecord): void =>
      void edits.push({ ...newMemberEdit(), action, member: hexId(id) });
    const takeVoter = (): MemberRecord | undefined => {
      const leader = voters.findIndex(({ id }) => id === member.lead);
      return voters.splice(leader >= 0 && random.chance(400) ? leader : random.below(voters.length || 1), 1)[0];
    };
    for (let i = 0; i < removed + Number(added + removed === 0); i++) {
      const voter = takeVoter();
      if (voter !== undefined) edit(i >= removed || random.chance(150) ? "demote" : "remove", voter);
    }
    for (const learner of members)
      if (learner.isLearner && random.chance(600)) edit(random.pick(["promote", "promote", "remove"]), learner);
    for (let i = 0; i < added; i++) {
      const typo = { name: `typo${this.#count}-${i}`, url: `http://typo${this.#count}-${i}:2380` };
      const machine = random.chance(70) ? typo : this.#host.newMachine();
      if (machine !== undefined)
        edits.push({ ...newMemberEdit(), action: "add", member: machine.name, peerUrls: [machine.url] });
    }
    return edits;
  }
}
