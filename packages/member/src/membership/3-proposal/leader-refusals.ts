/**
 * Raft has no answer to a proposal. So a leader reports a refused membership change in a row of the extension state, one row for
 * each sender. The row follows all copies of the change that this leader has appended.
 */
import { errorTable } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import { memberKey, type ExtensionRow } from "@quorate/state";
import type { MemberContext } from "../../context.ts";
import type { ChangeRefusal } from "../advice.ts";

const kind = "refused-change";

export const leaderRefusalRow = (sender: MemberId, changeId: bigint, refusal: ChangeRefusal): ExtensionRow => ({
  key: memberKey(kind, sender),
  value: `${changeId} ${JSON.stringify(refusal)}`,
});

/** Returns the leader's refusal of a change that this member has proposed, if it has arrived. */
export function leaderRefusalOf({ localId, storage }: MemberContext, changeId: bigint): ChangeRefusal | undefined {
  const prefix = `${changeId} `;
  const value = storage.stateMachine.extension.get(memberKey(kind, localId));
  if (value?.startsWith(prefix) !== true) return undefined;
  try {
    const refusal = JSON.parse(value.slice(prefix.length)) as ChangeRefusal;
    if (!Object.hasOwn(errorTable, refusal.code)) return undefined;
    return { ...refusal, explanation: `The leader refused this change. ${refusal.explanation}` };
  } catch {
    return undefined;
  }
}
