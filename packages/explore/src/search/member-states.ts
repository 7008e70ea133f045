import { ExploredMember } from "../model/explored-member.ts";
import type { MemberInput, Move, Packet } from "../model/inputs.ts";
import type { Scope } from "../model/scope.ts";
import { type MemberView, memberViewOf } from "./judge.ts";
import { constantKeys, type Keeper } from "./keepers.ts";
import { Numbering } from "./numbering.ts";
import { ObjectTexts } from "./object-texts.ts";

/** Equal inputs are one object, and so are equal views. */
export interface NumberedMember {
  readonly number: number;
  readonly text: string;
  readonly view: MemberView;
  readonly isStalled: boolean;
  /** Most steps raise this number. */
  readonly progress: number;
  readonly moves: readonly Move[];
  readonly outbox: readonly Packet[];
  readonly reactions: Map<MemberInput, Reaction | undefined>;
}

export interface Reaction {
  readonly state: NumberedMember;
  readonly answer?: Packet | undefined;
  /** Set if an invariant has failed. */
  readonly fault?: string;
}

function progressOf({ host }: ExploredMember): number {
  const { term, role, lastIndex, commit, applied, progress } = host.raw.status();
  const roles = ["preCandidate", "candidate", "leader", "follower"];
  return [
    term,
    roles.indexOf(role),
    lastIndex,
    commit,
    applied,
    progress.reduce((sum, { match }) => sum + match, 0),
  ].reduce((a, b) => a * 64 + b);
}

/** Numbers the distinct states of single members, and runs the production code once for each state and input. */
export class MemberStates {
  readonly #scope: Scope;
  readonly #keeper: Keeper;
  readonly #states: Numbering<string, NumberedMember> = new Numbering();
  readonly #shared: Map<string, unknown> = new Map();
  readonly #texts: ObjectTexts = new ObjectTexts(constantKeys);

  constructor(scope: Scope, keeper: Keeper) {
    this.#scope = scope;
    this.#keeper = keeper;
  }

  get size(): number {
    return this.#states.size;
  }

  at(number: number): NumberedMember {
    return this.#states.at(number);
  }

  first(): NumberedMember[] {
    return ExploredMember.cluster(this.#scope).map((member) => this.#stateOf(member, this.#keeper.save(member)));
  }

  load(number: number): ExploredMember {
    return this.#keeper.load(this.at(number).text);
  }

  /** Returns the numbers of the states from which a known reaction leads to this one. */
  sourcesOf(number: number): Set<number> {
    const leadsThere = ({ reactions }: NumberedMember): boolean =>
      reactions.values().some((one) => one?.state.number === number);
    return new Set(this.#states.values.filter(leadsThere).map((source) => source.number));
  }

  /** @returns undefined if the run leaves the scope. */
  react(state: NumberedMember, input: MemberInput): Reaction | undefined {
    const known = state.reactions.get(input);
    if (known !== undefined || state.reactions.has(input)) return known;
    const reaction = this.#run(state, input);
    state.reactions.set(input, reaction);
    return reaction;
  }

  #run(state: NumberedMember, input: MemberInput): Reaction | undefined {
    const { text } = state;
    const member = this.#keeper.load(text);
    let answer: ReturnType<ExploredMember["take"]>;
    try {
      answer = member.take(input, this.#scope);
    } catch (error) {
      return { state, fault: `an invariant fails: ${error instanceof Error ? error.message : String(error)}` };
    }
    if (answer === "outside") return undefined;
    return { state: this.#stateOf(member, this.#keeper.save(member, { text, input })), answer: this.#share(answer) };
  }

  #stateOf(member: ExploredMember, text: string): NumberedMember {
    const number =
      this.#states.find(text) ??
      this.#states.numberOf(text, {
        number: this.size,
        text,
        view: this.#share(memberViewOf(member.host)),
        isStalled: member.host.unsynced !== undefined,
        progress: progressOf(member),
        moves: member.moves(this.#scope).map((move) => this.#share(move)),
        outbox: member.outbox(this.#scope).map((packet) => this.#share(packet)),
        reactions: new Map(),
      });
    return this.at(number);
  }

  #share<Value>(value: Value): Value {
    return this.#shared.getOrInsert(this.#texts.write(value), value) as Value;
  }
}
