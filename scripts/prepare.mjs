// Builds a package. npm runs this before it packs one, and when it installs from git. `client` builds @quorate/client.
import { become, root } from "./lib/run.mjs";
import { setup } from "./setup.mjs";

if (!(await setup({ forPacking: true }))) process.exit(1);
await become("scripts/packing/main.ts", [root, ...process.argv.slice(2)]);
