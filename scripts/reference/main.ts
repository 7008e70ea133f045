/**
 * `npm run reference` writes the tables of the documents that come from tables in the code, such as flags and metrics.
 * With `-- --check`, it only tells whether the pages are up to date.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { withTable } from "./markdown.ts";
import { tables } from "./tables.ts";

const { check } = parseArgs({ options: { check: { type: "boolean" } } }).values;

for (const table of tables) {
  const path = join(import.meta.dirname, "../..", table.page);
  const current = readFileSync(path, "utf8").replaceAll("\r\n", "\n");
  const wanted = withTable(current, table);
  if (wanted === current) continue;
  if (check !== true) {
    writeFileSync(path, wanted);
    console.log(`wrote the table of ${table.name} in ${table.page}`);
  } else {
    console.error(`the table of ${table.name} in ${table.page} is outdated; run \`npm run reference\``);
    process.exitCode = 1;
  }
}
