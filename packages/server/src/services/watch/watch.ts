import { decodeWatchRequest, type KvError, WatchMethods } from "@quorate/api";
import type { Random } from "@quorate/base";
import type { ServerStream } from "@quorate/grpc";
import { type CallContext, failCall, type Methods, streamRefusal, takeMessages } from "../../calls/calls.ts";
import { EncodedHeaders, type Headers } from "../../calls/header.ts";
import type { OpenStreams } from "../../calls/open-streams.ts";
import { TurnQueue } from "./turn-queue.ts";
import type { WatchOptions } from "./watch-options.ts";
import { WatchStream } from "./watch-stream.ts";

/** `etcdserverpb.Watch`. */
export function registerWatch(
  server: Methods,
  context: CallContext,
  headers: Headers,
  streams: OpenStreams,
  random: Random,
  options: WatchOptions,
): void {
  const turns = new TurnQueue(context.clock);
  const shared = { context, headers, turns, encoded: new EncodedHeaders(headers), random, options };
  server.stream(WatchMethods.watch, (stream: ServerStream) => {
    const refusal = streamRefusal(context, stream);
    if (refusal !== undefined) {
      failCall(context, stream, refusal);
      return;
    }
    const watch = new WatchStream(stream, shared);
    const close = (): void => {
      streams.remove(stream);
      watch.close();
    };
    takeMessages(context, stream, decodeWatchRequest, (request) => watch.take(request), close);
    stream.onCancel(close);
    streams.add(stream, (error: KvError) => {
      watch.close();
      failCall(context, stream, error);
    });
  });
}
