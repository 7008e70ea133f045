// npm run reference: writes the tables of the documents that come from tables in the code, such as flags and metrics.
//
//   npm run reference -- --check    only tells whether the pages are up to date
import { becomeProgram } from "./lib/program.mjs";
import { parseArgs, root } from "./lib/run.mjs";

const { options } = parseArgs(process.argv.slice(2), [], ["check"]);
await becomeProgram("scripts/reference/main.ts", [root, options["check"] === true ? "check" : "write"]);
