/** Waits until a bootstrapped or recovered cluster serves. */
import { sleepOn } from "@quorate/base";
import { fetchReport, type ReportFromUrl, isLed, type Report } from "@quorate/member";
import type { CommandContext } from "./command-context.ts";

const pollMs = 100;

/** Tells whether a member has a leader, is not fenced, and has published, which shows that a leader has committed. */
export const serves = (report: Report): boolean =>
  report.kind === "member" && isLed(report) && report.handshake.isPublished && report.handshake.fence === undefined;

/** Asks each machine until `isDone` holds for it. @returns the last reports, also after the timeout. */
export function whenAll(
  { clock, rpc }: CommandContext,
  urls: readonly string[],
  isDone: (report: ReportFromUrl) => boolean,
  timeoutMs: number,
): Promise<ReportFromUrl[]> {
  const endMs = clock.nowMs() + timeoutMs;
  return Promise.all(
    urls.map(async (url) => {
      for (;;) {
        await sleepOn(clock, pollMs);
        const report = await fetchReport(rpc, url);
        if (isDone(report) || clock.nowMs() >= endMs) return report;
      }
    }),
  );
}
