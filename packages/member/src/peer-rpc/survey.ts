/** Collects the reports of machines. */
import { type Wait, whyUnanswered } from "@quorate/base";
import type { Machines } from "./machines.ts";
import { isOtherPod } from "./other-pods.ts";
import { type At, confirmMs, type ReportRequest, type Report } from "./reports.ts";

const noPeerPort = "this is no peer port; a member has it above its client port, by default at 2380";

/** Asks the machine at a peer URL. Never rejects. */
export async function askReport(
  machines: Machines,
  url: string,
  question: ReportRequest = {},
  wait?: Wait,
): Promise<At> {
  const silent = (why: string, isUnknown: boolean): At => ({ url, kind: "silent", why, isUnknown });
  const answer = (report: Report): At =>
    isOtherPod(url, report) ? silent("another pod answers at this name", true) : { url, ...report };
  const workMs = question.confirm === true ? confirmMs(machines.deadlines) : 0;
  const result = await machines.ask([url], "report", question, { ...wait, workMs });
  if (result.kind === "answer") return answer(result.value);
  if (result.kind !== "foreign") return silent(whyUnanswered(result), result.kind === "unknown");
  const list = await machines.members([url], wait);
  if (list.kind === "answer") return answer({ kind: "foreign", ...list.value });
  return list.kind === "unknown" && list.isLate ? silent(list.why, true) : silent(noPeerPort, false);
}

function urlsIn(report: Report): readonly string[] {
  if (report.kind === "silent") return [];
  if (report.kind === "foreign") return report.members.flatMap(({ peerUrls }) => peerUrls);
  if (report.kind === "member") {
    const known = [...report.members, ...report.divergedMembers.map(({ handshake }) => handshake)].flatMap(
      ({ peerUrls }) => peerUrls,
    );
    return known.filter((url) => !report.handshake.branch.leftUrls.includes(url));
  }
  return [...report.seedPeers, ...(report.reservation?.initialMembers.flatMap(({ peerUrls }) => peerUrls) ?? [])];
}

const processOf = (one: At): string =>
  one.kind === "waiting" ? one.token : one.kind === "member" ? one.handshake.runId : one.url;

/**
 * Asks the seed peers, and all machines that they name. A list of seed peers may be short or out of date.
 *
 * @returns one report for each process that answers, and one for each silent URL. Those of the seed peers are first.
 */
export async function survey(
  machines: Machines,
  seedPeers: readonly string[],
  question: ReportRequest = {},
  wait?: Wait,
): Promise<At[]> {
  const asked = new Map<string, Promise<At>>();
  const ask = async (url: string): Promise<At> => {
    const report = await askReport(machines, url, question, wait);
    add(urlsIn(report));
    return report;
  };
  const add = (urls: readonly string[]): void => {
    for (const url of urls) if (!asked.has(url)) asked.set(url, ask(url));
  };
  add(seedPeers);
  const reports: At[] = [];
  // The loop also visits the requests that are added while it waits.
  for (const report of asked.values()) reports.push(await report);
  return reports.flatMap((one) => {
    const [first, ...again] = reports.filter((other) => processOf(other) === processOf(one));
    return first === one ? { ...one, aliases: again.map(({ url }) => url) } : [];
  });
}
