/** Waits until a founded or recovered cluster serves. */
import { type ToolPorts, sleep } from "./orders.ts";
import { askReport, type At, isLed, type Report } from "../asking/reports.ts";

const pollMs = 100;

/** A member that has published has a leader that commits. */
export const serves = (report: Report): boolean =>
  report.kind === "member" && isLed(report) && report.card.isPublished && report.card.fence === undefined;

/** Asks each machine until `isDone` holds for it. @returns the last reports, also after the timeout. */
export function whenAll(
  { clock, directory }: ToolPorts,
  urls: readonly string[],
  isDone: (report: At) => boolean,
  timeoutMs: number,
): Promise<At[]> {
  const endMs = clock.nowMs() + timeoutMs;
  return Promise.all(
    urls.map(async (url) => {
      for (;;) {
        await sleep(clock, pollMs);
        const report = await askReport(directory, url);
        if (isDone(report) || clock.nowMs() >= endMs) return report;
      }
    }),
  );
}
