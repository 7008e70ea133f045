import type { Call } from "@quorate/base";

/** The call that waits for a write. A write is proposed only while it waits, and is repeated only if it has one. */
export type WriteCaller = Pick<Call, "cancelled" | "deadlineMs">;

/** For a write of the member itself that stays right under the next leader. It waits for the request timeout. */
export const patientCaller: WriteCaller = { cancelled: false, deadlineMs: undefined };

/** The timer of a deadline can be late, so the deadline counts by itself too. */
export const hasGivenUp = ({ cancelled, deadlineMs }: WriteCaller, nowMs: number): boolean =>
  cancelled || (deadlineMs !== undefined && deadlineMs <= nowMs);
