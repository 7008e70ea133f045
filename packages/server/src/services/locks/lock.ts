import { encodeDeleteRangeRequest, KvError, LockMethods, newDeleteRangeRequest } from "@quorate/api";
import { copyBytes, emptyBytes } from "@quorate/base";
import { checkDeleteRange, RequestKind } from "@quorate/state";
import { type LockQueue, LockQueueError } from "@quorate/locks";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";
import { contestRoutes, whenFirstIfPermitted } from "./lock-errors.ts";

/** `v3lockpb.Lock`. */
export function registerLock(routes: ServiceRoutes, context: CallContext, contest: LockQueue): void {
  const { member, headers } = context;
  const serve = contestRoutes(routes, context);
  serve(LockMethods.lock, async (request, { signal, call, who }) => {
    const name = copyBytes(request.name);
    const entry = await contest.enter(who, name, request.lease, emptyBytes);
    // This function keeps the request while it waits, so the request must not keep the message.
    request.name = name;
    call.forgetMessage(name.length);
    const revision = await whenFirstIfPermitted(context, contest, { call, signal }, name, entry);
    if (revision === undefined) throw new LockQueueError("mutex: session is expired");
    return { header: headers.at(revision), key: entry.key };
  });
  serve(LockMethods.unlock, async ({ key }, { who }) => {
    const request = { ...newDeleteRangeRequest(), key };
    const code = checkDeleteRange(request);
    if (code !== undefined) throw new KvError(code);
    const body = encodeDeleteRangeRequest(request);
    const { revision } = await member.whenProposed(RequestKind.deleteRange, body, who);
    return { header: headers.at(revision) };
  });
}
