import { emptyBytes, type MemberId, noMember, type Term } from "@quorate/base";
import { type Message, MessageType } from "./types.ts";

/** A message whose fields can still be changed before it is sent. */
export type MessageDraft = { -readonly [K in keyof Message]: Message[K] };

/** The empty list of entries, shared by all messages without entries. */
export const noEntries: Message["entries"] = [];

/**
 * Creates a message without content. All messages of the core are created here, so that they share one hidden class.
 */
export function newMessage(type: MessageType, to: MemberId, from: MemberId, term: Term): MessageDraft {
  return {
    type,
    to,
    from,
    term,
    logTerm: 0,
    index: 0,
    entries: noEntries,
    commit: 0,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: emptyBytes,
    vote: noMember,
  };
}

const names: Readonly<Record<MessageType, string>> = {
  [MessageType.hup]: "MsgHup",
  [MessageType.beat]: "MsgBeat",
  [MessageType.prop]: "MsgProp",
  [MessageType.app]: "MsgApp",
  [MessageType.appResp]: "MsgAppResp",
  [MessageType.vote]: "MsgVote",
  [MessageType.voteResp]: "MsgVoteResp",
  [MessageType.snap]: "MsgSnap",
  [MessageType.heartbeat]: "MsgHeartbeat",
  [MessageType.heartbeatResp]: "MsgHeartbeatResp",
  [MessageType.unreachable]: "MsgUnreachable",
  [MessageType.snapStatus]: "MsgSnapStatus",
  [MessageType.checkQuorum]: "MsgCheckQuorum",
  [MessageType.transferLeader]: "MsgTransferLeader",
  [MessageType.timeoutNow]: "MsgTimeoutNow",
  [MessageType.readIndex]: "MsgReadIndex",
  [MessageType.readIndexResp]: "MsgReadIndexResp",
  [MessageType.preVote]: "MsgPreVote",
  [MessageType.preVoteResp]: "MsgPreVoteResp",
  [MessageType.storageAppend]: "MsgStorageAppend",
  [MessageType.storageAppendResp]: "MsgStorageAppendResp",
  [MessageType.storageApply]: "MsgStorageApply",
  [MessageType.storageApplyResp]: "MsgStorageApplyResp",
  [MessageType.forgetLeader]: "MsgForgetLeader",
};

/** Returns the name of a message type in raftpb, for log messages and transcripts. */
export function messageTypeName(type: number): string {
  return (names as Readonly<Record<number, string | undefined>>)[type] ?? `Msg(${type})`;
}
