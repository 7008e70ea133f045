// npm run stories: simulates all short stories of an operator.
//
//   npm run stories -- --steps 2
//   npm run stories -- "three --rejoin; wipe m1 m2; restart m1 m2 m3"
import { becomeProgram } from "./lib/program.mjs";

await becomeProgram("packages/sim/src/bin/stories.ts", process.argv.slice(2));
