// npm run dist [-- FOLDER]: makes an archive for this system with the commands and the Node that runs this script.
//
//   npm run dist -- --node node-v26.15.1-linux-x64     makes it for the system of this unpacked Node
//   npm run release [-- FOLDER --image REPOSITORY]    makes all files of a release
//   npm run set-version -- 1.2.3                      writes the version into each file that names it
import { become, root } from "./lib/run.mjs";
import { setup } from "./setup.mjs";

if (!(await setup({ forPacking: true }))) process.exit(1);
const args = process.argv.slice(2);
const program = ["--release", "--set-version"].includes(args[0]) ? args.shift().slice(2) : "archive";
await become(`scripts/packing/${program}.ts`, [root, ...args]);
