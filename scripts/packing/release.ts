/** Writes all files of a release into one folder, and publishes nothing. The first argument is the root of the repository. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { parseDocument } from "yaml";
import { billOfMaterials } from "./bill-of-materials.ts";
import { writeDebianPackage } from "./debian.ts";
import { pinnedNode, pinnedNodeVersion, releasedSystems } from "./pinned-node.ts";
import { packFolder, writeArchive } from "./server-files.ts";
import { checksumLine, fail, manifestOf, newStage, outputOf } from "./support.ts";

const usage = "usage: npm run release [-- [--image REPOSITORY] [FOLDER]]";

function readArguments(): { root: string; folder: string; image: string | undefined } {
  try {
    const { values, positionals } = parseArgs({ options: { image: { type: "string" } }, allowPositionals: true });
    const [root = ".", folder = join(root, `dist/release-${manifestOf(root).version}`), ...more] = positionals;
    return more.length > 0 || folder === "" ? fail(usage) : { root, folder: resolve(folder), image: values.image };
  } catch {
    return fail(usage);
  }
}

/** A packed chart is the archive of its folder. @param image replaces the default of `image.repository`. */
function writeChart(root: string, image: string | undefined, path: string): void {
  const stage = newStage();
  cpSync(join(root, "deploy/chart"), join(stage, "quorate"), { recursive: true });
  if (image !== undefined) {
    const file = join(stage, "quorate/values.yaml");
    const values = parseDocument(readFileSync(file, "utf8"));
    values.setIn(["image", "repository"], image);
    writeFileSync(file, values.toString());
  }
  packFolder(stage, "quorate", path);
}

function writeRelease(root: string, image: string | undefined, folder: string): void {
  const { version } = manifestOf(root);
  for (const system of releasedSystems) {
    console.error(`Packing for ${system.debianArchitecture}, with Node v${pinnedNodeVersion}`);
    writeDebianPackage(root, writeArchive(root, pinnedNode(system), folder), system.debianArchitecture);
  }
  console.error("Packing for npm");
  for (const which of [[], ["--workspace=@quorate/client"]])
    outputOf(root, "npm", "pack", "--ignore-scripts=false", `--pack-destination=${folder}`, ...which);
  // Helm's usual name for this file is that of the npm package.
  writeChart(root, image, join(folder, `quorate-chart-${version}.tgz`));
  const bill = JSON.stringify(billOfMaterials(root, pinnedNodeVersion), undefined, 2);
  writeFileSync(join(folder, `quorate-${version}.cdx.json`), `${bill}\n`);
  const lines = readdirSync(folder).map((name) => checksumLine(join(folder, name)));
  writeFileSync(join(folder, "SHA256SUMS"), lines.join(""));
}

const { root, folder, image } = readArguments();
if (image !== undefined && !/^([a-z\d.-]+:\d+\/)?[a-z\d][a-z\d._-]*(\/[a-z\d][a-z\d._-]*)*$/.test(image))
  fail("--image takes a repository in lower case and without a tag, such as registry.example.com/quorate.");
if (spawnSync("dpkg-deb", ["--version"]).status !== 0)
  fail("A release needs dpkg-deb, from the package dpkg. For only an archive, use npm run dist.");
if (spawnSync("readelf", ["--version"]).status !== 0)
  fail("A release needs readelf, from the package binutils. For only an archive, use npm run dist.");
try {
  mkdirSync(folder, { recursive: true });
} catch (error) {
  fail(`Cannot create the folder of the release. ${String(error)}`);
}
// A failed build leaves no half of a release.
const stage = newStage();
writeRelease(root, image, stage);
for (const name of readdirSync(stage)) {
  cpSync(join(stage, name), join(folder, name));
  console.log(join(folder, name));
}
