/** A transcript records rules, and not timing. Each test changes one timer in a bundle, and runs all transcripts with it. */
import { globSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { bundle } from "../../scripts/lib/bundle.mjs";
import { planted } from "../../scripts/lib/planted.mjs";
import { repositoryRoot, scaled } from "../support/index.ts";
import { runSimulator } from "./run-simulator.ts";

const timeoutMs = 15 * 60_000;

/** The file in `packages`, the words before the value, the value, and its replacement. */
const timers = [
  ["member/src/identity/handshake/handshakes.ts", "repeatHeartbeats = ", "2", "3"],
  ["member/src/controllers/seed-peers/seed-peer-watch.ts", "idleIntervalMs = ", "10_000", "8000"],
  ["member/src/controllers/publishing/attribute-publisher.ts", "retryMs = ", "100", "150"],
  ["member/src/membership/facts/readiness.ts", "healthyAfterMs = ", "5000", "4000"],
  ["machine/src/flags-round.ts", "retryMs = ", "250", "400"],
  ["machine/src/host-watcher.ts", "hostPollMs = ", "1000", "700"],
  ["sim/src/stories/site.ts", "const electionMs = ", "500", "600"],
  ["sim/src/plan.ts", "heartbeatMs: ", "100", "80"],
] as const;

test.each(timers.slice(0, scaled(1, timers.length)))(
  "at most one transcript in ten changes if %s has %s%s replaced by %s",
  { timeout: timeoutMs },
  async (file, words, value, other) => {
    const program = join(repositoryRoot, "node_modules/.cache/mutants/timer.mjs");
    const timer = { id: words, file: `packages/${file}`, from: words + value, to: words + other };
    await bundle(join(repositoryRoot, "packages/sim/src/bin/compare-transcripts.ts"), program, planted(timer));
    const args = globSync("packages/sim/testdata/**/*.txt", { cwd: repositoryRoot });
    const lines = runSimulator({ program, args, timeoutMs });
    const altered = lines.filter((line) => !line.startsWith("same "));
    console.log(`${file}, ${timer.to}: ${altered.length} of ${args.length} transcripts change`);
    expect(lines).toHaveLength(args.length);
    expect(altered.length * 10, altered.join("\n")).toBeLessThanOrEqual(args.length);
  },
);
