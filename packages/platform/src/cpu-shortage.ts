/** Finds out from the counts of Linux whether this thread lacks CPU. Other systems have none, and never show a shortage. */
import { cgroupThrottledMs, readOrEmpty } from "./cgroups.ts";

/** What the thread has done during `spanMs`. */
interface ThreadTimes {
  readonly spanMs: number;
  readonly ranMs: number;
  /** It had work, but no core. */
  readonly waitedMs: number;
  /** The part of that wait which a CPU limit explains. */
  readonly throttledMs: number;
}

/** A thread that waits for less than this share of the time still has time to spare. */
const waitedShareMin = 0.4;
/** Members and clients that load one machine wait about as long as they run. That is load, and no fault of the host. */
const waitPerRunMin = 3;
/** A limit is exhausted however much the thread runs. Below this share, it has only cut a burst such as the start. */
const throttledShareMin = 0.1;
/** Turns adapt to the last second. A finding needs ten seconds, so that a short burst of another program is none. */
const windowMs = { acute: 1000, lasting: 10_000 } as const;
const sampleMs = windowMs.acute / 2;
/** After a freeze of this length, the peers have closed their streams, and their new connections have queued up. */
const freezeMs = 5000;
/** Node accepts one connection per turn. So turns stay short for this time after a freeze. */
const reconnectMs = 10_000;

/** Returns the evidence of a shortage, or undefined. */
function shortageIn({ spanMs, ranMs, waitedMs, throttledMs }: ThreadTimes): string | undefined {
  const share = (ms: number): string => `${Math.min(100, Math.round((100 * ms) / spanMs))} %`;
  if (throttledMs >= throttledShareMin * spanMs) return `its CPU limit stops it for ${share(throttledMs)} of the time`;
  if (waitedMs < waitedShareMin * spanMs || waitedMs < waitPerRunMin * ranMs) return undefined;
  return `its main thread waits for a core for ${share(waitedMs)} of the time, and runs for ${share(ranMs)}`;
}

/** Totals since the start. */
type CpuSample = Omit<ThreadTimes, "spanMs"> & { readonly atMs: number };

export class CpuShortage {
  /** Whether the thread has lacked CPU in the last second. */
  isAcute = false;
  /** Whether the thread should batch more work in longer turns. */
  wantsLongTurns = false;
  /** The evidence, if it has lacked CPU in the last ten seconds. */
  lasting: string | undefined;
  readonly #read: (path: string) => string;
  readonly #samples: CpuSample[] = [];
  /** The cgroups' count at the last sample, if that has read it. */
  #groupsMs: number | undefined;
  #resumedMs = Number.NEGATIVE_INFINITY;

  constructor(read: (path: string) => string = readOrEmpty) {
    this.#read = read;
  }

  /** Call this often, on the thread itself. It needs no timer, so it also works while a member opens its files. */
  update(atMs: number): void {
    const last = this.#samples.at(-1);
    if (last !== undefined && atMs - last.atMs < sampleMs) return;
    const [ranNs = 0, waitedNs = 0] = this.#read("/proc/thread-self/schedstat").split(" ").map(Number);
    const totals = { ranMs: ranNs / 1e6, waitedMs: waitedNs / 1e6 };
    const throttledMs = last && last.throttledMs + this.#throttledPart(totals.waitedMs - last.waitedMs);
    const now = { ...totals, atMs, throttledMs: throttledMs ?? 0 };
    if (this.#samples.push(now) > 1 + windowMs.lasting / sampleMs) this.#samples.shift();
    this.isAcute = this.#judge(now, windowMs.acute) !== undefined;
    if (last !== undefined && atMs - last.atMs >= freezeMs) this.#resumedMs = atMs;
    this.wantsLongTurns = this.isAcute && atMs - this.#resumedMs >= reconnectMs;
    this.lasting = this.#judge(now, windowMs.lasting);
  }

  /** A cgroup adds up all its cores and processes, so its count is only a bound. A calm thread need not read it. */
  #throttledPart(waitedMs: number): number {
    const beforeMs = this.#groupsMs;
    this.#groupsMs = waitedMs < (throttledShareMin * sampleMs) / 2 ? undefined : cgroupThrottledMs(this.#read);
    if (beforeMs === undefined || this.#groupsMs === undefined) return 0;
    return Math.max(0, Math.min(waitedMs, this.#groupsMs - beforeMs));
  }

  #judge(now: CpuSample, lengthMs: number): string | undefined {
    const first = this.#samples.findLast(({ atMs }) => now.atMs - atMs >= lengthMs) ?? this.#samples[0] ?? now;
    return shortageIn({
      spanMs: Math.max(lengthMs, now.atMs - first.atMs),
      ranMs: now.ranMs - first.ranMs,
      waitedMs: now.waitedMs - first.waitedMs,
      throttledMs: now.throttledMs - first.throttledMs,
    });
  }
}
