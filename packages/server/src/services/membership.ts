import { decodeClusterStatusRequest, encodeClusterStatusResponse, MembershipMethods } from "@quorate/api";
import type { StatusMonitor } from "../status/monitor.ts";
import { type CallContext, failCall, type Methods } from "./calls.ts";

/** `quoratepb.Membership`. Every member serves the status: also a learner, and one without a leader. */
export function registerMembership(server: Methods, context: CallContext, monitor: StatusMonitor): void {
  server.unary(MembershipMethods.status, (call) => {
    const answer = async (): Promise<void> => {
      decodeClusterStatusRequest(call.message);
      call.respond(encodeClusterStatusResponse(await monitor.read()));
    };
    answer().catch((error: unknown) => failCall(context, call, error));
  });
}
