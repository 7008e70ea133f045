/** The requests with which `quorate init` and `quorate recover` change a machine, and its reply. */
import type { LogIndex, MemberId, Term } from "@quorate/base";
import * as v from "valibot";
import {
  count,
  droppedLogSchema,
  type JsonSchema,
  listOrEmpty,
  maybe,
  memberId,
  memberIdList,
  object,
} from "@quorate/datadir";
import type { RecoverySettings } from "../options.ts";

export type OrderReply =
  | { readonly kind: "done" }
  /** `overtaken`: the machine has changed since its report. `unknown`: it has not answered, and may have obeyed. */
  | { readonly kind: "refused" | "overtaken" | "unknown"; readonly why: string };

export const done: OrderReply = { kind: "done" };

export const replySchema: JsonSchema<OrderReply> = v.union([
  object({ kind: v.literal("done") }),
  object({ kind: v.picklist(["refused", "overtaken"]), why: v.string() }),
]);

/** The member as the plan has seen it, and the main facts of that plan. */
export interface Seen {
  readonly runId: string;
  readonly lastTerm: Term;
  readonly lastIndex: LogIndex;
  readonly from: MemberId;
  readonly missing: readonly MemberId[];
}

export type HoldOrder = Seen & { readonly replaces: MemberId };
export type RecoverOrder = Seen & { readonly recovery?: RecoverySettings };

const seenFields = { runId: v.string(), lastTerm: count, lastIndex: count, from: memberId, missing: memberIdList };

const recoverySchema: JsonSchema<RecoverySettings> = object({
  kept: maybe(memberIdList),
  term: count,
  survivors: listOrEmpty(memberId),
  dropped: listOrEmpty(droppedLogSchema),
});

export const holdOrderSchema: JsonSchema<HoldOrder> = object({ ...seenFields, replaces: memberId });
export const recoverOrderSchema: JsonSchema<RecoverOrder> = object({
  ...seenFields,
  recovery: v.exactOptional(recoverySchema),
});
