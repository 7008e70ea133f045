/**
 * Finds out whether the CPU, a disk or the network makes this member slow.
 *
 * A long duration does not show its cause. Suppose that m1 has a healthy disk, but the kernel pauses its process for
 * 1.8 s of every 2 s. An fsync of 8 ms then seems to take 1.8 s, and so may a round trip to m2 or m3. A simple
 * threshold would blame the disk, and the operator would replace the wrong part.
 *
 * So the meter checks the CPU first. Linux counts the wait for a core. Pauses, and that wait on other systems, show as
 * a late timer that neither work nor the disk explains. A slow fsync or round trip counts only if CPU shortage, late
 * timers and the write load do not explain it. The network is blamed only if the links to both m2 and m3 have become
 * slower.
 *
 * The price is that a verdict needs several slow samples, and that a CPU shortage can hide a slow disk.
 */
import { type KnownSlowness, type SlowCause, slowCauses } from "@quorate/api";
import { durationText, type MemberId, LogThrottle, type Timer } from "@quorate/base";
import type { MemberObserver } from "@quorate/datadir";
import type { MemberPorts } from "@quorate/member";
import type { CpuShortage } from "@quorate/platform";
import { RecentDelays } from "./recent-delays.ts";
import { RoundTrips } from "./round-trips.ts";

/** The longest time between two samples. The time is random, because a fixed one could always miss periodic pauses. */
const sampleMsMax = 200;
/**
 * A timer is late from `ms` on, which an idle Windows machine can reach. It then casts doubt on durations for `keptMs`.
 */
const late = { ms: 16, keptMs: 2000 } as const;
/**
 * Limits for pauses and blocking disk calls. The member is slow if they add up to one second, without the longest, in
 * the last 64 samples. These samples cover about six seconds.
 */
const waitLimits = { count: 64, slowMs: late.ms, totalMs: 1000 } as const;
/** Limits for fsyncs of the WAL. A healthy disk needs up to 10 ms. The total is most of an election timeout. */
const walLimits = { count: 32, slowMs: 32, totalMs: 750 } as const;
/** Limits for database commits. They are rarer and larger, and no write waits for a single one. */
const databaseLimits = { ...walLimits, count: 12, slowMs: 250 } as const;
/** How often each operation may have to wait for the event loop. */
const turns = { wal: 4, database: 10, network: 3 } as const;
/** Under load, an operation queues after the bytes of about the last second. A healthy machine moves them this fast. */
const load = { decayMs: 1000, bytesPerMs: 10_000 } as const;
/** As in etcd, the log names an fsync of this duration even if it is the only one. */
const loggedMs = 1000;

/** Tools for etcd match "slow fdatasync". The network has no line, because a member cannot tell which end is slow. */
const messages = {
  cpu: "this member lacks CPU",
  wal: "slow fdatasync; the disk of the WAL is slow",
  database: "the disk of the database is slow",
} as const;

export interface SlownessParts extends Pick<MemberPorts, "clock" | "disk" | "logger" | "random"> {
  readonly cpu: Pick<CpuShortage, "isAcute" | "lasting">;
  readonly heartbeatMs: number;
  /** Returns the CPU time that the process has used. */
  readonly cpuMs: () => number;
}

export class SlownessMeter {
  /** The verdict at the last sample. */
  current: readonly KnownSlowness[] = [];
  readonly #parts: SlownessParts;
  readonly #logThrottle: LogThrottle;
  readonly #pauses = new RecentDelays(waitLimits);
  readonly #diskWaits = new RecentDelays(waitLimits);
  readonly #syncs = { wal: new RecentDelays(walLimits), database: new RecentDelays(databaseLimits) };
  readonly #written = { bytes: 0, atMs: 0 };
  readonly #roundTrips = new RoundTrips();
  #worstTimer = { lateMs: 0, atMs: 0 };
  #lastTimerMs = 0;
  #timer: Timer | undefined;

  constructor(parts: SlownessParts) {
    this.#parts = parts;
    this.#logThrottle = new LogThrottle(() => parts.clock.nowMs());
  }

