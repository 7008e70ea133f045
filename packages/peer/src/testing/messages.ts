import { emptyBytes, noMember, utf8Encode } from "@quorate/base";
import { encodeMessage, type Message, MessageType, newEntry } from "@quorate/raft";
import type { TransportMember } from "./cluster.ts";

/** Returns a message with these fields. The others are empty. */
export function messageWith(fields: Partial<Message>): Message {
  return {
    type: MessageType.hup,
    to: noMember,
    from: noMember,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: [],
    commit: 0,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: emptyBytes,
    vote: noMember,
    ...fields,
  };
}

/** Returns one message of each type that members send, except snapshots. */
export function everyMessage(from: TransportMember, to: TransportMember): Message[] {
  const common = { from: from.host.memberId, to: to.host.memberId };
  const types = [2, 3, 4, 5, 6, 8, 9, 13, 14, 15, 16, 17, 18] as const;
  return types.map((type) =>
    messageWith({
      ...common,
      type,
      term: type === MessageType.prop ? 0 : 7,
      logTerm: 6,
      index: 100 + type,
      commit: 90,
      reject: type === MessageType.appResp,
      rejectHint: type,
      context: type === MessageType.readIndex ? utf8Encode("12345678") : emptyBytes,
      entries:
        type === MessageType.app || type === MessageType.prop
          ? [newEntry(0, 7, 101 + type, utf8Encode("k=v")), newEntry(1, 7, 102 + type, new Uint8Array(20_000).fill(9))]
          : [],
    }),
  );
}

/** Returns the encoded messages in a fixed order. */
export function sortedBytes(messages: readonly Message[]): string[] {
  return messages.map((message) => encodeMessage(message).toHex()).sort();
}

/** Returns appends that follow each other and have `lengths` small entries. */
export function appendsWith(from: TransportMember, to: TransportMember, lengths: readonly number[]): Message[] {
  let index = 0;
  return lengths.map((length) => {
    const entries = Array.from({ length }, (_, i) => newEntry(0, 3, index + 1 + i, utf8Encode("k=v")));
    const ids = { from: from.host.memberId, to: to.host.memberId };
    const append = messageWith({ ...ids, type: MessageType.app, term: 3, logTerm: 3, index, entries });
    index += length;
    return append;
  });
}
