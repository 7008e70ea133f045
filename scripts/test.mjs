// npm test: runs the tests. The last line is the result: `412 passed, 0 failed`, and `, N skipped` if tests were
// skipped.
//
//   npm test                           the fast tests. npm run test:long runs the others
//   npm test -- packages/raft -t vote  arguments for vitest: paths, or a title. Includes slow tests
import { runVitest, summary } from "./lib/vitest.mjs";
import { setup } from "./setup.mjs";

if (!(await setup())) {
  console.log("0 passed, 1 failed");
  process.exit(1);
}
const args = process.argv.slice(2);
const long = args.length > 0;
const counts = await runVitest(long ? args : ["--config=vitest.fast.config.ts"], { long });
console.log(summary(counts));
process.exitCode = counts.failed > 0 ? 1 : 0;
