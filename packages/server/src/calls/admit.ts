import { decodeRangeRequest, KvError } from "@quorate/api";
import { type Call, isUtf8, noMember, type UnaryCall } from "@quorate/base";
import { type Method, requiresLeader } from "@quorate/calls";
import { anonymous, type Requester } from "@quorate/member";
import type { CallContext } from "./context.ts";

const claimedNameMax = 100;

/**
 * Each call of a client passes this function before its handler runs, whatever its transport.
 *
 * @returns the user of the call.
 * @throws KvError if the call is refused.
 */
export function admit({ member, metrics }: CallContext, call: Call, method: Method): Requester {
  if (member.isLearner && !isForLearner(call, method)) throw new KvError("notSupportedForLearner");
  const version = call.metadata.get("client-api-version");
  if (version !== undefined && !isUtf8Text(version)) throw new KvError("invalidClientApiVersion");
  metrics.onRequest(method.kind === "unary" ? "unary" : "stream", version);
  if (member.lead === noMember && requiresLeader(call) && method.isLeaderless !== true) throw new KvError("noLeader");
  return anonymous;
}

function isForLearner(call: Call, { learner }: Method): boolean {
  return learner === "serializable" ? decodeRangeRequest((call as UnaryCall).message).serializable : learner === true;
}

/** Tells whether a metadata value is UTF-8. Each character stands for one byte. */
function isUtf8Text(value: string): boolean {
  // Fast path: ASCII is always UTF-8.
  return !/[\x80-\xff]/.test(value) || isUtf8(Buffer.from(value, "latin1"));
}

/** Names the client of a call, for the history. @param claimed what the client says about itself. */
export function clientName({ peer }: Call, claimed = ""): string {
  const address = peer.address === "" ? "a local socket" : peer.address;
  return claimed === "" ? address : `${claimed.slice(0, claimedNameMax)} (${address})`;
}
