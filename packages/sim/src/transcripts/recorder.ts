/**
 * Reduces the run of a story to the outcome of each step.
 *
 * A changed rule must show in an outcome, and a changed timer must not. So an outcome has no times, terms, IDs or
 * leaders. The acts of the machines between two writes or commands are sorted, and a machine that restarts in a loop has
 * each act once. A wait appears only if it lasts until the client writes. Each warning that `wording.ts` does not leave
 * out is an act, so a new guard shows without a change here.
 */
import type { MemberId } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { StoryListener } from "../stories/listener.ts";
import type { StoryMachine } from "../stories/machine.ts";
import type { StoryOutcome } from "../stories/run-story.ts";
import type { StoryStep } from "../stories/story.ts";
import { actOfProcess, actOfWarning, gistOf, listed, plain, wrapped } from "./wording.ts";

const noWrite = "no member takes a write";

/** Collects facts, each with the names to which it applies. */
class Facts {
  readonly #names: Map<string, Set<string>> = new Map();

  add(name: string, fact: string): void {
    this.#names.set(fact, (this.#names.get(fact) ?? new Set()).add(name));
  }

  /** Returns one line for each fact, and forgets them. */
  take(separator: string): string[] {
    const lines = [...this.#names].map(([fact, names]) => `${listed(names)}${separator}${fact}`);
    this.#names.clear();
    return lines.sort();
  }
}

function votesOf({ stateMachine }: Member): string {
  const members = stateMachine.membership.list();
  const namesOf = (isLearner: boolean): string =>
    listed(members.filter((one) => one.isLearner === isLearner).map((one) => one.name || plain(one.peerUrls.join())));
  return `voters: ${namesOf(false)}${namesOf(true) && `; without a vote: ${namesOf(true)}`}`;
}

interface Acknowledgement {
  readonly key: string;
  readonly cluster: readonly StoryMachine[];
  readonly names: string;
  readonly votes: string;
}

export class OutcomeRecorder implements StoryListener {
  /** The number of the present section. The beginning is 0. */
  section = 0;
  readonly #stepCount: number;
  readonly #outcomes: string[][] = [[]];
  readonly #acts: Facts = new Facts();
  /** The acts of each machine since it has last served. */
  readonly #done: Map<string, Set<string>> = new Map();
  /** The last recorded wait of each machine. */
  readonly #waits: Map<StoryMachine, string> = new Map();
  /** The members for which each copy has last said that it waits. */
  readonly #awaited: Map<StoryMachine, string> = new Map();
  /** The member with which each machine has last served. */
  readonly #ids: Map<StoryMachine, MemberId | undefined> = new Map();
  /** The name of each acknowledged write. The judge also numbers those that a leader without a quorum has got. */
  readonly #writeNames: Map<string, string> = new Map();
  #acknowledged: Acknowledgement[] = [];
  #excuses: { readonly key: string; readonly excuse: string }[] = [];
  /** The votes in the clusters that have taken the last write. */
  #votes: readonly string[] = [];

  constructor(stepCount: number) {
    this.#stepCount = stepCount;
  }

