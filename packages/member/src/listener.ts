import type { MemberStopReason } from "./stop-reason.ts";

/** What a member tells its owner. A removal calls the first four in their order. */
export interface MemberListener {
  /** A removal is about to be proposed, and may still fail. The result must resolve within an election timeout. */
  onLeaving(): Promise<void>;
  /** The member knows that it was removed. */
  onRemoved(): void;
  /** The removed member stops serving clients. It still runs until the others know about the removal. */
  onRetired(): void;
  /** Called once if the member stops by itself. The owner must still call `stop`. */
  onStop(reason: MemberStopReason): void;
  /** Called at each heartbeat interval while the member runs. */
  onTick(): void;
}

/** For an owner without clients. */
export const silentMemberListener: MemberListener = {
  onLeaving: async () => undefined,
  onRemoved: () => undefined,
  onRetired: () => undefined,
  onStop: () => undefined,
  onTick: () => undefined,
};
