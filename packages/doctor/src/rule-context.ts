/** What the rules for a running cluster work with. */
import {
  type OperatorAction,
  adviceSteps,
  devTokenPrefix,
  type AdvisedMachine,
  machineIn,
  memberAdvice,
  replacementOf,
  shellWord,
} from "@quorate/api";
import type { Step } from "./finding.ts";
import type { Observation, ObservedMember } from "./observation.ts";
import type { EndpointView } from "./prober.ts";

/** Returns the start of a command for these endpoints, with the options of the user. */
export type CommandStart = (endpoints: readonly string[]) => string;

/** Returns the last value of a flag. Undefined if the command line lacks it. */
export function flagOf({ args }: Pick<EndpointView, "args">, name: string): string | undefined {
  const at = args.findLastIndex((arg) => arg.replace(/^--?/, "").replace(/=.*/s, "") === name && arg.startsWith("-"));
  if (at < 0) return undefined;
  const next = args[at + 1] ?? "-";
  return /=(.*)/s.exec(args[at] ?? "")?.[1] ?? (next.startsWith("-") ? "true" : next);
}

/** The command line of any member of `quorate dev` also tells the facts about a member that is down. */
function devFactsOf({ name }: ObservedMember, views: readonly EndpointView[]): Pick<AdvisedMachine, "dev" | "dataDir"> {
  const view = views.find((one) => flagOf(one, "initial-cluster-token")?.startsWith(devTokenPrefix) === true);
  if (view === undefined) return {};
  const at = (flagOf(view, "initial-cluster") ?? "").split(",").findIndex((one) => one.startsWith(`${name}=`));
  const folder = flagOf(view, "data-dir")?.replace(/[^/]*$/, "");
  if (at < 0 || folder === undefined) return { dev: {} };
  return { dev: { key: at + 1, logFile: `${folder}${name}.log` }, dataDir: `${folder}${name}` };
}

export class RuleContext {
  readonly observation: Observation;
  /** The observations before, oldest first. */
  readonly earlier: readonly Observation[];
  readonly #start: CommandStart;

  constructor(observation: Observation, earlier: readonly Observation[], start: CommandStart) {
    this.observation = observation;
    this.earlier = earlier;
    this.#start = start;
  }

  /** A change of members must be committed, like a write. */
  get canChangeMembers(): boolean {
    const { hasQuorum, writeStall } = this.observation.status;
    return hasQuorum && !writeStall;
  }

  /** Returns the member as the observation before has seen it. */
  before({ id }: ObservedMember): ObservedMember | undefined {
    return this.earlier.at(-1)?.members.find((member) => member.id === id);
  }

  /** Returns a command for one address. */
  ctlAt(endpoint: string, ...words: readonly string[]): string {
    return [this.#start([endpoint]), ...words.map(shellWord)].join(" ");
  }

  /** Returns a command for the working voters, apart from `without`. */
  ctl(words: readonly string[], without?: ObservedMember): string {
    const { members, given } = this.observation;
    const working = members.filter(
      (member) => member !== without && member.role === "voter" && member.state === "healthy",
    );
    const views = working.flatMap(({ view }) => view ?? []);
    const endpoints = (views.length > 0 ? views : given).map(({ endpoint }) => endpoint.text);
    return [this.#start(endpoints), ...words.map(shellWord)].join(" ");
  }

  machine(member: ObservedMember): AdvisedMachine {
    const seen = [member, ...this.earlier.flatMap(({ members }) => members.filter(({ id }) => id === member.id))];
    const dataDir = seen.map(({ view }) => view && flagOf(view, "data-dir")).find((path) => path?.startsWith("/"));
    const machine = machineIn(this.observation.members, member, member.label, this.ctl([], member));
    const views = [this.observation, ...this.earlier].flatMap((one) => one.views);
    return { ...machine, dataDir, ...devFactsOf(member, views) };
  }

  steps(member: ObservedMember, ...actions: readonly OperatorAction[]): Step[] {
    return adviceSteps(this.machine(member), [{ actions }]);
  }

  /** @param state what doctor has found, if the cluster tells another one. */
  advice(member: ObservedMember, state: ObservedMember["state"] = member.state): Step[] {
    const { members } = this.observation;
    return adviceSteps(this.machine(member), memberAdvice(members, { ...member, state }, this.canChangeMembers));
  }

  replacement(member: ObservedMember): Step[] {
    return this.steps(member, ...replacementOf(this.observation.members, member));
  }
}
