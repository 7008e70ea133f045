import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { scaled, seeds } from "../../../tests/support/scale.ts";
import { checkHistory } from "./check.ts";
import { execute } from "./execute.ts";
import { breakages, breakHistory } from "./generate/break-history.ts";
import { type GenerateOptions, generateHistory } from "./generate/generate-history.ts";
import { matchResponse } from "./match.ts";
import { ModelStore } from "./model-store.ts";
import type { ClientHistory, HistoryOperation } from "./operation.ts";
import { isSerializable } from "./requests.ts";

/** Tries every order of every selection of the unknown operations, directly by the definition. */
function bruteForce({ operations }: ClientHistory): boolean {
  const last = Math.max(1, ...operations.map(({ result }) => (result.status === "ok" ? result.revision : 1)));
  const place = (rest: readonly HistoryOperation[], done: readonly HistoryOperation[]): boolean => {
    if (rest.every(({ result }) => result.status === "unknown") && replays(done, last)) return true;
    return rest.some((next) => {
      const others = rest.filter((one) => one !== next);
      const begin = isSerializable(next.request) ? Number.NEGATIVE_INFINITY : next.invoke;
      if (others.some((one) => one.result.status !== "unknown" && one.return < begin)) return false;
      return place(others, [...done, next]);
    });
  };
  const judged = operations.filter(({ request, result }) => {
    if (result.status !== "failed") return true;
    return (result.error === "compacted" || result.error === "future") && /range|compact/.test(request.kind);
  });
  return place(judged, []);
}

function replays(order: readonly HistoryOperation[], last: number): boolean {
  const store = new ModelStore({ revision: 1, compactRevision: -1, kvs: [] }, true);
  return order.every(({ request, result }) => {
    if (request.kind === "compact" && result.status === "unknown" && request.revision > last) return true;
    const response = execute(store, request);
    if (result.status === "unknown") return true;
    if (result.status === "failed") return response === result.error;
    if (typeof response === "string" || store.revision !== result.revision) return false;
    return matchResponse(request, response, result.response) === undefined;
  });
}

function options(seed: number, operations: number): GenerateOptions {
  const unknownPercent = [0, 5, 20, 40][seed % 4] as number;
  return {
    seed,
    operations,
    clients: 2 + (seed % 5),
    unknownPercent,
    keys: 1 + (seed % 4),
    past: seed % 3 !== 0,
    leases: seed % 5 === 0,
  };
}

describe("the two judges", () => {
  test("agree with an exhaustive search on tiny histories, correct and broken ones", async () => {
    const verdicts = { linearizable: 0, "not-linearizable": 0 };
    const numRuns = scaled(300, 1500);
    const anySeed = fc.integer({ min: 1, max: 2 ** 31 });
    await fc.assert(
      fc.property(anySeed, fc.integer({ min: 2, max: 6 }), fc.constantFrom(...breakages), (seed, length, breakage) => {
        const whole = generateHistory(options(seed, length));
        for (const history of [whole, breakHistory(whole, breakage, seed)]) {
          if (history === undefined) continue;
          const expected = bruteForce(history) ? "linearizable" : "not-linearizable";
          verdicts[expected] += 1;
          expect(checkHistory(history, { judge: "revision" }).outcome).toBe(expected);
          expect(checkHistory(history, { judge: "search" }).outcome).toBe(expected);
        }
      }),
      { numRuns },
    );
    expect(verdicts.linearizable).toBeGreaterThan(numRuns / 3);
    expect(verdicts["not-linearizable"]).toBeGreaterThan(numRuns / 5);
  });

  test("agree on longer histories, accept all correct ones, and reject most broken ones of each kind", () => {
    const found = new Map(breakages.map((breakage) => [breakage, { broken: 0, tried: 0 }]));
    for (const seed of seeds(340, 1700)) {
      const history = generateHistory(options(seed, 10 + (seed % 60)));
      expect(checkHistory(history), `seed ${seed}`).toEqual({ outcome: "linearizable" });
      const breakage = breakages[seed % breakages.length] as (typeof breakages)[number];
      const broken = breakHistory(history, breakage, seed);
      if (broken === undefined) continue;
      const verdict = checkHistory(broken);
      expect(verdict.outcome, `seed ${seed}, ${breakage}`).not.toBe("unknown");
      const count = found.get(breakage) as { broken: number; tried: number };
      count.tried += 1;
      if (verdict.outcome === "not-linearizable") count.broken += 1;
    }
    for (const [breakage, { broken, tried }] of found) {
      expect(tried, breakage).toBeGreaterThan(0);
      expect(broken, `${breakage}: ${broken} of ${tried}`).toBeGreaterThan(tried * 0.25);
    }
  });

  test.each(["revision", "search"] as const)(
    "the judge by %s needs at most five steps for each operation of 16 clients",
    (judge) => {
      const operations = scaled(3000, 100_000);
      const history = generateHistory({
        seed: 1,
        operations,
        clients: 16,
        unknownPercent: 1,
        keys: 50,
        past: true,
        leases: false,
      });
      expect(checkHistory(history, { judge, stepsMax: 5 * operations })).toEqual({ outcome: "linearizable" });
    },
  );
});
