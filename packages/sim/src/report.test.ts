import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { invariants, withStatement } from "./invariants/catalogue.ts";
import { drawPlan } from "./plan.ts";
import { failureLines } from "./report.ts";
import type { RunResult } from "./seed-run.ts";

const failed: RunResult = {
  seed: 7,
  plan: drawPlan({ seed: 7, members: 3 }),
  events: 1200,
  trace: "0123456789abcdef",
  seconds: 3.5,
  failure: { invariant: "I5", message: "m1 acknowledges entry 9 while its disk has 8" },
  faults: [{ number: 2, text: "kill m2" }],
  tried: [2],
  notes: [],
  answered: 10,
  unknown: 1,
  historyChecked: false,
};

describe("the report of a failing seed", () => {
  test("states the broken invariant next to its ID", () => {
    const lines = failureLines(failed);
    expect(lines).toContain(
      "I5 (A committed entry is on the disks of a majority. A member acknowledges only what is on its disk.): " +
        "m1 acknowledges entry 9 while its disk has 8",
    );
    expect(lines.at(-2)).toBe("seed 7: I5 failed after 1200 events (3.500 s), trace 0123456789abcdef");
    expect(lines.at(-1)).toBe("replay: npm run sim -- --seed 7 --members 3");
  });

  test("shows the ID alone when a scenario or an unexpected error ended the run", () => {
    expect(withStatement("M24")).toBe("M24");
    expect(withStatement("TypeError")).toBe("TypeError");
    expect(withStatement("toString")).toBe("toString");
  });
});

test("each invariant names the files that check it", () => {
  for (const [id, { files }] of Object.entries(invariants)) {
    expect(files, id).not.toEqual([]);
    expect(files.filter((file) => !existsSync(join(import.meta.dirname, file)))).toEqual([]);
  }
});
