// `npm run bench -- --bounds`: times that Quorate must keep on an idle machine. Tests cannot assert them, because tests
// share the cores with each other.
import { Scope } from "../../support/index.ts";
import { alone, failover, frozen, hungDisk, sessions } from "./faults.ts";
import type { Trial } from "./trial.ts";
import { defragment, expiry, large, watchers } from "./work.ts";

export const boundParts: Readonly<Record<string, (trial: Trial) => Promise<void>>> = {
  large,
  defragment,
  watchers,
  expiry,
  failover,
  frozen,
  sessions,
  alone,
  "hung-disk": hungDisk,
};

export interface BoundOptions {
  readonly rounds: number;
  /** Names of {@link boundParts}. */
  readonly only: readonly string[];
  readonly keys: number;
}

/** Runs the parts, and prints each measurement next to its bound. The exit code is 1 if one has reached its bound. */
export async function runBounds({ rounds, only, keys }: BoundOptions): Promise<readonly object[]> {
  const results: object[] = [];
  for (let round = 1; round <= rounds; round++) {
    for (const [part, measure] of Object.entries(boundParts).filter(([name]) => only.includes(name))) {
      const expectBelow = (what: string, value: number, bound: number): void => {
        results.push({ round, part, what, value, bound });
        const isKept = value < bound;
        if (!isKept) process.exitCode = 1;
        console.log(
          `${part.padEnd(11)}${what.padEnd(52)}${value.toFixed(1).padStart(8)}  ${isKept ? "below" : "NOT BELOW"} ${bound}`,
        );
      };
      const scope = new Scope();
      try {
        await measure({ scope, keys, expectBelow });
      } finally {
        await scope.close();
      }
    }
  }
  return results;
}
