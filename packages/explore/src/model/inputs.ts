import type { LogIndex, MemberId } from "@quorate/base";
import type { Handshake } from "@quorate/member";
import { type Message, MessageType } from "@quorate/raft";
import type { DiskLoss } from "./scope.ts";

/** What travels from one member to another. */
export type Packet = { readonly from: MemberId; readonly to: MemberId; readonly isLate?: true } & (
  | { readonly kind: "message"; readonly message: Message }
  /** A member that has lost data asks for a handshake. */
  | { readonly kind: "call" }
  | { readonly kind: "handshake"; readonly handshake: Handshake }
);

/** What a member does or suffers alone. */
export type Move =
  | { readonly kind: "campaign" | "put" | "apply" | "compact" | "stall" | "sync" | "delayAnswer" }
  | { readonly kind: "loseDisk"; readonly loss: DiskLoss }
  | { readonly kind: "delay"; readonly request: Packet }
  | { readonly kind: "change"; readonly text: string }
  /** @param kept how many of the unsynced records survive. */
  | { readonly kind: "crash"; readonly kept: number; readonly commit: LogIndex };

export type MemberInput = Move | Packet;

export const packetOf = (message: Message): Packet => ({
  kind: "message",
  from: message.from,
  to: message.to,
  message,
});

/** The messages that wait in an outbox. All others are answers. */
const requestNames: Readonly<Partial<Record<MessageType, string>>> = {
  [MessageType.app]: "append",
  [MessageType.snap]: "snapshot",
  [MessageType.heartbeat]: "heartbeat",
  [MessageType.vote]: "request for a vote",
  [MessageType.preVote]: "request for a pre-vote",
  [MessageType.readIndexResp]: "read index",
};

export const isRequest = ({ type }: Message): boolean => requestNames[type] !== undefined;

export const packetName = (packet: Packet): string =>
  packet.kind === "message" ? (requestNames[packet.message.type] ?? "answer") : packet.kind;
