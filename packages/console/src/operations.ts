/** Starts and follows changes of members. With etcd, this process takes the steps, and only it knows of them. */
import { isRunning, type OperationState } from "@quorate/api";
import { errorText } from "@quorate/base";
import { type ChangeRequest, type Client, isUnsupported, type Operation } from "@quorate/client";
import { Refusal } from "./rows.ts";

const endedMax = 20;

export class Operations {
  readonly #client: Client;
  /** The last state of the change that this process has started. */
  #own: { operation: Operation; readonly stop: AbortController; ended: Promise<void> } | undefined;
  /** The changes that the cluster does not record. */
  readonly #ended: Operation[] = [];

  constructor(client: Client) {
    this.#client = client;
  }

  /** Resolves when the change has begun. */
  async start(request: ChangeRequest): Promise<void> {
    if (this.#own !== undefined) throw new Refusal("Another change of members is running.");
    const stop = new AbortController();
    const progress = this.#client.membership.change(request, { signal: stop.signal });
    const { value: first } = await progress.next();
    if (first === undefined) return;
    const own = { operation: first, stop, ended: Promise.resolve() };
    const follow = async (): Promise<void> => {
      try {
        for await (own.operation of progress);
      } catch (error) {
        own.operation = { ...own.operation, state: "failed" satisfies OperationState, reason: errorText(error) };
      }
      if (own.operation.id === "" && this.#ended.push(own.operation) > endedMax) this.#ended.shift();
      this.#own = undefined;
    };
    this.#own = own;
    own.ended = follow();
  }

  async cancel(): Promise<void> {
    if (this.#own?.operation.id === "") await this.close();
    else await this.#client.membership.cancel();
  }

  /** @param id from the status of the cluster, or empty. */
  async running(id: string): Promise<Operation | undefined> {
    const own = this.#own?.operation;
    if (own !== undefined && isRunning(own)) return own;
    if (id === "") return undefined;
    // The first message of a watch has the present state, with the progress of the learners.
    for await (const operation of this.#client.membership.watch(id, { signal: AbortSignal.timeout(1000) })) {
      return isRunning(operation) ? operation : undefined;
    }
    return undefined;
  }

  /** Newest first. */
  async history(): Promise<Operation[]> {
    const recorded = await this.#client.membership.history().catch((error: unknown) => {
      if (isUnsupported(error)) return [];
      throw error;
    });
    return [...recorded, ...this.#ended].sort((a, b) => b.startedAtMs - a.startedAtMs);
  }

  /** Cancels a change whose steps this process takes. Quorate goes on with its own. */
  async close(): Promise<void> {
    this.#own?.stop.abort();
    await this.#own?.ended;
  }
}
