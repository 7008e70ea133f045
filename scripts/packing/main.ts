/** Adds to the build what only the packed client needs. Runs from `scripts/prepare.mjs`, with the root as its argument. */
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { writeDeclarations } from "./declarations.ts";

const root = process.argv[2] ?? ".";
const client = join(root, "packages/client");
const entries = [join(client, "src/index.ts"), join(client, "src/testing/index.ts")];
writeDeclarations(entries, join(root, "packages"), join(client, "dist/types"));
for (const name of ["LICENSE", "NOTICE"]) copyFileSync(join(root, name), join(client, name));
copyFileSync(join(root, "docs/client.md"), join(client, "README.md"));
