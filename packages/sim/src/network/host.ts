import type { MemberId } from "@quorate/base";
import type { Member, WaitingHost } from "@quorate/member";
import type { Message, MessageChannel } from "@quorate/raft";
import type { MachineTime } from "../time/clock.ts";
import type { SimProcess } from "../time/scheduler.ts";

/** A machine, as the network sees it. */
export interface Host {
  readonly number: number;
  readonly time: MachineTime;
  readonly process: SimProcess | undefined;
  readonly member: Member | undefined;
  /** Set while `quorate start` waits for a cluster. */
  readonly waiting?: WaitingHost | undefined;
  /** Time at which its process started to listen. */
  readonly listeningUs: number;
  /** The power was cut after its last process had started. */
  readonly powerLost: boolean;
  /** Called before and after its process sends a message. The process may crash there. */
  onSending(message: Message, isSent: boolean): void;
  /** A connection to another machine was refused. */
  onRefused(by: Host): void;
  /** Another member has connected. A member that was unknown can be reached from now on. */
  onConnection(from: MemberId, urls: readonly string[]): void;
  /** A member opens streams only to the members that it knows. All others must post their messages. */
  channelFrom(id: MemberId): MessageChannel;
}

/** Receives all messages. */
export interface MessageWatcher {
  /**
   * @param to the machine at the URL of the addressee.
   * @returns what to call when the message arrives.
   */
  onSend(from: Host, message: Message, to: Host | undefined): (() => void) | undefined;
}
