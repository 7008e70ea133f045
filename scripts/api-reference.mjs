// npm run api-reference: lets TypeDoc write docs/reference/client-api.md from the types of the client.
//
//   npm run api-reference -- --check    only tells whether the page is up to date
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Application } from "typedoc";
import { fail, readArgs, root } from "./lib/run.mjs";

const { options } = readArgs(process.argv.slice(2), [], ["check"]);
const page = "docs/reference/client-api.md";
const head = `# Reference of @quorate/client

<!-- npm run api-reference writes this page from the types of the client. -->

Start with the [guide](../client.md). [\`connect\`](#connect) returns an [\`Etcd\`](#etcd), which leads to everything else. The messages of etcd's API are left out. They have the fields of their protobuf definitions, in camel case.

`;

/** These parts only repeat a signature or a heading. Those with a description stay. */
const repetitions = [
  /^#+ (?:Returns|Implementation of|Inherited from|Overrides)\n\n.+\n\n(?=#|<a |\*\*\*)/gm,
  /^#+ (?:Type )?Parameters\n\n(?!.*Description)(?:\|.*\n)+\n/gm,
  /(?<=^#+ Returns\n\n).+\n\n(?!\|)/gm,
  /^(?:<a .+\n\n)?#+ (?:Constructor|Get Signature|Call Signature)\n\n/gm,
];

/** The signature has the types of the parameters, so a list of the described ones takes the place of their table. */
const parameterTable = /^#+ Parameters\n\n.+\n.+\n((?:\|.*\n)+)/gm;
const describedParameters = (_table, rows) =>
  [...rows.matchAll(/^\| (`.+?`) \| .+? \| (?!- \|)(.+) \|$/gm)]
    .map(([, name, text]) => `- ${name}: ${text}\n`)
    .join("");

/** TypeDoc prints all codes of `KvError` wherever their type appears. Only its property `code` keeps the list. */
const repeatedCodes = /(?<!"api-property-code-1"><\/a> `code` \| )`"emptyKey"`(?: \\\| `"\w+"`)+/g;

async function generate(out) {
  const app = await Application.bootstrapWithPlugins({ options: join(root, "packages/client/typedoc.json"), out });
  const project = await app.convert();
  if (project !== undefined) await app.generateOutputs(project);
  if (app.logger.hasErrors()) throw new Error("TypeDoc has failed");
  const whole = readFileSync(join(out, "README.md"), "utf8");
  const shortened = repetitions
    .reduce((text, section) => text.replaceAll(section, ""), whole)
    .replaceAll(parameterTable, describedParameters);
  return head + shortened.replaceAll(repeatedCodes, "[a code of `KvError`](#api-property-code-1)");
}

const out = mkdtempSync(join(tmpdir(), "quorate-api-"));
const wanted = await generate(out).finally(() => rmSync(out, { recursive: true }));
if (options["check"] !== true) writeFileSync(join(root, page), wanted);
else if (readFileSync(join(root, page), "utf8") !== wanted) fail(`${page} is outdated; run \`npm run api-reference\``);
