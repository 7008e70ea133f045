import {
  encodeRangeStreamResponse,
  KvError,
  KVMethods,
  newRangeResponse,
  type RangeRequest,
  SortOrder,
  Status,
} from "@quorate/api";
import type { StreamCall } from "@quorate/base";
import { checkRange, toRangeQuery } from "@quorate/state";
import type { AccessCheck } from "../../auth/open-access.ts";
import { refuse } from "../../auth/users.ts";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";
import { whenDrained } from "../../calls/drain.ts";
import type { KeepChecking } from "../../calls/open-streams.ts";

/** Limits for one message. */
const keysMax = 1000;
const bytesMax = 256 * 1024;

function unsupportedPart(request: RangeRequest): string | undefined {
  const { sortOrder, sortTarget, minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  if (sortOrder !== SortOrder.NONE && (sortOrder !== SortOrder.ASCEND || sortTarget !== 0)) return "custom sort orders";
  return minModRevision || maxModRevision || minCreateRevision || maxCreateRevision ? "revision filters" : undefined;
}

async function sendRange(
  context: CallContext,
  stream: StreamCall,
  request: RangeRequest,
  signal: AbortSignal,
  keepChecking: KeepChecking,
): Promise<void> {
  const { member, headers, users, scheduler } = context;
  refuse(checkRange(request));
  const unsupported = unsupportedPart(request);
  if (unsupported !== undefined)
    return stream.fail(Status.unimplemented, `RangeStream does not support ${unsupported}`);
  if (!request.serializable) await context.redirects.whenLinearizable(stream);
  const mayRead: AccessCheck = (auth, who) => auth.checkKeys(who, "read", request.key, request.rangeEnd);
  users.refuse(mayRead(users.auth, users.identify(stream)));
  keepChecking(mayRead);
  const cursor = member.stateMachine.store.rangeCursor(toRangeQuery(request), false);
  if ("kind" in cursor) throw new KvError(cursor.kind === "future" ? "futureRev" : "compacted");
  try {
    while (!signal.aborted) {
      const slice = cursor.step(keysMax, bytesMax);
      if (slice.kind === "compacted") throw new KvError("compacted");
      const end = slice.done ? { header: headers.at(cursor.revision), more: cursor.more, count: cursor.count } : {};
      const rangeResponse = { ...newRangeResponse(), kvs: [...slice.rows], ...end };
      const takesMore =
        (slice.rows.length === 0 && !slice.done) || stream.write(encodeRangeStreamResponse({ rangeResponse }));
      if (slice.done) return;
      if (!takesMore) await whenDrained(stream, signal);
      await new Promise<void>((resolve) => scheduler.largeRanges.continue(resolve, stream.peer));
    }
  } finally {
    cursor.close();
  }
}

/** `etcdserverpb.KV/RangeStream`: a range at one revision, read no faster than the client takes it. */
export function registerRangeStream(routes: ServiceRoutes, context: CallContext): void {
  routes.stream(KVMethods.rangeStream, (stream) =>
    context.streams.serve(stream, (...parts) => sendRange(context, stream, ...parts)),
  );
}
