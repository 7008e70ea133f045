/** `npm test` and `npm run test:long`. Together they run each test file once. Both return the exit code. */
import { conclude } from "./results.ts";
import { matching, testFiles } from "./tiers.ts";
import { type Checkout, fastRun, runVitest } from "./vitest.ts";

/** @param args for vitest. They choose among all files, also the slow ones. */
export async function test(checkout: Checkout, args: readonly string[]): Promise<number> {
  const run = args.length > 0 ? { args, files: [] } : fastRun(checkout.root);
  return conclude((await runVitest(checkout, run)).result);
}

export async function testLong(
  checkout: Checkout,
  filters: readonly string[],
  options: { readonly gate?: boolean },
): Promise<number> {
  const { root } = checkout;
  const files = matching(options.gate === true ? testFiles(root, "gate") : testFiles(root, "gate", "long"), filters);
  return conclude((await runVitest(checkout, { args: files, files, timeoutMs: 4 * 3_600_000 })).result);
}
