// npm run example -- NAME: runs a program of examples/. Node can also run these files directly.
import { readdirSync } from "node:fs";
import { join, parse } from "node:path";
import { become, fail, root } from "./lib/run.mjs";
import { setup } from "./setup.mjs";

const names = readdirSync(join(root, "examples")).map((file) => parse(file).name);
const { name } = parse(process.argv[2] ?? "");
if (!names.includes(name)) fail(`usage: npm run example -- ${names.join(" | ")}`);
if (!(await setup())) process.exit(1);
await become(`examples/${name}.mts`, []);
