// npm run dist [-- FOLDER]: makes an archive for this system with the commands and the Node that runs this script.
//
//   npm run dist -- --node node-v24.1.0-linux-x64     makes it for the system of this unpacked Node
import { becomeProgram } from "./lib/program.mjs";
import { root } from "./lib/run.mjs";
import { setup } from "./setup.mjs";

if (!(await setup({ forPacking: true }))) process.exit(1);
await becomeProgram("scripts/packing/archive.ts", [root, ...process.argv.slice(2)]);
