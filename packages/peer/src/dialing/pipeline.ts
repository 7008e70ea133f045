import type { ClientRequest } from "node:http";
import { hexId, errorText } from "@quorate/base";
import { encodeMessage, entryMemory, type Message, MessageType } from "@quorate/raft";
import { inBackground } from "../bugs.ts";
import type { PeerContext } from "../context.ts";
import { identityHeaders } from "../headers.ts";
import { Redial } from "./redial.ts";
import { checkPosted } from "./refusal.ts";

/** Posts single messages to a peer without a stream, or to a sender that is not a known member. */
export class Pipeline {
  /** Spaces the heartbeats to a closed port. The pause ends when a process there opens its streams. */
  readonly refusals: Redial;
  readonly #peer: PeerContext;
  readonly #queue: Message[] = [];
  #queuedBytes = 0;
  readonly #requests: Set<ClientRequest> = new Set();
  #working = 0;
  #stopped = false;

  constructor(peer: PeerContext) {
    this.#peer = peer;
    this.refusals = new Redial(peer.clock, peer.limits.redialMs);
  }

  /** The number of requests that are running. */
  get running(): number {
    return this.#working;
  }

  /** @returns false if the queue is full. Then the message is dropped. */
  enqueue(message: Message): boolean {
    if (this.#stopped) return true;
    if (message.type === MessageType.heartbeat && this.refusals.isFailing && this.refusals.waitMs > 0) {
      this.#peer.traffic.sendFailures += 1;
      return true;
    }
    const { pipelineQueueMax, queuedBytesMax } = this.#peer.limits;
    if (this.#queue.length >= pipelineQueueMax) return false;
    const bytes = entryMemory(message.entries);
    if (this.#queuedBytes > 0 && this.#queuedBytes + bytes > queuedBytesMax) return false;
    this.#queue.push(message);
    this.#queuedBytes += bytes;
    if (this.#working < this.#peer.limits.pipelineWorkers) {
      this.#working++;
      inBackground(this.#work());
    }
    return true;
  }

  /** Drops all queued messages, and aborts requests. */
  stop(): void {
    this.#stopped = true;
    this.#queue.length = 0;
    for (const request of this.#requests) request.destroy();
  }

  async #work(): Promise<void> {
    for (let message = this.#queue.shift(); message !== undefined; message = this.#queue.shift()) {
      this.#queuedBytes -= entryMemory(message.entries);
      await this.#post(message);
    }
    this.#working--;
  }

  async #post(message: Message): Promise<void> {
    const { host, urls, activity, limits, peerId, dialer, traffic } = this.#peer;
    const body = encodeMessage(message);
    traffic.sentBytes += body.length;
    const url = urls.current;
    let request: ClientRequest | undefined;
    try {
      if (url === undefined) throw new Error("the peer has no URL");
      const answer = await dialer.exchange(url, "POST", "/raft", {
        headers: { ...identityHeaders(host), "Content-Type": "application/protobuf" },
        body,
        timeoutMs: limits.postTimeoutMs,
        // A repeated proposal would be applied twice. Raft ignores all other repeated messages.
        repeatable: message.type !== MessageType.prop,
        onRequest: (started) => {
          if (request !== undefined) this.#requests.delete(request);
          request = started;
          this.#requests.add(started);
        },
      });
      checkPosted(answer, this.#peer, message);
      if (!this.#stopped) activity.activate();
    } catch (cause) {
      if (this.#stopped) return;
      if (url !== undefined) urls.onFailed(url);
      if ((cause as NodeJS.ErrnoException).code === "ECONNREFUSED") this.refusals.onAttempt();
      traffic.sendFailures += 1;
      activity.onPostFailed(`failed to post to ${hexId(peerId)}`, errorText(cause));
      host.reportUnreachable(peerId);
    } finally {
      if (request !== undefined) this.#requests.delete(request);
    }
  }
}
