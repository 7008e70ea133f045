/** Writes or checks the generated tables. Arguments: the root of the repository, and `write` or `check`. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withTable } from "./markdown.ts";
import { tables } from "./tables.ts";

const [root = ".", mode] = process.argv.slice(2);

for (const table of tables) {
  const path = join(root, table.page);
  const current = readFileSync(path, "utf8").replaceAll("\r\n", "\n");
  const wanted = withTable(current, table);
  if (wanted === current) continue;
  if (mode === "write") {
    writeFileSync(path, wanted);
    console.log(`wrote the table of ${table.name} in ${table.page}`);
  } else {
    console.error(`the table of ${table.name} in ${table.page} is outdated; run \`npm run reference\``);
    process.exitCode = 1;
  }
}
