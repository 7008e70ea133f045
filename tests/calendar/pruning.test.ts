/** The real agent with its default periods, next to a real member. Only its clock and its pauses are virtual. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { AgentClock, exportSnapshot, spansOf } from "@quorate/backup";
import { liveKeys, Retention, withDatabase } from "@quorate/backup/testing";
import { silentLogger } from "@quorate/base";
import { allKeys } from "@quorate/keys";
import { decodeKeyValue } from "@quorate/mvcc";
import { afterAll, expect, test, vi } from "vitest";
import { put, runAgentHere } from "../backup/support.ts";
import { clientOf } from "../e2e/support/operations.ts";
import { Scope, ServerCluster } from "../support/index.ts";

vi.mock("../../packages/backup/src/work.ts", () => ({ pause: (ms) => sleep(Math.min(ms, 20)) }));

const dayMs = 24 * 3_600_000;
const keptDays = 14;
const scope = new Scope();
afterAll(() => scope.close());

const until = (isDone) => vi.waitUntil(isDone, { interval: 2, timeout: 30_000 });

async function restoredValue(target, atMs, path) {
  await exportSnapshot(target, { atMs }, path, { signal: new AbortController().signal, onProgress: () => undefined });
  const valueOf = (row) => Buffer.from(decodeKeyValue(row).value).toString();
  return (await withDatabase(path, "read", (database) => liveKeys(database, [allKeys], valueOf))).get("k");
}

test("on each day of a year, a backup restores the last 14 days and has nothing older", {
  timeout: 600_000,
}, async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
  const client = clientOf(scope, cluster.members);
  const folder = scope.dir("target");
  const out = join(scope.dir(), "out.db");
  const firstMs = Date.now() - 366 * dayMs;
  const timeOf = (day) => firstMs + day * dayMs;
  let today = 0;
  let rounds = 0;
  vi.spyOn(Retention.prototype, "pause").mockImplementation(() => {
    rounds += 1;
    return sleep(5);
  });
  const start = () => {
    const startDay = today;
    const clock = new AgentClock(
      { nowMs: () => (today - startDay) * dayMs, wallMs: () => timeOf(today) },
      silentLogger,
    );
    return runAgentHere(scope, client, folder, { clock, intervalMs: 10, snapshotIntervalMs: dayMs });
  };
  let agent = await start();
  /** The state at the end of each day. */
  const states = [];
  for (; today <= 365; today++) {
    // The second agent runs long enough to merge segments.
    if (today === 10 || today === 355) agent = await start();
    const { metrics, target } = agent;
    await until(() => metrics.snapshot_timestamp_seconds === timeOf(today) / 1000);
    const isIdle = today >= 100 && today < 120;
    states.push(isIdle ? states.at(-1) : { value: `day ${today}`, revision: await put(client, "k", `day ${today}`) });
    await until(() => metrics.revision === states[today].revision);
    // The round that runs now may have listed the target too early.
    const awaited = rounds + 2;
    await until(() => rounds >= awaited);

    const oldest = Math.max(0, today - keptDays);
    for (let day = oldest; day <= (today % 73 === 0 ? today : oldest); day++)
      expect(await restoredValue(target, timeOf(day), out), `on day ${today}`).toBe(states[day].value);
    // No agent has measured the night before a restart, so the backup then has one more day.
    const daysMax = keptDays + 2;
    const [{ segments }] = await target.timelines();
    expect(spansOf(segments), `on day ${today}`).toMatchObject([{ state: "restorable" }]);
    const earliestMs = Math.min(...segments.map((one) => one.firstMs ?? one.lastMs));
    expect((timeOf(today) - earliestMs) / dayMs, `the age on day ${today}`).toBeLessThan(daysMax);
    // Next to the segments, there are their folder, three records, and one that is being written.
    expect(readdirSync(folder, { recursive: true }).length).toBeLessThanOrEqual(2 * daysMax + 5);
    // This record has all that the pruning keeps in memory.
    expect(Object.keys(JSON.parse(readFileSync(join(folder, "ages.json"), "utf8"))).length).toBeLessThanOrEqual(
      daysMax + 2,
    );
    expect(metrics.failures_total, agent.lines.at(-1)).toBe(0);
    if (today === 9 || today === 354) await agent.stop();
  }
});
