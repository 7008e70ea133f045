import { AbortError, type Call, type CallServer } from "@quorate/base";
import { failCall, methods, requiresLeader } from "@quorate/calls";
import type { CallContext } from "./context.ts";

/**
 * Delays calls that require a leader (`hasleader`) until an early election is over.
 *
 * A member of etcd still counts on its dead leader during this time, and accepts these calls. Clients take the refusal
 * "no leader" for a partition: Kubernetes rebuilds its caches. If the election fails, `admit` refuses the calls.
 *
 * @returns where to register the handlers.
 */
export function afterEarlyElection(server: CallServer, context: CallContext): CallServer {
  const { earlyElection } = context.member;
  let waiting: (() => void)[] = [];
  const release = (): void => {
    const starts = waiting;
    waiting = [];
    context.scheduler.clients.each(starts, (start) => start());
  };
  const delay = (call: Call, start: () => void): void => {
    if (waiting.length === 0) earlyElection.whenOver(() => context.clock.nextTurn(release));
    // A cancelled call counts towards a limit of its connection until it is answered.
    waiting.push(() => (call.cancelled ? failCall(context, call, new AbortError("the call was cancelled")) : start()));
  };
  const mustWait = (call: Call): boolean =>
    earlyElection.isRunning && requiresLeader(call) && methods.get(call.path)?.isLeaderless !== true;
  return {
    unary: (path, handler) =>
      server.unary(path, (call) => (mustWait(call) ? delay(call, () => handler(call)) : handler(call))),
    stream: (path, handler) =>
      server.stream(path, (stream) => {
        if (!mustWait(stream)) return handler(stream);
        // Handlers expect no message before they have returned.
        stream.pause();
        delay(stream, () => {
          handler(stream);
          stream.resume();
        });
      }),
  };
}
