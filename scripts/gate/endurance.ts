/** The endurance test as a job of the soak. */
import { enduranceFile } from "./tiers.ts";
import type { VitestRun } from "./vitest.ts";

/** With the time around the run, this is about the longest timer of Node. */
const daysMax = 24;
/** For the installation, the ageing and the restore on a slow machine. */
const extraMinutes = 120;

/** @throws RangeError */
function minutesOfDuration(text: string): number {
  const [, days = 0, hours = 0, rest = 0] = /^(?:([\d.]+)d)?(?:([\d.]+)h)?(?:([\d.]+)m)?$/.exec(text) ?? [];
  const minutes = Math.round((Number(days) * 24 + Number(hours)) * 60 + Number(rest));
  if (minutes >= 1 && minutes <= daysMax * 24 * 60) return minutes;
  throw new RangeError(`--duration needs a time from 1m to ${daysMax}d, such as 30m, 2h or 3d, not "${text}"`);
}

/** Each duration is a job of its own. Its output is not captured, because it shows the progress. */
export function enduranceJob(duration = "2h"): VitestRun & { readonly name: string } {
  const minutes = minutesOfDuration(duration);
  return {
    name: `${enduranceFile} ${minutes}m`,
    files: [enduranceFile],
    args: [enduranceFile],
    env: { TEST_MINUTES: String(minutes) },
    capture: false,
    timeoutMs: (minutes + extraMinutes) * 60_000,
  };
}
