import { encodeWatchRequest, KvError, newWatchCreateRequest, WatchMethods } from "@quorate/api";
import { type StreamCall, utf8Encode } from "@quorate/base";
import { failCall, requiresLeader } from "@quorate/calls";
import type { CallerStream } from "@quorate/client";
import type { ProxyContext } from "./context.ts";

/** A member refuses the watch of an empty range. Its answer proves that it has a leader, and costs it nothing. */
const probe = encodeWatchRequest({
  createRequest: { ...newWatchCreateRequest(), key: utf8Encode("b"), rangeEnd: utf8Encode("a") },
});
const retryMs = 100;
/** Time to find a member that has a leader. */
const searchMs = 1000;

/** Tells streams that require a leader when the cluster has none. */
export class ClusterLeaderMonitor {
  readonly #context: ProxyContext;
  readonly #listeners: Set<(error: KvError) => void> = new Set();
  /** A member ends this stream when it loses its leader. */
  #stream: CallerStream | undefined;
  #isPausing = false;
  /** Time since which no member has had a leader. */
  #leaderlessAtMs: number | undefined;

  constructor(context: ProxyContext) {
    this.#context = context;
  }

  /**
   * Ends a stream when the cluster has no leader, if its client requires one.
   *
   * @param close releases what the stream uses.
   * @returns a function that also does this. Call it when the stream has ended.
   */
  follow(stream: StreamCall, close: () => void): () => void {
    if (!requiresLeader(stream)) return close;
    const onLost = (error: KvError): void => {
      end();
      failCall(this.#context, stream, error);
    };
    const end = (): void => {
      this.#listeners.delete(onLost);
      if (this.#listeners.size === 0) this.#stop();
      close();
    };
    this.#listeners.add(onLost);
    this.#start();
    return end;
  }

  #start(): void {
    if (this.#stream !== undefined || this.#isPausing || this.#listeners.size === 0) return;
    this.#stream = this.#context.caller.stream(WatchMethods.watch, {
      leavesSilentMember: true,
      message: () => {
        this.#leaderlessAtMs = undefined;
      },
      ended: (error) => this.#onEnded(error),
    });
    this.#stream.write(probe);
  }

  #stop(): void {
    this.#stream?.cancel();
    this.#stream = undefined;
    this.#leaderlessAtMs = undefined;
  }

  #onEnded(error: unknown): void {
    this.#stream = undefined;
    if (error instanceof KvError && error.code === "noLeader") {
      const nowMs = this.#context.clock.nowMs();
      this.#leaderlessAtMs ??= nowMs;
      if (nowMs - this.#leaderlessAtMs >= searchMs) for (const onLost of [...this.#listeners]) onLost(error);
    }
    this.#isPausing = true;
    this.#context.clock.startTimer(retryMs, () => {
      this.#isPausing = false;
      this.#start();
    });
  }
}
