/** The steps of packing after the build. Arguments: the root of the repository, and `client` for that package. */
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { clientReadme } from "./client-readme.ts";
import { writeDeclarations } from "./declarations.ts";
import { removeGlobalLink } from "./global-link.ts";

/** Both packages contain the client. */
function declareClient(root: string): void {
  const entries = ["index", "protocol"].map((name) => join(root, `packages/client/src/${name}.ts`));
  writeDeclarations(entries, join(root, "packages"), join(root, "packages/client/dist/types"));
}

function completeClient(root: string): void {
  const client = join(root, "packages/client");
  for (const name of ["LICENSE", "NOTICE", "CHANGELOG.md"]) copyFileSync(join(root, name), join(client, name));
  writeFileSync(join(client, "README.md"), clientReadme(readFileSync(join(root, "docs/client.md"), "utf8")));
}

function completeServer(root: string): void {
  const entries = ["test-cluster", "embed"].map((name) => join(root, `packages/hosted/src/${name}/index.ts`));
  writeDeclarations(entries, join(root, "packages"), join(root, "packages/hosted/dist/types"));
  removeGlobalLink(root, process.env);
}

const [root = ".", which] = process.argv.slice(2);
declareClient(root);
if (which === "client") completeClient(root);
else completeServer(root);
