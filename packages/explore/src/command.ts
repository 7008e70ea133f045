/** The program behind `npm run explore`. */
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { errorText } from "@quorate/base";
import { type NamedScope, scopeNamed, scopes } from "./scopes.ts";
import { searchScope } from "./search/search.ts";
import { linesOfStory, replayStory } from "./search/story.ts";

const usage = `usage: npm run explore -- [SCOPE…] [options]

Visits each state of the Raft core within the bounds of a scope. Without a name, it searches the small scopes.

  --all              search the large scopes too
  --sample N         let each quorum go on from this number of states (1,000 in a small scope, 30,000 in a large one)
  --without-fencing  let a member that has lost data vote at once, as in etcd
  --plant ID         plant this bug of tests/mutants/mutants.json
  --replay FILE      run the story in this file instead of the search, within one scope

Scopes: ${scopes.map(({ name }) => name).join(", ")}

Exit code: 0 when nothing has failed, 1 after a fault, 2 when the arguments or the story are invalid.`;

const samples = { small: 1000, large: 30_000 } as const;

type Print = (line: string) => void;

interface ExploreRequest {
  readonly chosen: readonly NamedScope[];
  readonly sample: number | undefined;
  readonly story: string | undefined;
}

/** @returns undefined for `--help`. */
function parseExploreArguments(args: string[]): ExploreRequest | undefined {
  const flag = { type: "boolean" } as const;
  const text = { type: "string" } as const;
  // The script that bundles this program has planted the bug.
  const options = { all: flag, "without-fencing": flag, help: flag, sample: text, plant: text, replay: text };
  const { values, positionals: names } = parseArgs({ args, options, allowPositionals: true });
  if (values.help === true) return undefined;
  if (values.all === true && names.length > 0) throw new RangeError("--all does not go with the name of a scope");
  if (values.replay !== undefined && names.length !== 1) throw new RangeError("--replay needs the name of one scope");
  if (!/^\d+$/.test(values.sample ?? "0")) throw new RangeError("--sample needs a whole number");

  const named =
    names.length > 0 ? names.map(scopeNamed) : scopes.filter(({ size }) => values.all === true || size === "small");
  const lacksFencing = values["without-fencing"] === true;
  const unaffected = named.find(({ loss }) => lacksFencing && loss === undefined);
  if (unaffected !== undefined) throw new RangeError(`--without-fencing has no effect in the scope ${unaffected.name}`);
  const story = values.replay === undefined ? undefined : readFileSync(values.replay, "utf8");
  if (story !== undefined && linesOfStory(story).length === 0) throw new RangeError(`${values.replay} has no step`);
  return {
    chosen: named.map((scope) => ({ ...scope, lacksFencing })),
    sample: values.sample === undefined ? undefined : Number(values.sample),
    story,
  };
}

function printReplay(scope: NamedScope, story: string, print: Print): number {
  const result = replayStory(scope, story);
  if (result.kind === "safe") print(`${scope.name}: the story has no fault`);
  else if (result.kind === "fault") print(`${scope.name}: ${result.fault}`);
  else print(`${scope.name}: the step "${result.step}" is not possible at its place in the story`);
  return { safe: 0, fault: 1, impossible: 2 }[result.kind];
}

/** A report of a fault is a file for `--replay`. @returns whether the scope has no fault. */
function printSearch(scope: NamedScope, sample: number, print: Print): boolean {
  const before = process.cpuUsage();
  const result = searchScope(scope, sample);
  if (result.kind === "fault") {
    for (const line of [`# ${scope.name}: ${result.fault}`, ...result.story]) print(line);
    return false;
  }
  const { user, system } = process.cpuUsage(before);
  const count = (number: number): string => number.toLocaleString("en-US");
  print(
    `${scope.name}: all ${count(result.states)} states are safe, and each quorum goes on from ${count(result.sample)} of them` +
      ` (${count(result.memberStates)} states of single members, ${Math.ceil((user + system) / 1e6)} s of CPU)`,
  );
  return true;
}

/** @returns the exit code. */
export function exploreCommand(args: string[], print: Print): number {
  let request: ExploreRequest | undefined;
  try {
    request = parseExploreArguments(args);
  } catch (error) {
    print(`${errorText(error)}\nnpm run explore -- --help lists the options`);
    return 2;
  }
  if (request === undefined) {
    print(usage);
    return 0;
  }
  const { chosen, sample, story } = request;
  if (story !== undefined) return printReplay(chosen[0] as NamedScope, story, print);
  const safe = chosen.filter((scope) => printSearch(scope, sample ?? samples[scope.size], print));
  return safe.length === chosen.length ? 0 : 1;
}
