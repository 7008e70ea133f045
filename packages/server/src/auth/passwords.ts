/**
 * Hashes and compares passwords with bcrypt, which is slow on purpose, so that nobody can try many of them.
 *
 * Some clients log in for each call, and the replicas of a program log in together. So a login shares the check of the
 * previous one if it has the same password, and a right password is remembered for some minutes.
 *
 * That must not speed up guessing. Suppose that m1 remembers ann's password, and mallory sends a million guesses. If only
 * the right one got a quick answer, she would not have to wait for the others. So only the last password that was tried
 * for a user can be shared or remembered, and each other one drops it first. The price is that a client with an old
 * password slows down the next login of the others.
 */
import { createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { KvError } from "@quorate/api";
import {
  AbortError,
  type CallPeer,
  type Clock,
  FairQueue,
  type SharedMemoryBudget,
  type Signal,
  type Timer,
} from "@quorate/base";
import type { PasswordJob } from "./bcrypt.ts";

/** The memory of a waiting job. It keeps its call, even if the client has cancelled that. */
const jobBytes = 4096;
/** A thread needs about 10 MB, so it ends after this time without work. */
const idleMs = 10_000;
/** A right password is remembered for this time after its check. Further logins do not extend that. */
const rememberedMs = 5 * 60_000;
/** bcrypt ignores further bytes. */
const passwordBytesMax = 72;

/** bcrypt repeats a password with a zero byte after it. So zero bytes match the hash of the empty password. */
export const isEmptyPassword = (password: string): boolean =>
  password.slice(0, passwordBytesMax).replaceAll("\0", "") === "";

const bytesOf = ({ password }: PasswordJob): number => jobBytes + password.length;

export interface PasswordThread {
  run(job: PasswordJob): Promise<string | boolean>;
  close(): void;
}

interface Task {
  readonly job: PasswordJob;
  readonly peer: CallPeer | undefined;
  /** Those of all callers. If all have fired, the job is skipped. */
  readonly signals: Signal[];
  readonly result: Promise<string | boolean>;
  settle(result: Promise<string | boolean>): void;
}

/** The last password that was tried for a hash. It is still being checked, or it was right. */
type LastTry = { readonly digest: string } & ({ readonly task: Task } | { readonly expiry: Timer });

/** @param source of a program that contains `password-thread.ts`, if that has no file of its own. */
export async function startPasswordThread(source?: string): Promise<PasswordThread> {
  const [{ Worker }, { threadFile }] = await Promise.all([
    import("node:worker_threads"),
    import("./password-thread.ts"),
  ]);
  const options = { workerData: "quorate passwords", execArgv: [], eval: source !== undefined };
  const worker = new Worker(source ?? threadFile, options);
  worker.unref();
  return {
    run: async (job) => {
      worker.postMessage(job);
      return (await once(worker, "message"))[0] as string | boolean;
    },
    close: () => void worker.terminate().catch(() => undefined),
  };
}

/** Makes this thread one for passwords, if `startPasswordThread` has started it. */
export async function servePasswords(): Promise<void> {
  await import("./password-thread.ts");
}

/** Hashes and compares passwords in other threads, so that logins delay no heartbeat. */
export class Passwords {
  readonly #memory: SharedMemoryBudget;
  readonly #clock: Clock;
  readonly #cost: number;
  readonly #threadsMax: number;
  readonly #startThread: () => Promise<PasswordThread>;
  readonly #waiting: FairQueue<Task> = new FairQueue();
  /** By the stored hash. So no entry fits a changed password or a deleted user. */
  readonly #lastTries: Map<string, LastTry> = new Map();
  readonly #salt: Buffer = randomBytes(32);
  readonly #idle: { readonly thread: PasswordThread; readonly timer: Timer }[] = [];
  #busy = 0;

  /** @param memory counts the waiting jobs. */
  constructor(
    clock: Clock,
    memory: SharedMemoryBudget,
    cost: number,
    threadsMax: number,
    startThread: () => Promise<PasswordThread>,
  ) {
    this.#clock = clock;
    this.#memory = memory;
    this.#cost = cost;
    this.#threadsMax = threadsMax;
    this.#startThread = startThread;
  }

  /** Returns the bcrypt text. Rejects with `KvError` if the password is too long, or if too many wait. */
  async hash(password: string, signal: Signal): Promise<string> {
    if (Buffer.byteLength(password) > passwordBytesMax) throw new KvError("passwordTooLong");
    return (await this.#add({ password, cost: this.#cost }, signal).result) as string;
  }

  /** An empty password matches nothing. Rejects with `KvError` if too many wait. */
  async matches(password: string, hash: string, signal: Signal, peer?: CallPeer): Promise<boolean> {
    const digest = createHmac("sha256", this.#salt)
      .update(JSON.stringify([password, hash]))
      .digest("base64");
    const last = this.#lastTries.get(hash);
    if (last?.digest === digest) {
      if ("expiry" in last) return true;
      last.task.signals.push(signal);
      return (await last.task.result) === true;
    }
    this.#forget(hash);
    if (isEmptyPassword(password)) return false;
    const own = { digest, task: this.#add({ password, hash }, signal, peer) };
    this.#lastTries.set(hash, own);
    let isRight = false;
    try {
      isRight = (await own.task.result) === true;
      return isRight;
    } finally {
      if (this.#lastTries.get(hash) === own) {
        this.#forget(hash);
        if (isRight) this.#remember(hash, digest);
      }
    }
  }

  #remember(hash: string, digest: string): void {
    this.#lastTries.set(hash, { digest, expiry: this.#clock.startTimer(rememberedMs, () => this.#forget(hash)) });
  }

  #forget(hash: string): void {
    const last = this.#lastTries.get(hash);
    if (last !== undefined && "expiry" in last) last.expiry.cancel();
    this.#lastTries.delete(hash);
  }

  #add(job: PasswordJob, signal: Signal, peer?: CallPeer): Task {
    if (!this.#memory.tryAdd(bytesOf(job), peer)) {
      throw new KvError("tooManyRequests", {
        explanation:
          "The member has no memory for more passwords that wait for their check. Try again later, and keep the token.",
      });
    }
    const { promise: result, resolve: settle } = Promise.withResolvers<string | boolean>();
    const task = { job, peer, signals: [signal], result, settle };
    this.#waiting.push(task, peer);
    this.#next();
    return task;
  }

  #next(): void {
    while (this.#busy < this.#threadsMax) {
      const task = this.#waiting.shift();
      if (task === undefined) return;
      this.#memory.add(-bytesOf(task.job), task.peer);
      const isWanted = task.signals.some(({ aborted }) => !aborted);
      task.settle(isWanted ? this.#run(task.job) : Promise.reject(new AbortError("the caller gave up")));
    }
  }

  async #run(job: PasswordJob): Promise<string | boolean> {
    this.#busy += 1;
    try {
      const idle = this.#idle.pop();
      idle?.timer.cancel();
      const thread = idle?.thread ?? (await this.#startThread());
      const result = await thread.run(job);
      // The thread that has been idle longest is first.
      this.#idle.push({ thread, timer: this.#clock.startTimer(idleMs, () => this.#idle.shift()?.thread.close()) });
      return result;
    } finally {
      this.#busy -= 1;
      this.#next();
    }
  }

  close(): void {
    for (const hash of this.#lastTries.keys()) this.#forget(hash);
    for (const { thread, timer } of this.#idle.splice(0)) {
      timer.cancel();
      thread.close();
    }
  }
}
