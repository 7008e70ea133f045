import { shellWord } from "@quorate/api";
import { type CommandStart, Diagnosis, EndpointProber, type DoctorReport, withLargestPrefix } from "@quorate/doctor";
import { type Context, toCommandError } from "./context.ts";
import { readUsage } from "./usage-read.ts";

/** The minimum of the first timeout for a request to a member. The third observation uses --command-timeout. */
const firstMsMin = 2000;
/** The time to find the largest prefix, unless --command-timeout is given. */
const usageMs = 120_000;

/** Builds the start of each suggested command, so that the command connects like this invocation. */
export const commandStartOf =
  (c: Context): CommandStart =>
  (endpoints) =>
    c.adapt(`\`quoratectl --endpoints ${shellWord(endpoints.join())} `).slice(1, -1);

async function ownRevocations({ options }: Context): Promise<string[]> {
  if (!options.given("cluster-key")) return [];
  const { readClusterKey, revocationsOf, revocationText } = await import("@quorate/platform/cluster-key");
  return revocationsOf(readClusterKey(options.clusterKey)).map(revocationText);
}

/** Returns a diagnosis of the endpoints of an invocation. It is closed together with the context. */
export async function diagnosisOf(c: Context): Promise<Diagnosis> {
  const options = await c.callerOptions();
  try {
    const firstMs = Math.max(firstMsMin, c.options.dialTimeout, c.timeoutMs / 4);
    const prober = c.own(new EndpointProber(options, { firstMs, lastMs: Math.max(firstMs, c.timeoutMs) }));
    return new Diagnosis(prober, commandStartOf(c), await ownRevocations(c));
  } catch (error) {
    throw toCommandError(error);
  }
}

export async function examine(c: Context): Promise<DoctorReport> {
  const diagnosis = await diagnosisOf(c);
  const report = await diagnosis.examine(Math.max(c.timeoutMs, 1), (ms) => c.io.sleep(ms));
  const timeoutMs = c.options.given("command-timeout") ? c.timeoutMs : usageMs;
  return await withLargestPrefix(report, () => readUsage(c, { timeoutMs }));
}
