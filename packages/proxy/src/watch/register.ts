import { WatchMethods } from "@quorate/api";
import { credentialsOf, type ProxyContext, type ProxyRoutes } from "../context.ts";
import type { ClusterLeaderMonitor } from "../leader-monitor.ts";
import { CurrentRevision } from "./current-revision.ts";
import { UserWatches } from "./user-watches.ts";
import { ProxyWatchStream } from "./watch-stream.ts";

/** `etcdserverpb.Watch`. Watchers of the same keys share one watch at the cluster. */
export function registerProxyWatch(routes: ProxyRoutes, context: ProxyContext, leader: ClusterLeaderMonitor): void {
  const revision = new CurrentRevision(context);
  const users = new UserWatches(context);
  const memory = context.pool.watches;
  routes.stream(WatchMethods.watch, (stream) => {
    const { broadcasts, release } = users.open(stream);
    const credentials = credentialsOf(stream);
    const watches = new ProxyWatchStream(stream, { ...context, broadcasts, credentials, revision, memory });
    const close = leader.follow(stream, () => {
      watches.close();
      release();
    });
    return { take: (request) => watches.take(request), close };
  });
}
