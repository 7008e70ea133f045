import {
  decodeApplyRequest,
  decodeCheckPeerRequest,
  decodeClusterStatusRequest,
  decodeHistoryRequest,
  decodeOperationRequest,
  decodePlanRequest,
  encodeCheckPeerResponse,
  encodeClusterStatusResponse,
  encodeHistoryResponse,
  encodeOperation,
  encodePlan,
  KvError,
  MembershipMethods,
} from "@quorate/api";
import { emptyBytes, equalBytes } from "@quorate/base";
import type { CallBase, ServerStream } from "@quorate/grpc";
import type { StatusMonitor } from "../../status/monitor.ts";
import { type CallContext, failCall, type Methods, streamRefusal, takeOneRequest, unaryAsync } from "../../calls/calls.ts";
import type { OpenStreams } from "../../calls/open-streams.ts";

/** A watch asks the leader this often. */
const watchMs = 100;
const requestBytesMax = 64 * 1024;
const requesterMax = 100;

/** Returns who has made a call, for the history. @param claimed what the caller says about itself. */
export function requesterOf({ peer }: CallBase, claimed = ""): string {
  const address = peer.address === "" ? "a local socket" : peer.address;
  return claimed === "" ? address : `${claimed.slice(0, requesterMax)} (${address})`;
}

const short =
  <Request>(decode: (bytes: Uint8Array) => Request) =>
  (bytes: Uint8Array): Request => {
    if (bytes.length > requestBytesMax)
      throw new KvError("badEdits", { explanation: "The request has more than 64 KiB." });
    return decode(bytes);
  };

async function sendChanges(
  { member, clock }: CallContext,
  stream: ServerStream,
  firstId: string,
  signal: AbortSignal,
): Promise<void> {
  let id = firstId;
  let sent = emptyBytes;
  let isWritable = true;
  stream.onDrain(() => {
    isWritable = true;
  });
  while (!signal.aborted) {
    const operation = await member.operations.get(id, signal);
    const message = encodeOperation(operation);
    const hasEnded = operation.state !== "running";
    id = operation.id;
    if (signal.aborted) return;
    if (hasEnded || (isWritable && !equalBytes(message, sent))) {
      isWritable = stream.write(message);
      sent = message;
    }
    if (hasEnded) return stream.end();
    await new Promise<void>((resolve) => clock.startTimer(watchMs, resolve));
  }
}

function serveWatch(context: CallContext, streams: OpenStreams, stream: ServerStream): void {
  const refusal = streamRefusal(context, stream);
  if (refusal !== undefined) return failCall(context, stream, refusal);
  const controller = new AbortController();
  const close = (): void => {
    streams.remove(stream);
    controller.abort();
  };
  const fail = (error: unknown): void => {
    if (!controller.signal.aborted) failCall(context, stream, error);
    close();
  };
  const watch = ({ id }: { readonly id: string }): void => {
    sendChanges(context, stream, id, controller.signal).then(close, fail);
  };
  takeOneRequest(context, stream, short(decodeOperationRequest), watch, close);
  stream.onCancel(close);
  streams.add(stream, fail);
}

/** `quoratepb.Membership`. Every member serves the status: also a learner, and one without a leader. */
export function registerMembership(
  server: Methods,
  context: CallContext,
  monitor: StatusMonitor,
  streams: OpenStreams,
): void {
  const { member } = context;
  const { operations } = member;
  server.unary(MembershipMethods.status, (call) => {
    const answer = async (): Promise<void> => {
      decodeClusterStatusRequest(call.message);
      call.respond(encodeClusterStatusResponse(await monitor.read()));
    };
    answer().catch((error: unknown) => failCall(context, call, error));
  });
  unaryAsync(server, context, MembershipMethods.plan, short(decodePlanRequest), async ({ edits }, signal) =>
    encodePlan(await operations.plan(edits, signal)),
  );
  unaryAsync(server, context, MembershipMethods.apply, short(decodeApplyRequest), async (request, signal, call) =>
    encodeOperation(
      await operations.apply({ ...request, requestedBy: requesterOf(call, request.requestedBy) }, signal),
    ),
  );
  unaryAsync(server, context, MembershipMethods.cancel, short(decodeOperationRequest), async ({ id }, signal) =>
    encodeOperation(await operations.cancel(id, signal)),
  );
  unaryAsync(server, context, MembershipMethods.history, decodeHistoryRequest, async () =>
    encodeHistoryResponse({ operations: await operations.history() }),
  );
  unaryAsync(
    server,
    context,
    MembershipMethods.checkPeer,
    short(decodeCheckPeerRequest),
    async ({ peerUrls, token }) => {
      await member.checkPeer(peerUrls, token);
      return encodeCheckPeerResponse({});
    },
  );
  server.stream(MembershipMethods.watch, (stream) => serveWatch(context, streams, stream));
}
