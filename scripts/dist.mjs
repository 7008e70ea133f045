// npm run dist [-- FOLDER]: makes an archive for this system with the commands and the Node that runs this script.
import { becomeProgram } from "./lib/program.mjs";
import { root } from "./lib/run.mjs";
import { setup } from "./setup.mjs";

if (!(await setup({ forPacking: true }))) process.exit(1);
await becomeProgram("scripts/packing/archive.ts", [root, ...process.argv.slice(2)]);
