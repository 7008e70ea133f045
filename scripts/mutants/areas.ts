/** The code that mutants are drawn from. */
import { readdirSync } from "node:fs";
import { join } from "node:path";

/** Each entry is the start of a path: a folder, a file, or the start of file names. */
export const areas: Readonly<Record<string, readonly string[]>> = {
  operations: [
    "packages/api/src/planning/",
    "packages/member/src/operations/",
    "packages/member/src/identity/own-fence.ts",
    "packages/member/src/identity/vote-floor.ts",
  ],
  restore: [
    "packages/cli/src/utl/restore",
    "packages/cli/src/utl/packed-file.ts",
    "packages/member/src/data-dir/restore.ts",
    "packages/member/src/data-dir/forced-cluster.ts",
  ],
  authentication: [
    "packages/state/src/auth/",
    "packages/server/src/auth/",
    "packages/server/src/calls/admit.ts",
    "packages/server/src/services/auth.ts",
  ],
  gateway: ["packages/server/src/gateway/"],
  locks: ["packages/locks/src/", "packages/server/src/services/locks/"],
  proxy: ["packages/proxy/src/"],
  doctor: ["packages/doctor/src/"],
  client: ["packages/client/src/"],
};

const isProduction = (file: string): boolean =>
  file.endsWith(".ts") && !/\.(test|bench|gen|d)\.ts$|\/(testing|conformance)\//.test(file);

/** Returns the production files that an entry of `areas` matches, sorted, as paths from `root`. */
export function filesOf(root: string, entry: string): string[] {
  const folder = entry.slice(0, entry.lastIndexOf("/") + 1);
  return readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .map((name) => folder + name.replaceAll("\\", "/"))
    .filter((file) => file.startsWith(entry) && isProduction(file))
    .sort();
}
