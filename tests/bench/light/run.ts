// `npm run bench -- --light`, `--overload`, `--costs` and `--busy`: runs workloads, and compares each server with the first.
import { realBinary, Scope } from "../../support/index.ts";
import { median } from "../table.ts";
import { newCertificates } from "./clusters.ts";
import type { Figures, Workloads } from "./workloads.ts";

export interface LightOptions {
  readonly workloads: Workloads;
  readonly rounds: number;
  readonly servers: readonly string[];
  readonly only: readonly string[];
  readonly scale: number;
  readonly flags: readonly string[];
  readonly nodeOptions: readonly string[];
}

export interface LightResult {
  readonly workload: string;
  readonly server: string;
  readonly round: number;
  readonly figures: Figures;
}

function hasApiServer(): boolean {
  try {
    return realBinary("kube-apiserver") !== undefined;
  } catch {
    return false; // CI requires all other programs, but not this one.
  }
}

/** Prints the medians over all rounds, and the median of the ratios within each round. */
function print(results: readonly LightResult[], servers: readonly string[]): void {
  const [{ workload, figures }] = results as [LightResult];
  for (const name of Object.keys(figures)) {
    const series = servers.map((one) =>
      results.filter(({ server }) => server === one).map((of) => of.figures[name] ?? 0),
    );
    const cells = series.map((values, at) => {
      const ratio = median(values.map((value, round) => value / (series[0]?.[round] ?? 0)));
      return `${median(values).toFixed(1)}${at === 0 || !Number.isFinite(ratio) ? "" : ` (${ratio.toFixed(2)})`}`.padStart(
        18,
      );
    });
    console.log(`${`${workload}: ${name}`.padEnd(30)}${cells.join("")}`);
  }
}

export async function runLight({
  workloads,
  rounds,
  servers,
  only,
  ...setup
}: LightOptions): Promise<readonly LightResult[]> {
  const certificates = newCertificates();
  const results: LightResult[] = [];
  console.log(" ".repeat(30) + servers.map((server) => server.slice(-16).padStart(18)).join(""));
  for (const [workload, run] of Object.entries(workloads).filter(([name]) => only.includes(name))) {
    if (["kubernetes", "control-plane"].includes(workload) && !hasApiServer()) {
      console.log(`${workload}: not measured, because kube-apiserver is not in PATH`);
      continue;
    }
    const first = results.length;
    for (let round = 1; round <= rounds; round++) {
      for (const server of round % 2 === 1 ? servers : servers.toReversed()) {
        const scope = new Scope();
        try {
          const figures = await run({ ...setup, scope, server, certificates });
          console.error(
            `round ${round} ${workload} ${server}: ${Object.values(figures)
              .map((one) => one.toFixed(1))
              .join(", ")}`,
          );
          results.push({ workload, server, round, figures });
        } finally {
          await scope.close();
        }
      }
    }
    print(results.slice(first), servers);
  }
  return results;
}
