/**
 * Writes the archive for machines without Node, and its checksum. Arguments: the root of the repository, the folder for
 * both files, and `--node` with the folder of another Node than the running one.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { type NodeBuild, runningNode, unpackedNode, UnusableNodeError } from "./node-build.ts";
import { writeArchive } from "./server-files.ts";
import { fail, manifestOf } from "./support.ts";

const usage = "usage: npm run dist [-- [--node UNPACKED-NODE] [FOLDER]]";

function readArguments(): { root: string; folder: string; nodeFolder: string | undefined } {
  try {
    const { values, positionals } = parseArgs({ options: { node: { type: "string" } }, allowPositionals: true });
    const [root = ".", folder = join(root, "dist"), ...more] = positionals;
    return more.length > 0 || values.node === "" ? fail(usage) : { root, folder, nodeFolder: values.node };
  } catch {
    return fail(usage);
  }
}

/** @param range of `engines` in package.json, such as `>=26.15`. */
function chooseNode(folder: string | undefined, range: string): NodeBuild {
  try {
    const node = folder === undefined ? runningNode() : unpackedNode(folder);
    const oldest = range.replace(">=", "");
    if (node.version.localeCompare(oldest, "en", { numeric: true }) < 0)
      fail(`${node.executable} is Node ${node.version}, but Quorate needs ${oldest} or later.`);
    return node;
  } catch (error) {
    if (error instanceof UnusableNodeError) fail(error.message);
    throw error;
  }
}

const { root, folder, nodeFolder } = readArguments();
if (process.platform === "win32") fail("The launchers of the archive need a POSIX shell. On Windows, use npm pack.");
const node = chooseNode(nodeFolder, manifestOf(root).engines.node);
console.log(writeArchive(root, node, folder));
console.error(`It contains Node v${node.version}.`);
