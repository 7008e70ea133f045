/**
 * The steps between the states of a cluster. A state is a row with the number of each member's state, and then that of the
 * run's past.
 *
 * In a step, one member moves, or one request arrives. The answer arrives in the same step, or is lost.
 */
import { positionOfId } from "../model/changes.ts";
import type { ExploredMember } from "../model/explored-member.ts";
import { stuckQuorum } from "../model/healing.ts";
import type { MemberInput, Packet } from "../model/inputs.ts";
import type { Scope } from "../model/scope.ts";
import type { MemberView } from "./judge.ts";
import type { Keeper } from "./keepers.ts";
import { type NumberedMember, MemberStates, type Reaction } from "./member-states.ts";
import { allowanceFor, RunPasts } from "./run-pasts.ts";
import { rowAt, type SetChange, type StateSet, StateSets } from "./state-sets.ts";

export interface ClusterStep {
  /** The position of the member that moves. For a request, its packet names the members. */
  readonly at: number;
  readonly input: MemberInput;
  readonly isAnswered: boolean;
  readonly next: readonly number[];
}

/** Gets the result of a step: the next state of a member, and what follows that member in the rows. */
export type StepListener = (number: number, rest: StateSet, input: MemberInput, isAnswered: boolean) => void;

export class ClusterSteps {
  readonly members: MemberStates;
  readonly pasts: RunPasts;
  readonly sets: StateSets;
  readonly first: readonly number[];
  readonly #count: number;
  readonly #deliveries: Map<Packet, SetChange<Packet | undefined>> = new Map();
  readonly #sightings: Map<MemberView, SetChange<undefined>> = new Map();
  /** By the positions of the receiver and the sender. */
  readonly #requests: SetChange<Packet>[][];

  constructor(scope: Scope, keeper: Keeper) {
    this.#count = scope.members;
    this.members = new MemberStates(scope, keeper);
    this.sets = new StateSets(scope.members + 1);
    const states = this.members.first();
    this.pasts = new RunPasts(
      scope,
      states.map(({ view }) => view),
    );
    this.first = [...states.map(({ number }) => number), this.pasts.first];
    this.#requests = states.map((_, to) => states.map((__, from) => this.#sortingByRequest(from, to)));
  }

  /**
   * Takes the steps of one member, alone and with the members after it, from all rows that continue with `rest`.
   *
   * @param number of the member's state.
   */
  ofMember(number: number, rest: StateSet, listener: StepListener): void {
    const { members, sets } = this;
    const state = members.at(number);
    const at = rest.level - 1;
    const emit = (
      reaction: Reaction | undefined,
      after: StateSet | undefined,
      input: MemberInput,
      isAnswered: boolean,
    ): void => {
      if (reaction !== undefined && after !== undefined)
        listener(reaction.state.number, this.#judged(state, reaction, after), input, isAnswered);
    };

    for (const move of state.moves) {
      const allowance = allowanceFor(move, state.isStalled);
      const after = allowance === undefined ? rest : sets.split(rest, this.pasts.spending(allowance)).get(undefined);
      if (after !== undefined) emit(members.react(state, move), after, move, false);
    }

    for (const request of state.outbox) {
      if (positionOfId(request.to) < at) continue;
      for (const [answer, after] of sets.split(rest, this.#delivering(request))) {
        listener(number, after, request, false);
        if (answer !== undefined) emit(members.react(state, answer), after, request, true);
      }
    }

    for (let from = at + 1; from < this.#count; from++) {
      for (const [request, senders] of sets.split(rest, this.#requests[at]?.[from] as SetChange<Packet>)) {
        const reaction = members.react(state, request);
        emit(reaction, senders, request, false);
        if (reaction?.answer === undefined) continue;
        for (const after of sets.split(senders, this.#delivering(reaction.answer)).values())
          emit(reaction, after, request, true);
      }
    }
  }

  /** Returns the steps from one state. */
  from(row: readonly number[]): ClusterStep[] {
    const steps: ClusterStep[] = [];
    for (let at = 0; at < this.#count; at++) {
      this.ofMember(row[at] as number, this.sets.of(row.slice(at + 1)), (number, rest, input, isAnswered) => {
        steps.push({ at, input, isAnswered, next: [...row.slice(0, at), number, ...rowAt(rest, 0)] });
      });
    }
    return steps;
  }

  faultIn(row: readonly number[]): string | undefined {
    return this.pasts.faultIn(row[this.#count] as number);
  }

  /** Returns new copies of the members. */
  membersIn(row: readonly number[]): ExploredMember[] {
    return row.slice(0, this.#count).map((number) => this.members.load(number));
  }

  stuckQuorumIn(row: readonly number[]): string | undefined {
    return stuckQuorum(() => this.membersIn(row));
  }

  /** Shows a member's reaction to the judge, in each past of `rest`. */
  #judged(before: NumberedMember, { state: { view }, fault }: Reaction, rest: StateSet): StateSet {
    if (fault === undefined && view === before.view) return rest;
    const change =
      fault === undefined
        ? this.#sightings.getOrInsertComputed(view, () => this.pasts.seeing(view))
        : this.pasts.failing(fault);
    return this.sets.split(rest, change).get(undefined) as StateSet;
  }

  /** Gives a packet to its receiver, and sorts the rows by the answer. */
  #delivering(packet: Packet): SetChange<Packet | undefined> {
    return this.#deliveries.getOrInsertComputed(packet, () => ({
      level: positionOfId(packet.to),
      apply: (number, rest, emit) => {
        const state = this.members.at(number);
        const reaction = this.members.react(state, packet);
        if (reaction !== undefined) emit(reaction.answer, reaction.state.number, this.#judged(state, reaction, rest));
      },
    }));
  }

  /** Sorts the rows by the requests that one member has for another one. */
  #sortingByRequest(from: number, to: number): SetChange<Packet> {
    return {
      level: from,
      apply: (number, rest, emit) => {
        for (const request of this.members.at(number).outbox)
          if (positionOfId(request.to) === to) emit(request, number, rest);
      },
    };
  }
}
