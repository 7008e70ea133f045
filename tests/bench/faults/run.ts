/** `npm run bench -- --faults`: the cases of the README, and then the matrix. */
import { Scope } from "../../support/index.ts";
import { type MatrixCase, matrixCases } from "./matrix.ts";
import { programsOf } from "./programs.ts";
import { readmeCases } from "./readme-cases.ts";
import { lastingMarks, summaryOf, worseGroups } from "./verdict.ts";

export interface FaultOptions {
  readonly rounds: number;
  /** The matrix compares the last one with each other one. */
  readonly servers: readonly string[];
  readonly only: readonly string[] | undefined;
}

/** Returns the values of `--only` that select a case. */
const selectorsOf = (name: string): string[] => [name in readmeCases ? "readme" : "matrix", ...name.split("/"), name];

/** Returns the selected cases, once for each round. */
function selected<Case>(cases: Readonly<Record<string, Case>>, { only, rounds }: FaultOptions): [string, Case][] {
  return Object.entries(cases)
    .filter(([name]) => only?.some((word) => selectorsOf(name).includes(word)) ?? true)
    .flatMap((entry) => Array.from({ length: rounds }, () => entry));
}

function checkSelectors(only: readonly string[] = []): void {
  const known = new Set(Object.keys({ ...readmeCases, ...matrixCases }).flatMap(selectorsOf));
  const unknown = only.find((word) => !known.has(word));
  const choices = [...known].filter((word) => !word.includes("/"));
  if (unknown !== undefined) throw new Error(`--only ${unknown}: choose from ${choices.join(", ")}`);
}

async function inScope<T>(body: (scope: Scope) => Promise<T>): Promise<T> {
  const scope = new Scope();
  try {
    return await body(scope);
  } finally {
    await scope.close();
  }
}

/** Like `Promise.all`, but it rejects only when all work has ended. So none starts a process after the clean-up. */
const allEnded = <T>(work: readonly Promise<T>[]): Promise<T[]> =>
  Promise.allSettled(work).then(() => Promise.all(work));

/** Runs a case with all programs at the same time, so that they meet the same noise. Returns its marks. */
async function compare(
  name: string,
  prepare: MatrixCase,
  programs: ReadonlyMap<string, string>,
  results: object[],
): Promise<string[]> {
  console.log(name);
  const runs = await inScope(async (scope) => {
    const ready = await allEnded(
      [...programs].map(async ([server, program]) => ({ server, inject: await prepare(scope, program) })),
    );
    return await allEnded(ready.map(async ({ server, inject }) => ({ name, server, ...(await inject()) })));
  });
  results.push(...runs);
  for (const run of runs) console.log(`  ${run.server.padEnd(10)} ${summaryOf(run)}`);
  const subject = runs.pop();
  if (subject === undefined) return [];
  return runs.flatMap((control) =>
    [...worseGroups(subject, control)].map(([group, counts]) => {
      console.log(`  ! worse than ${control.server} with ${group}: ${counts}`);
      return `${name} is worse than ${control.server} with ${group}`;
    }),
  );
}

export function runFaults(options: FaultOptions): Promise<object[]> {
  checkSelectors(options.only);
  return inScope(async (builds) => {
    const programs = await programsOf(builds, options.servers);
    const results: object[] = [];
    for (const [name, run] of selected(readmeCases, options)) {
      for (const [server, program] of programs) {
        const outcome = await inScope((scope) => run(scope, program));
        console.log(`${name.padEnd(15)}${server.padEnd(10)} ${outcome}`);
        results.push({ name, server, outcome });
      }
    }
    const matrix = selected(matrixCases, options);
    const marks: string[] = [];
    for (const [name, prepare] of matrix)
      marks.push(...(await lastingMarks(() => compare(name, prepare, programs, results))));
    if (matrix.length > 0 && programs.size > 1)
      console.log(["", `Marks that three runs confirm: ${marks.length}`, ...marks].join("\n"));
    if (marks.length > 0) process.exitCode = 1;
    return results;
  });
}
