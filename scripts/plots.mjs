// npm run plots: draws the curves of the manual from docs/figures/values.json.
import { becomeProgram } from "./lib/program.mjs";

await becomeProgram("tests/bench/plots.ts", process.argv.slice(2));
