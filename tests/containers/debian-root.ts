/** The files of a minimal Debian, and Quorate's package for it. Nothing in such a root comes from this machine. */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { realBinary, registryEnvironment, repositoryRoot, runProgram, type Scope } from "../support/index.ts";
import { allowsContainers } from "./host.ts";

const sources = ["/etc/apt/sources.list", "/etc/apt/sources.list.d/debian.sources"].filter((path) => existsSync(path));

export const canBootDebian: boolean =
  allowsContainers &&
  sources.length > 0 &&
  ["podman", "mmdebstrap", "readelf"].every((name) => realBinary(name) !== undefined);

async function run(command: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runProgram(command, args, { env: registryEnvironment(), timeoutMs: 600_000 });
  if (code !== 0) throw new Error(`${command} has ended with ${code}:\n${stdout}${stderr}`);
  return stdout.trim();
}

export interface Built {
  /** Has the package, the archive and its checksum. */
  readonly folder: string;
  /** The names in the package's `Depends`. */
  readonly dependencies: readonly string[];
}

/** Packs the present build of this clone, only for this processor. */
export async function buildPackage(scope: Scope): Promise<Built> {
  const folder = scope.dir("package");
  const path = await run(process.execPath, join(import.meta.dirname, "programs/debian-package.ts"), folder);
  const field = await run("dpkg-deb", "--field", path, "Depends");
  return { folder, dependencies: field.split(", ").map((entry) => entry.replace(/ .*/, "")) };
}

/** The machines have no network. So their only source for apt is a folder, with the offered packages that they lack. */
const offer = (packages: readonly string[]): string => `
  set -e; cd "$1"; mkdir -p srv/debian/partial
  APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get install -y --download-only -o Dir::Cache::Archives="$1/srv/debian" ${packages.join(" ")}
  rm -f etc/apt/sources.list etc/apt/sources.list.d/*
  echo 'deb [trusted=yes] file:/srv/debian ./' > etc/apt/sources.list
  cd srv/debian
  find . -name '*.deb' | while read -r file; do
    dpkg-deb --field "$file"
    printf 'Filename: %s\\nSize: %s\\nSHA256: %.64s\\n\\n' "$file" "$(stat -c %s "$file")" "$(sha256sum "$file")"
  done > Packages`;

/**
 * Returns a tar file with Debian's essential packages, in the release of this machine and from its sources. The first
 * call needs up to a minute. The file stays in `.peers/debian`.
 *
 * @param installed more packages that it has.
 * @param offered the packages that it can install. They are in `/srv/debian`, unless it has them already.
 */
export async function minimalRoot(installed: readonly string[], offered: readonly string[]): Promise<string> {
  const suite = /^VERSION_CODENAME=(\w+)/m.exec(readFileSync("/etc/os-release", "utf8"))?.[1] ?? "stable";
  const options = [
    "--variant=essential",
    // Without this, Debian 12 merges /usr with a package that brings all of Perl.
    "--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr",
    ...installed.map((name) => `--include=${name}`),
    `--customize-hook=${offer(offered)}`,
    suite,
  ];
  const folder = join(repositoryRoot, ".peers/debian");
  const path = join(folder, `${createHash("sha256").update(options.join()).digest("hex").slice(0, 16)}.tar`);
  if (existsSync(path)) return path;
  mkdirSync(folder, { recursive: true });
  const unfinished = `${path}.${process.pid}.tar`;
  try {
    await run("mmdebstrap", ...options, unfinished, ...sources);
    renameSync(unfinished, path);
  } finally {
    rmSync(unfinished, { force: true });
  }
  return path;
}
