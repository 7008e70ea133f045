import { escapeControls } from "@quorate/base";
import type { Operation } from "../gen/quorate.gen.ts";
import { hasRemark } from "../wire-texts.ts";
import { canLoseText } from "./layout.ts";
import { type OperationState, stateOfOperation } from "./states.ts";

/** Returns one sentence about the end of an operation. */
export function outcomeText(operation: Operation): string {
  const { id, reason, plan } = operation;
  const subject = id === "" ? "The change" : `Operation ${id}`;
  const state = stateOfOperation(operation);
  if (state === "running") return `${subject} is running. \`quoratectl member history\` shows how it ends.`;
  const ends: Record<Exclude<OperationState, "running"> | "unknown", string> = {
    succeeded: "succeeded",
    cancelled: hasRemark(reason) ? `cancelled: ${reason}` : "was cancelled",
    failed: `failed: ${reason}`,
    unknown: `${operation.state}: ${reason}`,
  };
  return escapeControls(
    `${subject} ${ends[state]}. The voters are ${plan?.after?.voters.join(", ")}. The cluster can lose ${canLoseText(plan?.after)}.`,
  );
}
