/** What a member learns when a peer refuses one of its requests. */
import type { Message } from "@quorate/raft";
import type { PeerContext } from "../context.ts";
import type { HttpAnswer } from "./dialer.ts";

type Reply = Pick<HttpAnswer, "status" | "headers" | "body">;

/** Draws the consequence of a refusal, and returns its cause for the log. */
type Reaction = (peer: PeerContext, answer: Reply) => string;

const quote: Reaction = (_, { status, body }) => `the peer answered with status ${status}: ${body}`;

const leave: Reaction = (peer, answer) => {
  // Otherwise any stranger could stop this member.
  if (!peer.isMember) return quote(peer, answer);
  peer.host.onRemovedFromCluster();
  return "the member has been permanently removed from the cluster";
};

const adviseOnMembership: Reaction = (peer) => {
  peer.refusals.unknownTo(peer);
  return "the peer does not know this member";
};

const adviseOnMismatch: Reaction = (peer, { headers, body }) => {
  peer.refusals.refusedBy(peer, headers, body);
  return body;
};

/** The statuses that say something about this member. Any other one is only quoted. */
const reactions: Readonly<Record<"stream" | "post", Partial<Record<number, Reaction>>>> = {
  stream: { 404: adviseOnMembership, 410: leave, 412: adviseOnMismatch },
  post: { 403: leave, 412: adviseOnMismatch },
};

/** Reacts to the refusal of a request, and returns its cause. */
export function onPeerRefusal(request: "stream" | "post", peer: PeerContext, answer: Reply): string {
  const react = reactions[request][answer.status] ?? quote;
  return react(peer, { ...answer, body: answer.body.trimEnd() });
}

/** @throws Error if the peer has refused a posted message or snapshot of this member. */
export function checkPosted(answer: Reply, peer: PeerContext, message: Message): void {
  // Raft forwards requests of other members. Then the original sender was removed, not this member.
  const isAboutOther = answer.status === 403 && message.from !== peer.host.memberId;
  if (answer.status !== 204 && !isAboutOther) throw new Error(onPeerRefusal("post", peer, answer));
}
