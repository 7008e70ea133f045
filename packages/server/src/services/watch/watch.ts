import { WatchMethods } from "@quorate/api";
import type { ResponseLimiter, Random } from "@quorate/base";
import { failCall } from "@quorate/calls";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";
import { EncodedHeaders } from "../../calls/header.ts";
import type { WatchServiceOptions } from "./watch-options.ts";
import { ServerWatchStream } from "./watch-stream.ts";

/** `etcdserverpb.Watch`. */
export function registerWatch(
  routes: ServiceRoutes,
  context: CallContext,
  { answers, random }: { readonly answers: ResponseLimiter; readonly random: Random },
  options: WatchServiceOptions,
): void {
  const { headers, streams } = context;
  const shared = { context, answers, headers, encoded: new EncodedHeaders(headers), random, options };
  routes.stream(WatchMethods.watch, (stream) => {
    const watch = new ServerWatchStream(stream, shared);
    const end = (error: unknown): void => {
      watch.close();
      failCall(context, stream, error);
    };
    streams.add(stream, end, () => watch.prepareResume());
    return watch;
  });
}
