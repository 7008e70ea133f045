// npm start: starts a cluster of three members with `quorate dev`, and passes its arguments on.
import { become } from "./lib/run.mjs";
import { setup } from "./setup.mjs";

if (!(await setup())) process.exit(1);
await become("packages/cli/bin/quorate.mjs", ["dev", ...process.argv.slice(2)]);