  #add(...lines: readonly string[]): void {
    const outcome = (this.#outcomes[this.section] ??= []);
    for (const line of [...this.#acts.take(": "), ...lines])
      if (line !== noWrite || outcome.at(-1) !== noWrite) outcome.push(...wrapped(line));
  }

  #withWriteNames(text: string): string {
    return text.replaceAll(/\bw\d+\b/g, (key) => this.#writeNames.get(key) ?? "an unacknowledged write");
  }

  #addAct(name: string, act: string | undefined): void {
    const done = this.#done.get(name) ?? new Set();
    if (act === undefined || done.has(act)) return;
    this.#done.set(name, done.add(act));
    this.#acts.add(name, this.#withWriteNames(act));
  }

  onStep({ machines: [name], copy }: StoryStep, machines: readonly StoryMachine[]): void {
    this.#add();
    this.section += 1;
    const first = machines.find((one) => one.name === name);
    if (copy !== undefined && first?.copies.has(copy) === false)
      throw new Error(
        `${first.name} has no copy-${copy}; its copies are ${listed([...first.copies.keys()].map(String)) || "none"}`,
      );
  }

  onEnd(): void {
    this.#add();
    this.section += 1;
    if (this.section <= this.#stepCount)
      throw new Error("the story ends before this step, because the last one has failed");
  }

  onReport(text: string): void {
    this.#add(this.#withWriteNames(plain(text)));
  }

  onProcess(text: string): void {
    const [, name = "", event = ""] = /^(\w+) (.*)/s.exec(text) ?? [];
    this.#addAct(name, actOfProcess(event));
  }

  onWarning(machine: StoryMachine, message: string, fields: Readonly<Record<string, unknown>>): void {
    const { awaited } = fields;
    if (typeof awaited === "string") this.#awaited.set(machine, listed(plain(awaited).split(", ")));
    this.#addAct(machine.name, actOfWarning(message, fields));
  }

  onAcknowledged(key: string, leader: Member, cluster: readonly StoryMachine[]): void {
    this.#acknowledged.push({ key, cluster, names: listed(cluster.map(({ name }) => name)), votes: votesOf(leader) });
  }

  onExcused(key: string, excuse: string): void {
    this.#excuses.push({ key, excuse });
  }

  #waitOf(machine: StoryMachine): string {
    const { waiting, member } = machine;
    if (waiting !== undefined) return `waits: ${gistOf(waiting.reason)}`;
    if (!machine.isAlive) return "has exited for good";
    if (member?.identity.fence === undefined) return "";
    if (member.identity.branches.isStopped) return "has stopped serving, and waits for a choice";
    const awaited = this.#awaited.get(machine)?.replaceAll("ID", "a member that it does not know");
    return awaited === undefined ? "is fenced" : `is fenced, and waits for ${awaited}`;
  }

  #newWaits(machines: readonly StoryMachine[]): string[] {
    const waits = new Facts();
    for (const machine of machines) {
      if (!machine.isAlive && machine.downReason !== "removed") continue;
      const wait = this.#waitOf(machine);
      if (wait !== "" && wait !== this.#waits.get(machine)) waits.add(machine.name, wait);
      this.#waits.set(machine, wait);
      if (wait === "") this.#awaited.delete(machine);
    }
    return waits.take(": ");
  }

  #onServing(machine: StoryMachine): void {
    const id = machine.member?.id;
    if ((this.#ids.get(machine) ?? id) !== id) this.#acts.add(machine.name, "serves with a new ID");
    this.#ids.set(machine, id);
    this.#done.delete(machine.name);
  }

  /** Returns the lines for the writes since the last call. */
  #takeWrites(): string[] {
    const missing = new Facts();
    // Two branches take their writes at the same time, so neither write is an earlier one for the other branch.
    for (const { key, excuse } of this.#excuses.splice(0))
      if (this.#writeNames.has(key)) missing.add(this.#withWriteNames(key), excuse);
    const writes = this.#acknowledged.splice(0).sort((a, b) => a.names.localeCompare(b.names, "en"));
    const lines = writes.map(({ key, cluster, names, votes }) => {
      const name = `w${this.#writeNames.size + 1}`;
      this.#writeNames.set(key, name);
      for (const machine of cluster) this.#onServing(machine);
      const isNew = !this.#votes.includes(votes) || (this.section === 0 && this.#writeNames.size > 1);
      return `${names} acknowledge${cluster.length === 1 ? "s" : ""} ${name}${isNew ? ` (${votes})` : ""}`;
    });
    if (writes.length > 0) this.#votes = writes.map(({ votes }) => votes);
    return [...lines, ...missing.take(" may be missing: ")];
  }

  onWritten(machines: readonly StoryMachine[]): void {
    const writes = this.#takeWrites();
    this.#add(...this.#newWaits(machines), ...(writes.length > 0 ? writes : [noWrite]));
    // Each beginning is the same in all stories, so only its result is of interest.
    if (this.section === 0) this.#outcomes[0] = writes;
  }

  /** Returns the lines of each section. */
  finish(ending: StoryOutcome): string[][] {
    if (ending.kind === "failed")
      this.#add(...this.#takeWrites(), `the judge rejects the story: ${this.#withWriteNames(ending.message)}`);
    else this.#add(`a cluster serves ${ending.kind === "served" ? "without help" : "after the operator's help"}`);
    return this.#outcomes;
  }
}
