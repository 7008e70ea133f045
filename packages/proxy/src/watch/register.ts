import { WatchMethods } from "@quorate/api";
import { SharedMemoryBudget } from "@quorate/base";
import { logWhenFull } from "@quorate/calls";
import { credentialsOf, type ProxyContext, type ProxyRoutes } from "../context.ts";
import type { LeaderMonitor } from "../leader-monitor.ts";
import { CurrentRevision } from "./current-revision.ts";
import { Users } from "./users.ts";
import { WatchStream } from "./watch-stream.ts";

/** `etcdserverpb.Watch`. Watchers of the same keys share one watch at the cluster. */
export function registerWatch(routes: ProxyRoutes, context: ProxyContext, leader: LeaderMonitor): void {
  const revision = new CurrentRevision(context);
  const users = new Users(context);
  const memory = new SharedMemoryBudget(context.memory.watches);
  logWhenFull({ watches: memory }, context);
  routes.stream(WatchMethods.watch, (stream) => {
    const { broadcasts, release } = users.open(stream);
    const credentials = credentialsOf(stream);
    const watches = new WatchStream(stream, { ...context, broadcasts, credentials, revision, memory });
    const close = leader.follow(stream, () => {
      watches.close();
      release();
    });
    return { take: (request) => watches.take(request), close };
  });
}
