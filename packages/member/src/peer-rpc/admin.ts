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

export type AdminResponse =
  | { readonly kind: "done" }
  /** `overtaken`: the machine has changed since its report. `unknown`: it has not answered, and may have obeyed. */
  | { readonly kind: "refused" | "overtaken" | "unknown"; readonly why: string };

export const done: AdminResponse = { kind: "done" };

export const replySchema: JsonSchema<AdminResponse> = v.union([
  object({ kind: v.literal("done") }),
  object({ kind: v.picklist(["refused", "overtaken"]), why: v.string() }),
]);

/** The member as the plan has seen it, and the main facts of that plan. */
export interface ExpectedMemberState {
  readonly runId: string;
  readonly lastTerm: Term;
  readonly lastIndex: LogIndex;
  readonly from: MemberId;
  readonly missing: readonly MemberId[];
}

export type HoldRequest = ExpectedMemberState & { readonly replaces: MemberId };
export type RecoverRequest = ExpectedMemberState & { readonly recovery?: RecoverySettings };

const expectedFields = { runId: v.string(), lastTerm: count, lastIndex: count, from: memberId, missing: memberIdList };

const recoverySchema: JsonSchema<RecoverySettings> = object({
  kept: maybe(memberIdList),
  term: count,
  survivors: listOrEmpty(memberId),
  dropped: listOrEmpty(droppedLogSchema),
});

export const holdRequestSchema: JsonSchema<HoldRequest> = object({ ...expectedFields, replaces: memberId });
export const recoverRequestSchema: JsonSchema<RecoverRequest> = object({
  ...expectedFields,
  recovery: v.exactOptional(recoverySchema),
});