  start(): void {
    const { clock, random, disk, cpu, cpuMs } = this.#parts;
    const delayMs = random.below(sampleMsMax);
    const before = { atMs: clock.nowMs(), cpuMs: cpuMs(), blockedMs: disk.blockedMs?.() ?? 0 };
    this.#timer = clock.startTimer(delayMs, () => {
      const nowMs = clock.nowMs();
      const waitedMs = nowMs - before.atMs - delayMs - (cpuMs() - before.cpuMs);
      const blockedMs = Math.min(waitedMs, (disk.blockedMs?.() ?? 0) - before.blockedMs);
      this.#diskWaits.add(cpu.isAcute ? 0 : blockedMs, nowMs);
      this.#pauses.add(waitedMs - blockedMs, nowMs);
      this.current = this.#verdict(nowMs);
      for (const { cause, evidence } of this.current) this.#log(cause, evidence);
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Call this for each timer of the member. */
  onTimer(lateMs: number): void {
    const atMs = this.#parts.clock.nowMs();
    this.#lastTimerMs = atMs;
    if (lateMs >= late.ms && lateMs > this.#lateMs() / 2) this.#worstTimer = { lateMs, atMs };
  }

  onRoundTrip(peer: MemberId, ms: number): void {
    const explainedMs = this.#isTelling("network", ms) ? this.#allowedMs(ms) : ms;
    this.#roundTrips.add(peer, ms, this.#parts.clock.nowMs(), explainedMs);
  }

  /** Returns an observer that feeds both this meter and `other`. */
  observing(other: MemberObserver): MemberObserver {
    return {
      ...other,
      onWalWrite: (bytes, ms) => {
        other.onWalWrite?.(bytes, ms);
        const nowMs = this.#parts.clock.nowMs();
        this.#written.bytes = this.#recentBytes(nowMs) + bytes;
        this.#written.atMs = nowMs;
      },
      onWalSync: (ms) => {
        other.onWalSync?.(ms);
        this.#onSync("wal", ms);
      },
      onBackendCommit: (ms) => {
        other.onBackendCommit?.(ms);
        this.#onSync("database", ms);
      },
    };
  }

  #recentBytes(atMs: number): number {
    return this.#written.bytes * Math.exp(Math.min(0, this.#written.atMs - atMs) / load.decayMs);
  }

  /** Returns the time that the load explains in an operation that has just taken `ms`. */
  #allowedMs(ms: number): number {
    return this.#recentBytes(this.#parts.clock.nowMs() - ms) / load.bytesPerMs;
  }

  /** How late timers are at present, or 0. After a pause, an fsync can end before the overdue heartbeat fires. */
  #lateMs(): number {
    const nowMs = this.#parts.clock.nowMs();
    const { lateMs, atMs } = this.#worstTimer;
    const overdueMs = nowMs - this.#lastTimerMs - this.#parts.heartbeatMs;
    return Math.max(nowMs - atMs <= late.keptMs ? lateMs : 0, overdueMs >= late.ms ? overdueMs : 0);
  }

  /**
   * Tells whether a duration is evidence about the disk or the network. A long one is not if late timers explain it, or
   * if the threads for the disk may have waited for a core.
   */
  #isTelling(cause: keyof typeof turns, ms: number): boolean {
    const { isAcute, lasting } = this.#parts.cpu;
    return ms < walLimits.slowMs || (!isAcute && lasting === undefined && ms > turns[cause] * this.#lateMs());
  }

  #onSync(cause: "wal" | "database", ms: number): void {
    const allowedMs = this.#allowedMs(ms);
    if (!this.#isTelling(cause, ms)) return;
    this.#syncs[cause].add(ms, this.#parts.clock.nowMs(), allowedMs);
    if (cause === "wal" && ms - allowedMs >= loggedMs)
      this.#log(cause, `an fsync took ${durationText(Math.round(ms))}`);
  }

  #verdict(nowMs: number): KnownSlowness[] {
    const { lasting } = this.#parts.cpu;
    if (lasting !== undefined) return [{ cause: "cpu", evidence: lasting }];
    const found = (cause: SlowCause, delays: RecentDelays, what: string): KnownSlowness[] => {
      const ms = delays.slowMs(nowMs);
      return ms === undefined ? [] : [{ cause, evidence: `${what} about ${Math.round(ms)} ms` }];
    };
    const cpu = found("cpu", this.#pauses, "again and again, its process does not get to run for");
    const network = this.#roundTrips.evidence(nowMs);
    const syncs = [
      ...found("wal", this.#syncs.wal, "recent fsyncs of its WAL took"),
      ...found("database", this.#syncs.database, "recent commits of its database took"),
    ];
    // A process can also lose the CPU during a read, a write or a probe.
    if (cpu.length > 0) return [...cpu, ...syncs];
    return [
      ...syncs,
      ...found("database", this.#diskWaits, "again and again, reads or writes of its files block it for"),
      ...(network === undefined ? [] : [{ cause: "network" as const, evidence: network }]),
    ];
  }

  #log(cause: SlowCause, reason: string): void {
    if (cause !== "network" && this.#logThrottle.passes(cause))
      this.#parts.logger.log("warn", messages[cause], { reason, advice: slowCauses[cause].advice });
  }
}
