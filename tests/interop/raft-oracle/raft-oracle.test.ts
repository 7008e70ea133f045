import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { beforeAll, describe, expect, test } from "vitest";
import { realBinary, repositoryRoot } from "../../support/index.ts";
import { main } from "./campaign.ts";

/** A small part of what `npm run raft-oracle` usually runs. */
const schedules = 2000;

describe.skipIf(realBinary("raft-oracle") === undefined)("Quorate's Raft core and the Go library", () => {
  const lines: string[] = [];
  let code = -1;
  beforeAll(async () => {
    code = await main(["--schedules", String(schedules), "--seed", "1"], (line) => lines.push(line));
  }, 300_000);

  test(`groups of both implementations stay safe in ${schedules} random schedules, and converge afterwards`, () => {
    expect(lines.join("\n")).toMatch(/\n2000 schedules, [\d,]+ steps: no violation$/);
    expect(code).toBe(0);
  });

  test("the judge sees a commit that a sole voter makes in its first output after the faults", async () => {
    expect(await main(["--schedules", "1", "--seed", "13780"], () => undefined)).toBe(0);
  });

  test("random schedules reach each situation that the judge of the mixed groups counts", () => {
    const met = lines.flatMap((line) => /^ +([\d,]+) {2}/.exec(line)?.slice(1) ?? []);
    expect(met.length).toBeGreaterThan(0);
    expect(met).not.toContain("0");
  });
});

/** Bundles the command with one change in the Raft core. */
async function withBug(file: string, from: string, to: string): Promise<typeof main> {
  const outfile = join(repositoryRoot, "node_modules/.cache/programs", `raft-oracle-buggy-${process.pid}.mjs`);
  await build({
    entryPoints: [join(import.meta.dirname, "campaign.ts")],
    outfile,
    bundle: true,
    format: "esm",
    platform: "node",
    logLevel: "silent",
    plugins: [
      {
        name: "mistake",
        setup: (plugin) => {
          plugin.onLoad({ filter: new RegExp(`raft/src/${file}$`) }, ({ path }) => {
            const parts = readFileSync(path, "utf8").split(from);
            expect(parts).toHaveLength(2);
            return { contents: parts.join(to), loader: "ts" };
          });
        },
      },
    ],
  });
  const { main: buggy } = (await import(pathToFileURL(outfile).href)) as { main: typeof main };
  rmSync(outfile);
  return buggy;
}

test.skipIf(realBinary("raft-oracle") === undefined)(
  "a planted bug in the Raft core is found, and reported with a short schedule and the command to repeat it",
  async () => {
    const buggy = await withBug("roles\\.ts", "      node.vote = candidate;\n", "");
    const lines: string[] = [];
    expect(await buggy(["--schedules", "200", "--seed", "1"], (line) => lines.push(line))).toBe(1);
    const output = lines.join("\n");
    expect(output).toMatch(/^seed \d+ fails: a vote is not durable/);
    expect(output).toMatch(/\n\d+ schedules, [\d,]+ steps: violations in \d+$/);
    const schedule = /--schedule "([^"]+)"/.exec(output)?.[1] ?? "";
    expect(schedule.split(";").length).toBeLessThan(10);
    expect(await buggy(["--schedule", schedule], () => undefined)).toBe(1);
    expect(await main(["--schedule", schedule], () => undefined)).toBe(0);
  },
  60_000,
);

test.each([
  [["--schedules", "abc"], "--schedules needs a whole number, not abc"],
  [["--schedules", "0"], "--schedules needs a whole number, not 0"],
  [["--schedule", "3 x"], "not a schedule: 3 x"],
  [["--bogus"], "Unknown option '--bogus'"],
])("the command raft-oracle refuses the options %j", async (args, why) => {
  const lines: string[] = [];
  expect(await main(args, (line) => lines.push(line))).toBe(2);
  expect(lines.join("\n")).toMatch(why);
  expect(lines.join("\n")).toContain("usage: npm run raft-oracle");
});
