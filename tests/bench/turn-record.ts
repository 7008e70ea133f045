import { join } from "node:path";
import { repositoryRoot, type ServerMember, waitFor } from "../support/index.ts";

const probe = "tests/e2e/support/turn-probe.mjs";
/** Loads the probe into a member. Node adds these options to those of the command. etcd ignores the variable. */
export const probeEnvironment = { NODE_OPTIONS: `--import=${join(repositoryRoot, probe)}` };
const turnPattern = /longest turn: ([\d.]+) ms/g;

/** A member or a proxy. */
type Probed = Pick<ServerMember, "process">;

/** Asks the probe in a member for the longest turn since the last request. Returns all its results so far. */
async function askTurnsOf({ process }: Probed): Promise<number[]> {
  const told = (): number[] => [...process.output.matchAll(turnPattern)].map((match) => Number(match[1]));
  const before = told().length;
  process.signal("SIGUSR2");
  return waitFor("the longest turn", () => (told().length > before ? told() : undefined));
}

/** Measures the longest turns of Quorate's members. */
export class TurnRecord {
  readonly #members: readonly Probed[];
  /** The number of earlier results of each probe. They are ignored. */
  readonly #forgotten: number[] = [];

  /** @param members empty for other servers, because they have no event loop. */
  constructor(members: readonly Probed[]) {
    this.#members = members;
  }

  /** Ignores the turns so far, for example while members started. */
  async forget(): Promise<void> {
    const told = await Promise.all(this.#members.map(askTurnsOf));
    told.forEach(({ length }, i) => (this.#forgotten[i] = length));
  }

  /** Pauses the probes during `work`. */
  async pauseFor(work: () => Promise<void>): Promise<void> {
    for (const { process } of this.#members) process.signal("SIGWINCH");
    await work();
    await Promise.all(this.#members.map(askTurnsOf));
  }

  async longestMs(): Promise<number | undefined> {
    const told = await Promise.all(this.#members.map(askTurnsOf));
    return told.length === 0 ? undefined : Math.max(...told.flatMap((all, i) => all.slice(this.#forgotten[i])));
  }
}
