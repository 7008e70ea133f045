// npm run explore: visits each state of the Raft core in small clusters.
//
//   npm run explore -- replace
//   npm run explore -- shrink --plant two-changes-in-flight
import { parseArgs } from "node:util";
import mutants from "../tests/mutants/mutants.json" with { type: "json" };
import { importWithOpenFields } from "./lib/open-fields.mjs";
import { installMissingPackages } from "./setup.mjs";

const { plant } = parseArgs({ options: { plant: { type: "string" } }, strict: false }).values;
const mutant = mutants.find(({ id }) => id === plant);
if (plant !== undefined && mutant === undefined) {
  console.log("--plant needs the ID of a bug in tests/mutants/mutants.json");
  process.exit(2);
}
if (!(await installMissingPackages())) process.exit(2);
const { exploreCommand } = await importWithOpenFields(mutant);
process.exitCode = exploreCommand(process.argv.slice(2), console.log);
