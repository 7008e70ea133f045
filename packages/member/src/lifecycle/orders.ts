/** The requests with which `quorate init` and `quorate recover` change a machine, and what both commands share. */
import type { Clock, Random } from "@quorate/base";
import { Fields, toJson } from "../asking/card.ts";
import type { ClusterDirectory } from "../options.ts";

export interface ToolPorts {
  readonly directory: ClusterDirectory;
  readonly clock: Clock;
  readonly random: Random;
  /** Returns the peer URLs that `--peers` stands for now. @param timeoutMs for DNS, by default a second. */
  contacts(timeoutMs?: number): Promise<readonly string[]>;
}

/** `quorate init` or `quorate recover` has failed. */
export class LifecycleError extends Error {
  override readonly name = "LifecycleError";
  /** What has changed, and what to do next. */
  readonly explanation: string;

  constructor(message: string, explanation: string) {
    super(message);
    this.explanation = explanation;
  }
}

export type Reply =
  | { readonly kind: "done" }
  /** `overtaken`: the machine has changed since its report. `unknown`: it has not answered, and may have obeyed. */
  | { readonly kind: "refused" | "overtaken" | "unknown"; readonly why: string };

export const done: Reply = { kind: "done" };

function readReply(f: Fields): Reply {
  const kind = f.choice("kind", ["done", "refused", "overtaken"]);
  return kind === "done" ? done : { kind, why: f.text("why") };
}

/** Sends a request once. Never rejects. */
export async function order({ directory }: ToolPorts, url: string, request: object, timeoutMs = 5000): Promise<Reply> {
  const answer = await directory.identity([url], toJson(request), timeoutMs);
  const reply = answer.kind === "answer" ? Fields.parse(answer.body, readReply) : undefined;
  return reply ?? { kind: "unknown", why: answer.kind === "silent" ? answer.error : "it does not answer" };
}

export const sleep = (clock: Clock, ms: number): Promise<void> =>
  new Promise((resolve) => void clock.startTimer(ms, resolve));
