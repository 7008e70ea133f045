import type { TrafficAmounts } from "@quorate/api";
import {
  type Call,
  type CallPeer,
  emptyBytes,
  PartMeter,
  type Steps,
  textOfBytes,
  type UnaryCall,
} from "@quorate/base";
import { clientOf, methods } from "@quorate/calls";
import type { WatchChannel } from "@quorate/watch";
import { firstKeyOf } from "./request-content.ts";
import { prefixBytesMax, type TrafficSample } from "./sample.ts";

const watchesPerStep = 500;

/** Passes the calls of clients to the running samples. Without one, it counts nothing. */
export class Traffic {
  readonly samples: Set<TrafficSample> = new Set();
  readonly watchStreams: Map<Call, WatchChannel> = new Map();
  /** The first key of the latest request, for streams whose responses belong to it. */
  readonly #streamKeys: WeakMap<Call, string> = new WeakMap();

  onUnary(call: UnaryCall, tookMs: number, sentBytes: number): void {
    if (this.samples.size === 0) return;
    const timeMicros = methods.get(call.path)?.waits === true ? 0 : Math.round(1000 * tookMs);
    this.#add(call, keyOf(call, call.message), { calls: 1, receivedBytes: call.message.length, sentBytes, timeMicros });
  }

  onStreamRequest(call: Call, message: Uint8Array): void {
    if (this.samples.size === 0) return;
    const key = keyOf(call, message);
    if (!this.watchStreams.has(call)) this.#streamKeys.set(call, key);
    this.#add(call, key, { calls: 1, receivedBytes: message.length });
  }

  onStreamResponse(call: Call, sentBytes: number): void {
    if (this.samples.size > 0) this.#add(call, this.#streamKeys.get(call) ?? "", { sentBytes });
  }

  /** Counts events for the key of their watch. `onStreamResponse` counts them for the client. */
  onEvents(key: string, sentBytes: number): void {
    if (this.samples.size === 0) return;
    for (const sample of this.samples) sample.addKey(key, { sentBytes });
  }

  /** Counts a call or a watch that was refused for its user. */
  onRefused(peer: CallPeer, user: string, key: Uint8Array): void {
    if (this.samples.size > 0) this.#add({ peer, user }, textOfBytes(key.subarray(0, prefixBytesMax)), { refused: 1 });
  }

  #add({ peer, user }: Pick<Call, "peer" | "user">, key: string, amounts: Partial<TrafficAmounts>): void {
    for (const sample of this.samples) {
      sample.addClient(clientOf(peer, user), amounts);
      sample.addKey(key, amounts);
    }
  }

  /** Adds the open watches. It ends also if clients open new ones faster than it counts. */
  *countWatches(sample: TrafficSample): Steps<void> {
    const meter = new PartMeter(watchesPerStep);
    for (const [{ peer, user }, channel] of [...this.watchStreams]) {
      let left = channel.size;
      if (left > 0) sample.addClient(clientOf(peer, user), { watches: left });
      for (const { key } of channel.watchers) {
        if (left-- === 0) break;
        sample.addKey(key, { watches: 1 });
        if (meter.add()) yield;
      }
    }
  }
}

function keyOf({ path }: Call, request: Uint8Array): string {
  return textOfBytes((firstKeyOf(path, request) ?? emptyBytes).subarray(0, prefixBytesMax));
}
