/** Writes the archive and the Debian package for this processor into the folder of the first argument, as a release does. */
import { join } from "node:path";
import { writeDebianPackage } from "../../../scripts/packing/debian.ts";
import { pinnedNode, releasedSystems } from "../../../scripts/packing/pinned-node.ts";
import { writeArchive } from "../../../scripts/packing/server-files.ts";
import { fail } from "../../../scripts/packing/support.ts";

const root = join(import.meta.dirname, "../../..");
const system = releasedSystems.find(({ npmPackage }) => npmPackage.endsWith(process.arch));
if (system === undefined) fail(`A release has no package for ${process.arch}.`);
const archive = writeArchive(root, pinnedNode(system), process.argv[2] ?? ".");
console.log(writeDebianPackage(root, archive, system.debianArchitecture));
