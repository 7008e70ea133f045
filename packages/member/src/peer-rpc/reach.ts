/** Calls a machine that runs no member yet. */
import { KvError } from "@quorate/api";
import { isLoopbackUrl, rpcFailureText } from "@quorate/base";
import type { PeerRpcClient } from "./client.ts";
import type { ReachabilityResult } from "./methods.ts";

export const reached: ReachabilityResult = { why: "", isLate: false };

/** Tells whether the machine with `token` answers at each of `urls`. */
export async function reach(rpc: PeerRpcClient, urls: readonly string[], token: string): Promise<ReachabilityResult> {
  const results = urls.map(async (url): Promise<ReachabilityResult> => {
    const result = await rpc.call([url], "joiner", {}, { over: "new" });
    if (result.kind === "answer" && result.value.token === token) return reached;
    const isOther = result.kind === "answer" || result.kind === "unimplemented";
    const why = isOther ? "another program answers there" : rpcFailureText(result).slice(0, 120);
    return { why: `${url}: ${why}`, isLate: result.kind === "unknown" && result.isLate };
  });
  return (await Promise.all(results)).find(({ why }) => why !== "") ?? reached;
}

/** The refusal of a join. Its detail `late` says that only deadlines have passed. @param failures whole sentences. */
export function unreachableError(failures: readonly ReachabilityResult[]): KvError {
  const advice =
    "Nothing was changed. Check --initial-advertise-peer-urls, --listen-peer-urls, the peer certificates and the firewall.";
  return new KvError("changeRefused", {
    reason: "PEER_URL_UNREACHABLE",
    explanation: `${failures.map(({ why }) => why).join(". ")}. ${advice}`,
    details: { late: String(failures.every(({ isLate }) => isLate)) },
  });
}

/** True for a peer URL that the machines in `peers` cannot use, such as etcd's default, `http://localhost:2380`. */
export const isUnlistedLoopback = (url: string, peers: readonly string[]): boolean =>
  isLoopbackUrl(url) && !peers.includes(url) && (url.endsWith("//localhost:2380") || !peers.some(isLoopbackUrl));

export const loopbackAdvice = (url: string): string =>
  `A member runs with the peer URL ${url}, which other machines cannot reach. Restart it with --initial-advertise-peer-urls set to the URL of its entry in --peers. If it has --listen-peer-urls, change that too.`;
