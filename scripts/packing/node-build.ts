/** Describes the Node that goes into the archive. A Node of another system is only read, and never executed. */
import { closeSync, existsSync, openSync, readFileSync, readSync, realpathSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

export interface NodeBuild {
  readonly executable: string;
  readonly licence: string;
  /** Such as `linux-arm64`, with the names of `process.platform` and `process.arch`. */
  readonly system: string;
  /** Such as `26.15.1`. */
  readonly version: string;
}

/** The Node cannot go into an archive. The message says why, and what to do. */
export class UnusableNodeError extends Error {}

const advice = "Take a Node from nodejs.org.";

/** By `e_machine` of ELF, and by `cputype` of Mach-O. */
const linuxProcessors: Readonly<Record<number, string>> = {
  21: "ppc64",
  22: "s390x",
  40: "arm",
  62: "x64",
  183: "arm64",
};
const macProcessors: Readonly<Record<number, string>> = { 0x0100_0007: "x64", 0x0100_000c: "arm64" };

/** Returns the system for which a program was built, from its header. Undefined unless that is Linux or macOS. */
function systemOf(executable: string): string | undefined {
  const header = Buffer.alloc(20);
  const file = openSync(executable, "r");
  try {
    readSync(file, header);
  } finally {
    closeSync(file);
  }
  if (header.readUInt32LE(0) === 0xfeed_facf) {
    const processor = macProcessors[header.readUInt32LE(4)];
    return processor && `darwin-${processor}`;
  }
  // Byte 7 is the ABI: 0 and 3 are those of Linux. Byte 5 is the byte order.
  if (header.toString("latin1", 0, 4) !== "\x7fELF" || (header[7] !== 0 && header[7] !== 3)) return undefined;
  const processor = linuxProcessors[header[5] === 2 ? header.readUInt16BE(18) : header.readUInt16LE(18)];
  return processor && `linux-${processor}`;
}

function licenceOf(executable: string): string {
  const paths = ["../LICENSE", "../share/doc/nodejs/LICENSE", "../share/doc/node/LICENSE"];
  const licence = paths.map((path) => join(dirname(executable), path)).find(existsSync);
  if (licence === undefined) throw new UnusableNodeError(`${executable} has no LICENSE file. ${advice}`);
  return licence;
}

/** @param config the settings of the build, as in `process.config` and `config.gypi`. */
function checkSelfContained(executable: string, config: string): void {
  const [, shared] = /["'](node_shared\w*)["']: *["']?true/.exec(config) ?? [];
  if (shared !== undefined)
    throw new UnusableNodeError(`${executable} needs libraries of the system that built it (${shared}). ${advice}`);
}

/** Returns the Node that runs this process. @throws UnusableNodeError */
export function runningNode(): NodeBuild {
  const executable = realpathSync(process.execPath);
  checkSelfContained(executable, JSON.stringify(process.config.variables));
  const system = `${process.platform}-${process.arch}`;
  return { executable, licence: licenceOf(executable), system, version: process.versions.node };
}

/** @param folder an unpacked download of nodejs.org. @throws UnusableNodeError */
export function unpackedNode(folder: string): NodeBuild {
  const pathOf = (name: string): string => {
    const path = join(folder, name);
    if (existsSync(path) && statSync(path).isFile()) return path;
    throw new UnusableNodeError(
      `${folder} has no ${name}. Unpack a download of nodejs.org for Linux or macOS, and give its folder to --node.`,
    );
  };
  const executable = realpathSync(pathOf("bin/node"));
  const system = systemOf(executable);
  if (system === undefined) throw new UnusableNodeError(`${executable} is no program for Linux or macOS. ${advice}`);
  checkSelfContained(executable, readFileSync(pathOf("include/node/config.gypi"), "utf8"));
  const versionFile = pathOf("include/node/node_version.h");
  const numbers = [
    ...readFileSync(versionFile, "utf8").matchAll(/^#define NODE_(?:MAJOR|MINOR|PATCH)_VERSION (\d+)/gm),
  ];
  if (numbers.length !== 3) throw new UnusableNodeError(`${versionFile} names no version. ${advice}`);
  return { executable, licence: licenceOf(executable), system, version: numbers.map(([, part]) => part).join(".") };
}
