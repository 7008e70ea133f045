/** Collects the reports of machines. */
import { type RpcTimeout, rpcFailureText } from "@quorate/base";
import type { PeerRpcClient } from "./client.ts";
import { isOtherPod } from "./other-pods.ts";
import { type ReportFromUrl, confirmMs, type ReportRequest, type Report } from "./reports.ts";

const noPeerPort = "this is no peer port; a member has it above its client port, by default at 2380";

/** Asks the machine at a peer URL. Never rejects. */
export async function fetchReport(
  rpc: PeerRpcClient,
  url: string,
  request: ReportRequest = {},
  wait?: RpcTimeout,
): Promise<ReportFromUrl> {
  const silent = (why: string, isUnknown: boolean): ReportFromUrl => ({ url, kind: "silent", why, isUnknown });
  const answer = (report: Report): ReportFromUrl =>
    isOtherPod(url, report) ? silent("another pod answers at this name", true) : { url, ...report };
  const workMs = request.confirm === true ? confirmMs(rpc.deadlines) : 0;
  const result = await rpc.call([url], "report", request, { ...wait, workMs });
  if (result.kind === "answer") return answer(result.value);
  if (result.kind === "unknown")
    return { url, kind: "silent", why: result.why, isUnknown: true, tlsFault: result.tlsFault };
  if (result.kind !== "unimplemented") return silent(rpcFailureText(result), false);
  const list = await rpc.members([url], wait);
  if (list.kind === "answer") return answer({ kind: "etcd", ...list.value });
  return list.kind === "unknown" && list.isLate ? silent(list.why, true) : silent(noPeerPort, false);
}

function urlsIn(report: Report): readonly string[] {
  if (report.kind === "silent") return [];
  if (report.kind === "etcd") return report.members.flatMap(({ peerUrls }) => peerUrls);
  if (report.kind === "member") {
    const known = [...report.members, ...report.divergedMembers.map(({ handshake }) => handshake)].flatMap(
      ({ peerUrls }) => peerUrls,
    );
    return known.filter((url) => !report.handshake.branch.leftUrls.includes(url));
  }
  return [...report.seedPeers, ...(report.reservation?.initialMembers.flatMap(({ peerUrls }) => peerUrls) ?? [])];
}

const processOf = (one: ReportFromUrl): string =>
  one.kind === "waiting" ? one.token : one.kind === "member" ? one.handshake.runId : one.url;

/**
 * Asks the seed peers, and all machines that they name. A list of seed peers may be short or out of date.
 *
 * @returns one report for each process that answers, and one for each silent URL. Those of the seed peers are first.
 */
export async function discoverPeers(
  rpc: PeerRpcClient,
  seedPeers: readonly string[],
  request: ReportRequest = {},
  wait?: RpcTimeout,
): Promise<ReportFromUrl[]> {
  const asked = new Map<string, Promise<ReportFromUrl>>();
  const ask = async (url: string): Promise<ReportFromUrl> => {
    const report = await fetchReport(rpc, url, request, wait);
    add(urlsIn(report));
    return report;
  };
  const add = (urls: readonly string[]): void => {
    for (const url of urls) if (!asked.has(url)) asked.set(url, ask(url));
  };
  add(seedPeers);
  const reports: ReportFromUrl[] = [];
  // The loop also visits the requests that are added while it waits.
  for (const report of asked.values()) reports.push(await report);
  return reports.flatMap((one) => {
    const [first, ...again] = reports.filter((other) => processOf(other) === processOf(one));
    return first === one ? { ...one, aliases: again.map(({ url }) => url) } : [];
  });
}
