/** A bounded queue in front of the audit thread. If the target is full or stuck, lines are dropped and counted. */
import type { Worker } from "node:worker_threads";
import { Fifo, type Logger, LogThrottle } from "@quorate/base";
import type { AuditReply, AuditTarget } from "./audit-thread.ts";

/** The total length of the lines that wait for the thread. */
const queuedLengthMax = 4 * 1024 * 1024;
/** The start and the shutdown wait at most this long for the target. */
const waitMs = 500;

interface Batch {
  readonly count: number;
  readonly length: number;
}

export class AuditOutput {
  /** The number of lines that were not written. */
  dropped = 0;
  readonly #worker: Worker;
  readonly #logger: Logger;
  readonly #warnings = new LogThrottle(() => performance.now());
  /** The lines of this turn. */
  #lines: string[] = [];
  /** The batches that the thread has not answered. */
  readonly #sent: Fifo<Batch> = new Fifo();
  #queued = { count: 0, length: 0 };
  /** When the thread last answered, or got work while it had none. */
  #progressMs = 0;
  #onEmpty: (() => void) | undefined;
  /** Why the thread has ended. */
  #failure: string | undefined;

  private constructor(worker: Worker, logger: Logger) {
    this.#worker = worker;
    this.#logger = logger;
  }

  /** @throws the system's error if the target cannot be opened. If opening hangs, lines wait and are dropped later. */
  static async open(target: AuditTarget, logger: Logger): Promise<AuditOutput> {
    const [{ Worker }, { auditThreadFile }] = await Promise.all([
      import("node:worker_threads"),
      import("./audit-thread.ts"),
    ]);
    const worker = new Worker(auditThreadFile, { workerData: target, execArgv: [] });
    const output = new AuditOutput(worker, logger);
    await new Promise<void>((resolve, reject) => {
      const fail = (error: Error): void => {
        output.#failure = error.message;
        reject(error);
      };
      worker.on("error", fail);
      // On a busy machine, the thread itself needs time to start.
      worker.once("online", () => setTimeout(resolve, 4 * waitMs).unref());
      worker.once("message", ({ error }: AuditReply) => {
        if (error !== undefined) return fail(Object.assign(new Error(error.message), error));
        worker.on("message", (reply: AuditReply) => output.#onReply(reply)).unref();
        resolve();
      });
    });
    return output;
  }

  /** Never waits and never throws. @param line ends with a line feed. */
  write(line: string): void {
    if (this.#failure !== undefined) return this.#drop(1, this.#failure);
    // A single line is always accepted.
    if (this.#queued.count > 0 && this.#queued.length + line.length > queuedLengthMax)
      return this.#drop(1, "the target does not take lines fast enough");
    if (this.#queued.count === 0) this.#progressMs = performance.now();
    this.#queued.count += 1;
    this.#queued.length += line.length;
    if (this.#lines.push(line) === 1) setImmediate(() => this.#send());
  }

  #send(): void {
    const lines = this.#lines;
    this.#lines = [];
    this.#sent.push({ count: lines.length, length: lines.reduce((sum, { length }) => sum + length, 0) });
    this.#worker.postMessage(lines);
  }

  #onReply({ dropped, error }: AuditReply): void {
    const { count, length } = this.#sent.shift() as Batch;
    this.#queued = { count: this.#queued.count - count, length: this.#queued.length - length };
    this.#progressMs = performance.now();
    if (error !== undefined) this.#drop(dropped, error.message);
    if (this.#queued.count === 0) this.#onEmpty?.();
  }

  #drop(count: number, error: string): void {
    this.dropped += count;
    if (this.#warnings.passes("")) this.#warn(error);
  }

  #warn(error: string): void {
    this.#logger.log("warn", "dropped lines of the audit log; check the target of --audit-log", {
      error,
      "dropped-total": this.dropped,
    });
  }

  /** Call this before the process exits. It does not wait for a target that is already stuck. */
  async drain(): Promise<void> {
    if (this.#queued.count === 0) return;
    await new Promise<void>((resolve) => {
      this.#onEmpty = resolve;
      setTimeout(resolve, Math.max(0, this.#progressMs + waitMs - performance.now()));
    });
    if (this.#queued.count === 0) return;
    this.dropped += this.#queued.count;
    this.#warn("the process exits before the target has taken all lines");
  }
}
