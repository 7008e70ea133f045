import { anonymous, type ApplyResult } from "@quorate/state";
import type { Member, Waiter } from "@quorate/member";
import { EventKind } from "../time/scheduler.ts";
import type { World } from "../world.ts";
import { withOperationNumber } from "./operation-number.ts";

interface JudgedWrite extends Pick<Waiter<ApplyResult>, "settle" | "fail"> {
  /** Its number in the history. */
  readonly id: number;
  /** The name of the member's machine. */
  readonly origin: string;
  readonly kind: number;
  readonly body: Uint8Array;
  /** The call is cancelled after this time. Its outcome is still reported, so that it is checked. */
  readonly cancelUs: number | undefined;
}

/** Proposes a client's write, and tells the checks when its call begins and ends. */
export function proposeJudged({ checks, scheduler }: World, member: Member, write: JudgedWrite): void {
  const { id, origin, kind, body, cancelUs, settle } = write;
  const caller = { cancelled: false, deadlineMs: undefined };
  const end = (): void => {
    caller.cancelled = true;
    checks.proposals.onCallEnded(id, member.term);
  };
  const fail = (error: Error): void => {
    end();
    write.fail(error);
  };
  checks.proposals.onCall(id, origin);
  if (cancelUs !== undefined) scheduler.after(cancelUs, EventKind.client, undefined, end);
  member.propose(kind, withOperationNumber(body, id), { settle, fail, caller }, anonymous);
}
