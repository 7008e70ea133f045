import { isUtf8 } from "node:buffer";
import { decodeRangeRequest, KvError, MaintenanceMethods, MembershipMethods, unproposed } from "@quorate/api";
import { bytesOfText, type Call, noMember, type UnaryCall, utf8Decode } from "@quorate/base";
import { type Method, requiresLeader } from "@quorate/calls";
import { anonymous, type Requester } from "@quorate/state";
import type { CallContext } from "./context.ts";
import { checkFiles } from "./lost-files.ts";

const claimedNameMax = 100;
/** These tell an operator why a member refuses all other calls. */
const statusPaths: readonly string[] = [MembershipMethods.status, MaintenanceMethods.status];

/**
 * Checks a call before its handler runs. The routes use this function for all calls, over gRPC and over JSON.
 *
 * @returns the user of the call.
 * @throws KvError if the call is refused.
 */
export function admit(context: CallContext, call: Call, method: Method): Requester | Promise<Requester> {
  // Any client can mark its connection as one for the status, also with revoked credentials.
  const explanation = context.clusterKeyCheck?.reason;
  if (explanation !== undefined && !statusPaths.includes(call.path)) throw unproposed("stopped", { explanation });
  const checked = checkFiles(context, call, method);
  return checked?.then(() => admitWhenLed(context, call, method)) ?? admitWhenLed(context, call, method);
}

function admitWhenLed(context: CallContext, call: Call, method: Method): Requester | Promise<Requester> {
  const { redirects } = context;
  if (redirects.concerns(call, method)) return redirects.hold(call).then(() => admitNow(context, call, method));
  const mustWait = context.member.election.isRunning && requiresLeader(call) && method.isLeaderless !== true;
  return mustWait ? context.whenElected().then(() => admitNow(context, call, method)) : admitNow(context, call, method);
}

function admitNow({ member, metrics, users }: CallContext, call: Call, method: Method): Requester | Promise<Requester> {
  if (!member.mayServeClients && !isForLearner(call, method)) throw new KvError("notSupportedForLearner");
  const version = call.metadata.get("client-api-version");
  if (version !== undefined && !isUtf8Text(version)) throw new KvError("invalidClientApiVersion");
  metrics.onRequest(method.kind === "unary" ? "unary" : "stream", version);
  if (member.lead === noMember) {
    if (method.isLeaderless === true) return anonymous;
    if (requiresLeader(call)) throw new KvError("noLeader");
  }
  const who = users.admit(call, method.access);
  return who instanceof Promise ? who.then((found) => noteUser(call, found)) : noteUser(call, who);
}

function noteUser(call: Call, who: Requester): Requester {
  if (who.username === "") return who;
  call.user = who.username;
  call.peer.lastUser = who.username;
  return who;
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
export function clientName({ peer }: Call, who: Requester, claimed = ""): string {
  const address = peer.address === "" ? "a local socket" : peer.address;
  const user = who.username === "" ? "" : `user ${utf8Decode(bytesOfText(who.username.slice(0, claimedNameMax)))}`;
  const names = [user, claimed.slice(0, claimedNameMax)].filter((name) => name !== "").join(", ");
  return names === "" ? address : `${names} (${address})`;
}
