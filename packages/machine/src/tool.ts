/** What `quorate init` and `quorate recover` share. */
import { type Clock, deadlinesFor, type Random, whyUnanswered } from "@quorate/base";
import { type ClusterDirectory, Machines, type OrderKind, type OrderReply, type RequestOf } from "@quorate/member";

export interface ToolPorts {
  readonly directory: ClusterDirectory;
  readonly clock: Clock;
  readonly random: Random;
  /** Returns the peer URLs that `--peers` stands for now. @param timeoutMs for DNS, by default a second. */
  seedPeers(timeoutMs?: number): Promise<readonly string[]>;
  /** The machines of `--without`. Each tells whether a peer URL is its own. */
  readonly without?: readonly { readonly text: string; has(url: string): boolean }[];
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

/** The ports of a running command, and its client for requests to machines. */
export interface LifecycleTool extends ToolPorts {
  readonly machines: Machines;
}

/** @param limitMs the `--timeout` of the command. */
export const toolOf = (ports: ToolPorts, limitMs: number): LifecycleTool => ({
  ...ports,
  machines: new Machines(ports, deadlinesFor({ limitMs })),
});

/** Sends an order once. Never rejects. @param workMs the time that the machine needs for it. */
export async function order<Kind extends OrderKind>(
  { machines }: LifecycleTool,
  url: string,
  kind: Kind,
  request: RequestOf<Kind>,
  workMs = 0,
): Promise<OrderReply> {
  const result = await machines.ask([url], kind, request, { onceMs: machines.deadlines.lastMs + workMs, over: "new" });
  if (result.kind === "foreign") return { kind: "refused", why: "it runs etcd" };
  return result.kind === "answer" ? result.value : { kind: "unknown", why: whyUnanswered(result) };
}
