// Starts the commands that run tests; CONTRIBUTING.md explains them. The last line of each is the result:
// `412 passed, 0 failed`, and `, N skipped` if tests were skipped.
//
//   npm test [-- ARGUMENTS OF VITEST]
//   npm run test:long [-- PATH… --gate]
//   npm run soak [-- PATH… --minutes N --part K/N --seed N --new --duration 2h]
import { fail, readArgs, root, run } from "./lib/run.mjs";
import { setup } from "./setup.mjs";

if (!(await setup())) {
  console.log("0 passed, 1 failed");
  process.exit(1);
}
// Imported late, because it needs the installed packages.
const gate = await import("./gate/index.ts");
const [command, ...args] = process.argv.slice(2);
const onShippedNode = () => ({ root, run, node: gate.nodeOfVersion(gate.shippedNode) });
try {
  if (command === "--long") {
    const { options, rest } = readArgs(args, [], ["gate"]);
    process.exitCode = await gate.testLong(onShippedNode(), rest, options);
  } else if (command === "--soak") {
    const { options, rest } = readArgs(args, ["duration", "minutes", "part", "seed"], ["new"]);
    process.exitCode = await gate.soak(onShippedNode(), rest, options);
  } else {
    process.exitCode = await gate.test({ root, run, node: process.execPath }, process.argv.slice(2));
  }
} catch (error) {
  if (error instanceof RangeError) fail(error.message);
  throw error;
}
