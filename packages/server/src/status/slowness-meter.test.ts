import type { Clock, MemberId } from "@quorate/base";
import { expect, test } from "vitest";
import { SlownessMeter } from "./slowness-meter.ts";

interface Phase {
  readonly seconds: number;
  /** The event loop stands still for the first `ms` of each period. */
  readonly held?: readonly [by: "kernel" | "work" | "read", ms: number, periodMs: number];
  /** One operation follows the other, and each takes this time. */
  readonly syncMs?: number;
  readonly commitMs?: number;
  readonly cpu?: { isAcute?: boolean; lasting?: string };
  readonly syncBytes?: number;
  readonly roundTripsMs?: readonly number[];
}

/** Runs a member in steps of a millisecond. */
function run(phases: readonly Phase[]): { causes: string[]; lines: string[] } {
  const spent = { kernel: 0, work: 0, read: 0 };
  const timers = new Map<() => void, number>();
  const lines: string[] = [];
  let nowMs = 0;
  let draws = 0;
  const shortage = { isAcute: false };
  const startTimer = (ms: number, fire: () => void): unknown => timers.set(fire, nowMs + ms);
  const meter = new SlownessMeter({
    clock: { nowMs: () => nowMs, startTimer } as Clock,
    random: { below: (bound) => (++draws * 337) % bound },
    disk: { blockedMs: () => spent.read },
    logger: { log: (_level, message) => void lines.push(message) },
    cpu: shortage,
    heartbeatMs: 100,
    cpuMs: () => spent.work,
  });
  const observer = meter.observing({});
  const beat = (): void => void startTimer(100, beat);
  beat();
  meter.start();
  for (const {
    seconds,
    cpu,
    held,
    syncMs = Infinity,
    commitMs = Infinity,
    syncBytes = 0,
    roundTripsMs = [],
  } of phases) {
    Object.assign(shortage, { isAcute: false, lasting: undefined }, cpu);
    const started = { sync: nowMs, commit: nowMs };
    for (let at = 0; at < 1000 * seconds; at++, nowMs++) {
      if (held !== undefined && at % held[2] < held[1]) {
        spent[held[0]] += 1;
        continue;
      }
      if (nowMs - started.sync >= syncMs) {
        observer.onWalWrite(syncBytes, 0);
        observer.onWalSync(nowMs - started.sync);
        started.sync = nowMs;
      }
      if (nowMs - started.commit >= commitMs) {
        observer.onBackendCommit(nowMs - started.commit);
        started.commit = nowMs;
      }
      if (at % 4000 === 0) roundTripsMs.forEach((ms, id) => meter.onRoundTrip(BigInt(id) as MemberId, ms));
      for (const [fire, dueMs] of timers) {
        if (dueMs > nowMs) continue;
        timers.delete(fire);
        meter.onTimer(nowMs - dueMs);
        fire();
      }
    }
  }
  return { causes: meter.current.map(({ cause }) => cause), lines };
}

const fast: Phase = { seconds: 5, syncMs: 1, commitMs: 20, roundTripsMs: [1, 1] };
const held = (...how: NonNullable<Phase["held"]>): Phase => ({ ...fast, seconds: 10, syncMs: 8, held: how });
const quiet: Phase[] = [{ seconds: 0.3, syncMs: 200 }, { seconds: 9.7 }];
const spike: Phase = { seconds: 0.7, syncMs: 600 };

test.each<[string, string[], Phase[]]>([
  ["fsyncs of 400 ms", ["wal"], [{ seconds: 2, syncMs: 400 }]],
  ["two fsyncs of 2 s", ["wal"], [{ seconds: 5, syncMs: 2000 }]],
  ["one fsync of 2 s", [], [{ seconds: 3, syncMs: 2000 }]],
  ["fsyncs of 40 ms", ["wal"], [{ seconds: 2, syncMs: 40 }]],
  ["fsyncs of 30 ms", [], [{ seconds: 9, syncMs: 30 }]],
  [
    "long fsyncs and round trips under a heavy load",
    [],
    [{ seconds: 9, syncMs: 200, syncBytes: 1e6, roundTripsMs: [200, 200] }],
  ],
  ["three long fsyncs among fast ones", ["wal"], [spike, fast, spike, fast, spike, fast]],
  [
    "slow fsyncs, and then fast ones",
    [],
    [
      { seconds: 9, syncMs: 400 },
      { ...fast, seconds: 1 },
    ],
  ],
  ["slow fsyncs, and then none", [], [{ seconds: 9, syncMs: 2000 }, { seconds: 20 }]],
  ["an fsync of 200 ms every ten seconds", ["wal"], [1, 2, 3, 4, 5].flatMap(() => quiet)],
  ["long fsyncs while Linux counts a shortage", ["cpu"], [{ seconds: 9, syncMs: 600, cpu: { lasting: "it waits" } }]],
  ["long fsyncs during a short burst of other programs", [], [{ seconds: 3, syncMs: 600, cpu: { isAcute: true } }]],
  ["slow commits", ["database"], [{ ...fast, commitMs: 800 }]],
  ["reads that block", ["database"], [held("read", 200, 220)]],
  ["a quota with the period of the heartbeat", ["cpu"], [held("kernel", 90, 100)]],
  ["long pauses", ["cpu"], [held("kernel", 1800, 2000)]],
  ["one pause", [], [held("kernel", 9000, 10_000)]],
  ["short waits for the CPU", [], [held("kernel", 10, 20)]],
  ["much work of its own", [], [held("work", 90, 100)]],
  ["the end of a quota", [], [held("kernel", 90, 100), fast]],
  ["a quota and a slow disk", ["cpu", "wal"], [{ ...held("kernel", 90, 100), syncMs: 2000 }]],
  ["longer round trips to all", ["network"], [{ ...fast, roundTripsMs: [200, 200] }]],
  ["longer round trips to one", [], [{ ...fast, roundTripsMs: [1, 200] }]],
  ["one long round trip to all", [], [{ seconds: 3, roundTripsMs: [200, 200] }]],
])("after %s, a member names the causes %j", (_, causes, phases) => {
  expect(run([fast, ...phases]).causes).toEqual(causes);
});

test("a member that was always distant is not slow", () => {
  expect(run([{ seconds: 30, roundTripsMs: [300, 300] }]).causes).toEqual([]);
});

test("a member logs slow fsyncs once a minute, and does not blame its disk for a pause", () => {
  const line = expect.stringContaining("slow fdatasync");
  expect(run([{ seconds: 90, syncMs: 400 }]).lines).toEqual([line, line]);
  expect(run([{ seconds: 3, syncMs: 2000 }]).lines).toEqual([line]);
  expect(run([fast, held("kernel", 1800, 2000)]).lines).toEqual(["this member lacks CPU"]);
});
