/** The program's side of a thread that runs members. */
import { Worker } from "node:worker_threads";
import { InputError } from "@quorate/client";
import thread from "../dist/thread-source.cjs";
import type { ThreadData, ThreadMessage, ThreadRequest } from "./messages.ts";

type MethodOf<Host> = {
  [Name in keyof Host]: Host[Name] extends (...args: never) => unknown ? Name : never;
}[keyof Host] &
  string;
type Method<Host, Name extends keyof Host> = Extract<Host[Name], (...args: never) => unknown>;

export class Thread<Host, Event = never> {
  /** Resolves with the reason when the thread has ended. */
  readonly ended: Promise<Error>;
  readonly #worker: Worker;
  readonly #pending: Map<number, { resolve(value: unknown): void; reject(error: Error): void }> = new Map();
  #lastId = 0;
  #end: Error | undefined;

  constructor(host: ThreadData["host"], onEvent?: (event: Event) => void) {
    const unread = new Int32Array(new SharedArrayBuffer(4));
    const { source, cached } = thread;
    const filename = thread.filename?.endsWith("thread-source.cjs") ? thread.filename : "";
    const workerData: ThreadData = { host, source, filename, unread };
    const main = host === "cluster" && filename !== "" ? cached : source;
    // Loaders and agents of the program have no business in this thread.
    const env = { ...process.env, NODE_OPTIONS: "" };
    this.#worker = new Worker(main, { eval: true, workerData, execArgv: [], env, name: "quorate" });
    this.#worker.on("message", (message: ThreadMessage) => {
      if (message.kind === "event") {
        Atomics.sub(unread, 0, 1);
        return onEvent?.(message.event as Event);
      }
      const call = this.#pending.get(message.id);
      this.#pending.delete(message.id);
      if (message.kind === "result") call?.resolve(message.value);
      else call?.reject(new (message.isInput ? InputError : Error)(message.message));
    });
    this.#worker.on("error", (cause: Error) => {
      this.#end ??= new Error(`the thread of the ${host} has failed: ${cause.message}`, { cause });
    });
    this.ended = new Promise((resolve) => {
      this.#worker.once("exit", () => {
        this.#end ??= new Error(`the ${host} is closed`);
        for (const call of this.#pending.values()) call.reject(this.#end);
        this.#pending.clear();
        resolve(this.#end);
      });
    });
  }

  call<Name extends MethodOf<Host>>(
    method: Name,
    ...args: Parameters<Method<Host, Name>>
  ): Promise<Awaited<ReturnType<Method<Host, Name>>>> {
    return new Promise((resolve, reject) => {
      if (this.#end !== undefined) throw this.#end;
      const request: ThreadRequest = { id: ++this.#lastId, method, args };
      this.#worker.postMessage(request);
      this.#pending.set(request.id, { resolve, reject });
    });
  }

  /** Ends the thread at once. Its sockets and files are closed. */
  async close(): Promise<void> {
    await this.#worker.terminate();
    await this.ended;
  }
}
