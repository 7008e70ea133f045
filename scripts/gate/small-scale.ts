/** `npm test` and `npm run test:long`. Together they run each test file once. Both return the exit code. */
import { inBatches } from "./batches.ts";
import { filesBySpeed, readCosts } from "./costs.ts";
import { fileJob, matching, minutesOf, runJobs } from "./jobs.ts";
import { conclude, failure, type Result, sumOf } from "./results.ts";
import { type Checkout, fastConfig, runVitest, withSlowFiles } from "./vitest.ts";

/** @param args for vitest. They choose among all files, also the slow ones. */
export async function test(checkout: Checkout, args: readonly string[]): Promise<number> {
  const run =
    args.length > 0
      ? { args, files: [], env: withSlowFiles }
      : { args: [fastConfig], files: filesBySpeed(checkout.root).fast };
  return conclude((await runVitest(checkout, run)).result);
}

export async function testLong(
  checkout: Checkout,
  filters: readonly string[],
  options: { readonly minutes?: string },
): Promise<number> {
  const minutes = minutesOf(options.minutes);
  const costs = readCosts(checkout.root);
  const jobs = matching(filesBySpeed(checkout.root).slow, filters).map((path) => fileJob(path, costs));
  console.log(`${jobs.length} files`);
  const results: Result[] = [];
  const left = await runJobs(checkout, inBatches(jobs), minutes, (_job, result) => results.push(result));
  const late = left
    .flatMap(({ files }) => files)
    .map((path) => failure(`${path} did not start within ${minutes} minutes`));
  return conclude(sumOf([...results, ...late]));
}
