/** The places that name the current version. The changelog, and sentences about a certain version, are history. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** A file, and the text before each version in it. */
type Place = readonly [path: string, before: RegExp];

const dependency = /"@quorate\/[\w-]+": "/;
const fileOrImage = /\bquorate(?:-client|-chart)?[-_:]/;

function placesIn(root: string): Place[] {
  const manifests = readdirSync(join(root, "packages"))
    .map((name) => `packages/${name}/package.json`)
    .filter((path) => existsSync(join(root, path)));
  // The lock file also has the versions of libraries.
  const ownVersion = /"name": "(?:quorate|@quorate\/[\w-]+)",\s+"version": "/;
  const inJson = new RegExp(`${ownVersion.source}|${dependency.source}`);
  return [
    ...["package.json", "package-lock.json", ...manifests].map((path): Place => [path, inJson]),
    ["packages/base/src/release.ts", /quorateVersion = "/],
    ["deploy/chart/Chart.yaml", /^(?:version|appVersion): /],
    ["deploy/Dockerfile", fileOrImage],
    ["deploy/kubernetes.yaml", fileOrImage],
    ["docs/install.md", fileOrImage],
    ["docs/kubernetes.md", fileOrImage],
    ["docs/kubernetes-control-plane.md", /\bquorate:|quorate_version_info\.\*"/],
  ];
}

/** Returns the new text of each file that names another version than `version`, by its path from `root`. */
export function changesForVersion(root: string, version: string): Map<string, string> {
  const changes = new Map<string, string>();
  for (const [path, before] of placesIn(root)) {
    const text = readFileSync(join(root, path), "utf8");
    const changed = text.replaceAll(new RegExp(`(?<=${before.source})\\d+\\.\\d+\\.\\d+`, "gm"), version);
    if (changed !== text) changes.set(path, changed);
  }
  return changes;
}
