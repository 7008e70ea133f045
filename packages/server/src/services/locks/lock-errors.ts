import { KvError, type KvErrorCode, Status } from "@quorate/api";
import type { Call } from "@quorate/base";
import type { LockQueue, QueueEntry } from "@quorate/locks";
import { proposerOf } from "../../calls/author.ts";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";

/**
 * These errors keep their gRPC codes: deadline and cancellation, because Go's gRPC library knows them, and a stopping
 * member, so that clients turn to another one.
 */
const keepCodes: ReadonlySet<string> = new Set<KvErrorCode>(["contextDeadlineExceeded", "contextCanceled", "stopped"]);

/** Answers with the gRPC code that etcd's locks and elections use. Then throws the error again. */
export function failContest({ refusals }: Pick<CallContext, "refusals">, call: Call, error: unknown): never {
  if (error instanceof KvError) refusals.refuse(call, error, keepCodes.has(error.code) ? error.status : Status.unknown);
  throw error;
}

/** Like `LockQueue.whenFirst`. A user that may no longer write its key leaves the queue, and gets that refusal. */
export async function whenFirstIfPermitted(
  { access }: Pick<CallContext, "access">,
  contest: LockQueue,
  { call, signal }: { readonly call: Call; readonly signal: AbortSignal },
  name: Uint8Array,
  entry: QueueEntry,
): Promise<number | undefined> {
  if (entry.isAlone) return await contest.whenFirst(name, entry, signal);
  const controller = new AbortController();
  let refusal: KvError | undefined;
  const end = (error?: KvError): void => {
    refusal = error;
    controller.abort();
  };
  if (signal.aborted) end();
  signal.addEventListener("abort", () => end(), { once: true });
  const guard = access.guard(call, (auth, who) => auth.checkKeys(who, "write", entry.key), end);
  try {
    return await contest.whenFirst(name, entry, controller.signal);
  } catch (error) {
    throw refusal ?? error;
  } finally {
    guard.release();
  }
}

/** Returns a function that registers the methods of the lock and election services. Their `who` is a `Proposer`. */
export function contestRoutes(routes: ServiceRoutes, context: CallContext): ServiceRoutes["async"] {
  return (path, run) =>
    routes.async(path, async (request, parts) => {
      try {
        const { users } = context;
        const who = users.auth.isEnabled
          ? await users.permitted(parts.call, (auth, user) => auth.checkUser(user))
          : parts.who;
        return await run(request, { ...parts, who: proposerOf(parts.call, who) });
      } catch (error) {
        return failContest(context, parts.call, error);
      }
    });
}
