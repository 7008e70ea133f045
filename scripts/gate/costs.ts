/** The table of what each test file costs at the small scale. It decides which files are slow, and their order. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { testFiles } from "./test-files.ts";

/** Seconds, without the loading of the file. `cpu` includes the programs that the file has started. */
export interface Cost {
  readonly cpu: number;
  readonly wall: number;
}

/** By the path of the file. */
export type Costs = Readonly<Record<string, Cost>>;

const table = "tests/costs.json";
/** The newest measurements in this checkout. */
const measurements = "node_modules/.cache/test-costs.json";

/** With these limits, `npm test` takes about three minutes on two cores. */
const fastMax: Cost = { cpu: 3, wall: 6 };

/** A file that the table lacks is fast, so `npm test` runs a new file. */
export function isSlow(cost: Cost | undefined): boolean {
  return cost !== undefined && (cost.cpu > fastMax.cpu || cost.wall > fastMax.wall);
}

const read = (path: string): Costs => (existsSync(path) ? (JSON.parse(readFileSync(path, "utf8")) as Costs) : {});

function write(path: string, costs: Costs): void {
  const rounded = (seconds: number): number => Number(seconds.toFixed(seconds < 10 ? 1 : 0));
  const rows = Object.entries(costs).map(
    ([file, { cpu, wall }]) => `  ${JSON.stringify(file)}: { "cpu": ${rounded(cpu)}, "wall": ${rounded(wall)} }`,
  );
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `{\n${rows.sort().join(",\n")}\n}\n`);
}

export const readCosts = (root: string): Costs => read(join(root, table));

/** Divides all test files between `npm test` and `npm run test:long`. */
export function filesBySpeed(root: string): Record<"fast" | "slow", string[]> {
  const [files, costs] = [testFiles(root), readCosts(root)];
  return { fast: files.filter((path) => !isSlow(costs[path])), slow: files.filter((path) => isSlow(costs[path])) };
}

/** Keeps measurements for `recordCosts`. */
export function noteCosts(root: string, costs: Costs): void {
  write(join(root, measurements), { ...read(join(root, measurements)), ...costs });
}

/** Returns a row for each of `files` that has a cost. A row stays if its measurement differs only by noise. */
export function updatedCosts(files: readonly string[], known: Costs, measured: Costs): Costs {
  const isNear = (a: number, b: number): boolean => Math.abs(a - b) <= Math.max(0.5, a / 4);
  const rows = files.flatMap((path): [string, Cost][] => {
    const [old, fresh = old] = [known[path], measured[path]];
    if (fresh === undefined) return [];
    return [[path, old !== undefined && isNear(old.cpu, fresh.cpu) && isNear(old.wall, fresh.wall) ? old : fresh]];
  });
  return Object.fromEntries(rows);
}

/** `npm run test:costs`: copies the newest measurements into the table. */
export function recordCosts(root: string): void {
  const costs = updatedCosts(testFiles(root), readCosts(root), read(join(root, measurements)));
  write(join(root, table), costs);
  for (const [speed, files] of Object.entries(filesBySpeed(root))) {
    const sum = (key: keyof Cost): number =>
      Math.round(files.reduce((all, path) => all + (costs[path]?.[key] ?? 0), 0));
    console.log(`${files.length} ${speed} files: ${sum("cpu")} s of CPU, ${sum("wall")} s one after the other`);
    for (const path of files.filter((one) => costs[one] === undefined)) console.log(`  not measured: ${path}`);
  }
}
