/** The bill of materials of a release, as CycloneDX. `npm sbom` would list what is installed, and not what is bundled. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { manifestOf } from "./support.ts";

function npmComponent(name: string, version: string, license: string): object {
  const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
  return { type: "library", name, version, purl, licenses: [{ expression: license }] };
}

/** The build writes a line with the name, version and licence of each library that it has bundled. */
function bundledLibraries(root: string): object[] {
  const text = readFileSync(join(root, "packages/cli/dist/THIRD-PARTY-LICENSES.txt"), "utf8");
  const lines = new Map([...text.matchAll(/^(\S+) (\d+\.\d+\.\S+) \((.+)\)$/gm)].map((match) => [match[0], match]));
  return [...lines.values()].map(([, name = "", version = "", license = ""]) => npmComponent(name, version, license));
}

export function billOfMaterials(root: string, nodeVersion: string): object {
  const { version, license } = manifestOf(root);
  const node = {
    type: "application",
    name: "node",
    version: nodeVersion,
    description: "The Node.js in the archives and the Debian packages",
    purl: `pkg:generic/node@${nodeVersion}`,
    cpe: `cpe:2.3:a:nodejs:node.js:${nodeVersion}:*:*:*:*:*:*:*`,
    licenses: [{ expression: "MIT" }],
  };
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: { component: { type: "application", name: "quorate", version, licenses: [{ expression: license }] } },
    components: [node, ...bundledLibraries(root)],
  };
}
