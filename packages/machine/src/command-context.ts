/** What `quorate init` and `quorate recover` share. */
import { type Clock, deadlinesFor, type Random, rpcFailureText } from "@quorate/base";
import { type PeerRpcPort, PeerRpcClient, type AdminMethod, type AdminResponse, type RequestOf } from "@quorate/member";

export interface ToolPorts {
  readonly peerRpc: PeerRpcPort;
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
export interface CommandContext extends ToolPorts {
  readonly rpc: PeerRpcClient;
}

/** @param limitMs the `--timeout` of the command. */
export const commandContextOf = (ports: ToolPorts, limitMs: number): CommandContext => ({
  ...ports,
  rpc: new PeerRpcClient(ports, deadlinesFor({ limitMs })),
});

/** Calls an admin method once. Never rejects. @param workMs the time that the machine needs for it. */
export async function callAdmin<Kind extends AdminMethod>(
  { rpc }: CommandContext,
  url: string,
  kind: Kind,
  request: RequestOf<Kind>,
  workMs = 0,
): Promise<AdminResponse> {
  const result = await rpc.call([url], kind, request, { onceMs: rpc.deadlines.lastMs + workMs, over: "new" });
  if (result.kind === "unimplemented") return { kind: "refused", why: "it runs etcd" };
  return result.kind === "answer" ? result.value : { kind: "unknown", why: rpcFailureText(result) };
}
