/** Sets the version of Quorate, and commits nothing. Arguments: the root of the repository, and the version. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fail } from "./support.ts";
import { changesForVersion } from "./versions.ts";

const [root = ".", version = "", ...more] = process.argv.slice(2);
if (more.length > 0 || !/^(0|[1-9]\d*)(\.(0|[1-9]\d*)){2}$/.test(version))
  fail("usage: npm run set-version -- MAJOR.MINOR.PATCH");
const changes = changesForVersion(root, version);
for (const [path, text] of changes) writeFileSync(join(root, path), text);
console.log(`Wrote ${version} into ${changes.size} files. Add it to CHANGELOG.md and docs/reference/releases.md.`);
