/**
 * The one way to call another machine.
 *
 * Silence is not an answer: a machine that has not answered may be slow, paused, cut off or gone. So the result is a union,
 * and the next call to that machine gets a longer deadline.
 */
import type { Clock } from "./ports.ts";

/**
 * A sign that the TLS settings of two machines differ. `distrust`: one side has refused the certificate of the other.
 * `no-tls`: the port does not use TLS. `reset`: the port has closed a connection without TLS. `hang-up`: it has closed a
 * new connection after the handshake, without a response. The last two have other causes too.
 */
export type TlsFault = "distrust" | "no-tls" | "reset" | "hang-up";

/** The machine has not answered. This is no evidence for anything. */
export interface NoResponse {
  readonly kind: "unknown";
  /** What happened, such as "did not answer within 4 s". It never says what that might mean. */
  readonly why: string;
  /** A port has accepted the connection. */
  readonly isOpen: boolean;
  /** The deadline has passed, so a longer one may help. */
  readonly isLate: boolean;
  readonly tlsFault?: TlsFault | undefined;
}

/** `closed`: the machine has refused the connection. */
export type RpcFailure = { readonly kind: "closed" } | NoResponse;

export type RpcResult<T> = { readonly kind: "answer"; readonly value: T } | RpcFailure;

export const answered = <T>(value: T): RpcResult<T> => ({ kind: "answer", value });

/** The result of a call that has failed before its deadline. */
export const noResponse = (why: string, isOpen: boolean): NoResponse => ({
  kind: "unknown",
  why,
  isOpen,
  isLate: false,
});

/** The result of a call whose deadline has passed. */
export function timedOut(deadlineMs: number, isOpen: boolean): NoResponse {
  const why = `did not answer within ${Number((deadlineMs / 1000).toFixed(1))} s`;
  return { kind: "unknown", why, isOpen, isLate: true };
}

export const rpcFailureText = (result: RpcFailure): string =>
  result.kind === "closed" ? "connection refused" : result.why;

/** How long one call may take. By default, it gets the growing deadline of its machine. */
export interface RpcTimeout {
  /** The time that the machine needs for the answer itself. It is added to the deadline. */
  readonly workMs?: number;
  /** The time that the caller has left. Only a machine that has answered more slowly before gets more. */
  readonly leftMs?: number;
  /** The whole deadline, for a caller that cannot ask again. */
  readonly onceMs?: number;
}

export interface Deadlines {
  /** The deadline for a machine of which nothing is known. */
  readonly firstMs: number;
  /** The longest deadline. A machine that accepts no connection gets half of it, so that its return is noticed soon. */
  readonly lastMs: number;
}

/** @param electionMs a cluster with a longer election timeout has a slower network. @param limitMs that of the user. */
export function deadlinesFor({ electionMs = 0, limitMs = 0 }: { electionMs?: number; limitMs?: number }): Deadlines {
  const firstMs = Math.max(1000, electionMs);
  return { firstMs, lastMs: Math.max(8 * firstMs, limitMs) };
}

/** The timeout of etcdctl. A client that sends no deadline may have one too. */
const usualCallMs = 5000;

/** Returns how long one wait of a client's call may take. The rest is for its proposal, or for its refusal to arrive. */
export const shareOfCallMs = (deadlineMs: number | undefined, nowMs: number): number =>
  Math.max(0, Math.floor(0.6 * (deadlineMs === undefined ? usualCallMs : deadlineMs - nowMs)));

interface Pace {
  /** Doubles with each deadline that passes, until the machine answers or refuses. */
  grownMs: number;
  /** Twice the time of its slowest answer since `slowAtMs`. A new connection may need that time again. */
  slowMs: number;
  slowAtMs: number;
}

const slowMemoryMs = 300_000;
const machinesMax = 256;

/** Remembers how slow each machine is, and gives each call its deadline. */
export class AdaptiveTimeouts {
  readonly deadlines: Deadlines;
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #paces: Map<string, Pace> = new Map();

  constructor(clock: Pick<Clock, "nowMs">, deadlines: Deadlines) {
    this.#clock = clock;
    this.deadlines = deadlines;
  }

  #paceOf(machine: string): Pace {
    const pace = this.#paces.get(machine) ?? { grownMs: 0, slowMs: 0, slowAtMs: 0 };
    // The machine that was not asked for the longest time is forgotten first.
    this.#paces.delete(machine);
    const [oldest] = this.#paces.set(machine, pace).keys();
    if (oldest !== undefined && this.#paces.size > machinesMax) this.#paces.delete(oldest);
    if (this.#clock.nowMs() - pace.slowAtMs > slowMemoryMs) pace.slowMs = 0;
    return pace;
  }

  /**
   * Calls once. After `unknown`, the caller retries, or tells its user that it does not know.
   *
   * @param machine names the machine, for example by its URLs.
   * @param send calls within the deadline. It does not reject.
   */
  async call<T>(
    machine: string,
    send: (deadlineMs: number) => Promise<RpcResult<T>>,
    wait: RpcTimeout = {},
  ): Promise<RpcResult<T>> {
    const { workMs = 0, leftMs = Number.POSITIVE_INFINITY, onceMs } = wait;
    if (onceMs !== undefined) return await send(onceMs);
    const { firstMs, lastMs } = this.deadlines;
    const pace = this.#paceOf(machine);
    const startedMs = this.#clock.nowMs();
    const deadlineMs = Math.ceil(Math.max(firstMs, pace.slowMs, Math.min(pace.grownMs, leftMs)));
    const result = await send(deadlineMs + workMs);
    if (result.kind !== "unknown") pace.grownMs = 0;
    else if (result.isLate) pace.grownMs = Math.min(2 * deadlineMs, result.isOpen ? lastMs : lastMs / 2);
    const slowMs = Math.min(lastMs, 2 * (this.#clock.nowMs() - startedMs - workMs));
    if (result.kind === "answer" && slowMs >= pace.slowMs) Object.assign(pace, { slowMs, slowAtMs: startedMs });
    return result;
  }
}

export const sleepOn = (clock: Clock, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.startTimer(ms, resolve));
