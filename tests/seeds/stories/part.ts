import { expect, test } from "vitest";
import { testSeed } from "../../support/scale.ts";
import { runSimulator } from "../run-simulator.ts";

/** Each part has its own file, so that several cores can share the stories. */
const parts = 2;
/** These files get only the time that other tests leave, so they can last as long as all of them. */
const timeoutMs = 70 * 60_000;

/** Each commit runs `parts` of this many samples of the stories with `quorate start`. */
const samples = 40;
const withStart = "\\w+ start;";

export function testPart(part: number): void {
  const sample = ((testSeed + part) % samples) + 1;
  test.each([
    ["etcd's flags and two steps", 1000, "--steps=2", `--part=${part}/${parts}`, `--match=^(?!${withStart})`],
    ["quorate start and one step", 50, "--steps=1", `--part=${part}/${parts}`, `--match=^${withStart}`],
    ["quorate start and two steps", 150, "--steps=2", `--part=${sample}/${samples}`, `--match=^${withStart}`],
  ])(
    `part ${part} of the stories with %s splits no cluster and loses no write`,
    { timeout: timeoutMs },
    (_, least, ...args) => {
      const lines = runSimulator({ program: "stories", args, timeoutMs });
      expect(lines).toEqual([expect.stringMatching(/^(\d+) of \1 stories: \d+ served, \d+ advised, 0 failed$/)]);
      expect(Number.parseInt(lines[0], 10)).toBeGreaterThanOrEqual(least);
    },
  );
}
