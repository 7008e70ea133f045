import { describe, expect, test } from "vitest";
import { testSeed } from "../../../../tests/support/index.ts";
import { catalogue, scriptsOf } from "./catalogue.ts";
import { runScenarios } from "./command.ts";
import { runScenario } from "./run-scenario.ts";

/** One of three known seeds, because some scripts bound the time of an election, and a rare split vote takes longer. */
const seed = 1 + (testSeed % 3);

describe.each(catalogue.filter(({ finding }) => finding === undefined))("$id", (scenario) => {
  // Only the number, because several variants belong to one scenario of the catalogue.
  test(`${scenario.id.slice(0, 3)}: ${scenario.title}`, async () => {
    const { failure } = await runScenario(scenario, seed);
    expect(failure, `seed ${seed}`).toBeUndefined();
  });
});

test("M24: by etcd's rules a wiped voter rejoins unnoticed, and the checks detect the lost acknowledged writes", async () => {
  const scenario = catalogue.find(({ id }) => id === "M24-etcd");
  if (scenario === undefined) throw new Error("there is no such scenario");
  expect((await runScenario(scenario, seed)).failure?.invariant).toBe("I3");
  expect(catalogue.filter(({ finding }) => finding !== undefined)).toEqual([scenario]);
});

test("each scenario has a unique ID", () => {
  const ids = catalogue.map(({ id }) => id);
  expect(new Set(ids).size).toBe(ids.length);
});

describe("npm run sim -- --scenario", () => {
  const run = async (id: string, count: number): Promise<{ code: number; lines: string[] }> => {
    const lines: string[] = [];
    const request = { id, from: 1, seeds: count, each: false, logs: false, slowly: false };
    return { code: await runScenarios({ ...request, print: (line) => lines.push(line) }), lines };
  };

  test("runs a scenario by the rules of Quorate and of etcd, and reports that the checks detect the loss by etcd's rules", async () => {
    const { code, lines } = await run("m24", 2);
    expect(code).toBe(0);
    expect(lines[0]).toMatch(/^M24: a wiped voter refuses to start/);
    expect(lines[1]).toMatch(/^2 seeds: held, \d+ events, \d+ events\/s$/);
    expect(lines[2]).toMatch(/^M24-etcd: by etcd's rules/);
    expect(lines[3]).toBe("expected finding I3: caught in 2 of 2 seeds");
    expect(lines[4]).toContain("without the committed entry");
  });

  test("runs a single variant of a scenario on request", () => {
    expect(scriptsOf("n02").map(({ id }) => id)).toEqual(["N02", "N02b"]);
    expect(scriptsOf("M24-ETCD").map(({ id }) => id)).toEqual(["M24-etcd"]);
  });

  test("lists all scenarios when the requested one does not exist", async () => {
    const { code, lines } = await run("M99", 0);
    expect(code).toBe(2);
    expect(lines).toHaveLength(1);
    expect(lines[0]).toMatch(/^no scenario is called M99; there are M01 /);
  });
});
