import { escapeControls } from "@quorate/base";
import type { Operation } from "../gen/quorate.gen.ts";
import { canLoseText } from "./layout.ts";

/** Returns one sentence about the end of an operation. */
export function outcomeText({ id, state, reason, plan }: Operation): string {
  const subject = id === "" ? "The change" : `Operation ${id}`;
  if (state === "running") return `${subject} is running. \`quoratectl member history\` shows how it ends.`;
  const end =
    state === "succeeded"
      ? "succeeded"
      : state === "cancelled" && !reason.includes(";")
        ? "was cancelled"
        : `${state}: ${reason}`;
  return escapeControls(
    `${subject} ${end}. The voters are ${plan?.after?.voters.join(", ")}. The cluster can lose ${canLoseText(plan?.after)}.`,
  );
}
