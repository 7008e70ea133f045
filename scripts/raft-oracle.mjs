// npm run raft-oracle: runs members of our Raft core and of etcd's Go library in one group, on random schedules.
// Bundles and starts tests/interop/raft-oracle. `--help` lists the options.
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { bundle } from "./lib/bundle.mjs";
import { root } from "./lib/run.mjs";

const program = join(root, "node_modules/.cache/programs/raft-oracle.mjs");
await bundle(join(root, "tests/interop/raft-oracle/campaign.ts"), program);
process.setSourceMapsEnabled(true);
const { main } = await import(pathToFileURL(program).href);
process.exitCode = await main(process.argv.slice(2), console.log);
