/** The requests with which `quorate init` and `quorate recover` change a machine, and its reply. */
import type { LogIndex, MemberId, Term } from "@quorate/base";
import type { Recovery } from "../options.ts";
import type { Fields } from "../records/json.ts";
import { readDroppedLog } from "../records/recoveries.ts";

export type Reply =
  | { readonly kind: "done" }
  /** `overtaken`: the machine has changed since its report. `unknown`: it has not answered, and may have obeyed. */
  | { readonly kind: "refused" | "overtaken" | "unknown"; readonly why: string };

export const done: Reply = { kind: "done" };

export function readReply(f: Fields): Reply {
  const kind = f.choice("kind", ["done", "refused", "overtaken"]);
  return kind === "done" ? done : { kind, why: f.text("why") };
}

/** The member as the plan has seen it, and the main facts of that plan. */
export interface Seen {
  readonly runId: string;
  readonly lastTerm: Term;
  readonly lastIndex: LogIndex;
  readonly from: MemberId;
  readonly missing: readonly MemberId[];
}

export const readSeen = (f: Fields): Seen => ({
  runId: f.text("badge"),
  lastTerm: f.count("lastTerm"),
  lastIndex: f.count("lastIndex"),
  from: f.id("from"),
  missing: f.ids("missing"),
});

export const readRecovery = (f: Fields): Recovery => ({
  kept: f.has("kept") ? f.ids("kept") : undefined,
  term: f.count("term"),
  survivors: f.has("survivors") ? f.ids("survivors") : [],
  dropped: f.has("dropped") ? f.objects("dropped", readDroppedLog) : [],
});
