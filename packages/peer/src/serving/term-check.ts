import { type Clock, RateLimit, type Term } from "@quorate/base";
import { type Message, type MessageChannel, MessageType } from "@quorate/raft";

/**
 * How much a message may raise the term of this member. An election needs a higher term, and terms end at 2^53 - 1. So
 * after one forged message with such a term, there could never be a leader again.
 *
 * Anybody can post a message, so posted ones have a low limit. If another member is really that far ahead, its messages
 * arrive on the streams that this member opens to the URLs of known members.
 */
const raiseMax: Readonly<Record<MessageChannel, Term>> = { posted: 2 ** 20, streamed: 2 ** 44 };
/** The limit for a message on a stream if this member has no term yet, because it joins a cluster. */
const firstTermMax: Term = 2 ** 52;
/**
 * How much all streams together may raise the term: at once, and per second. A client can add a member at any URL. Without
 * this limit, a program at this URL could use up all terms within a second. With it, this takes a year.
 */
const streamedRaises = { burst: 2 ** 45, perSecond: 2 ** 28 } as const;

/** Returns the limit for `termFault` that all streams share. */
export const streamedRaiseLimit = (clock: Clock): RateLimit =>
  new RateLimit(clock, streamedRaises.burst, streamedRaises.perSecond);

/** Tells whether Raft ignores the term of this message. */
const keepsTerm = ({ type, term, reject }: Message): boolean =>
  term === 0 || type === MessageType.preVote || (type === MessageType.preVoteResp && !reject);

/**
 * Returns why a term in `message` is impossible. Undefined if all are possible.
 *
 * @param own the term of this member.
 * @param streamed the limit of all streams. Undefined for a posted message.
 */
export function termFault(own: Term, message: Message, streamed: RateLimit | undefined): string | undefined {
  const { term } = message;
  const channel: MessageChannel = streamed === undefined ? "posted" : "streamed";
  const isFirst = own === 0 && channel === "streamed";
  if (term > (isFirst ? firstTermMax : own + raiseMax[channel])) return `term ${term} is too far ahead of ${own}`;
  if (term > own && !isFirst && !keepsTerm(message) && streamed?.passes(term - own) === false) {
    return `other members have raised the term too fast; it is ${own}, and not ${term}`;
  }
  if (term === 0) return undefined; // Raft takes no term from such a message.
  if (message.snapshot !== undefined && message.snapshot.metadata.term > term) return "the snapshot has a later term";
  if (message.type !== MessageType.app) return undefined;
  for (const entry of message.entries) if (entry.term > term) return "an entry has a later term than its leader";
  return undefined;
}
