/** The code that mutants are drawn from. */
import { readdirSync } from "node:fs";
import { join } from "node:path";

/** Each entry is the start of a path: a folder, a file, or the start of file names. Areas may overlap. */
export const areas: Readonly<Record<string, readonly string[]>> = {
  operations: [
    "packages/api/src/planning/",
    "packages/member/src/running/operations/",
    "packages/member/src/records/operation-",
  ],
  restore: [
    "packages/cli/src/utl/restore",
    "packages/cli/src/utl/packed-file.ts",
    "packages/member/src/data-dir/restore.ts",
    "packages/member/src/lifecycle/forced-cluster.ts",
  ],
  authentication: [
    "packages/state/src/auth/",
    "packages/server/src/auth/",
    "packages/server/src/calls/admit.ts",
    "packages/server/src/services/auth.ts",
  ],
  gateway: ["packages/server/src/gateway/"],
  locks: [
    "packages/locks/src/",
    "packages/server/src/services/locks/",
    "packages/client/src/concurrency/",
    "packages/client/src/typed/lock",
    "packages/client/src/typed/lead.ts",
    "packages/client/src/typed/running-work.ts",
    "packages/client/src/typed/session.ts",
    "packages/client/src/typed/orphaned-keys.ts",
    "packages/client/src/typed/term.ts",
    "packages/cli/src/ctl/elect.ts",
    "packages/cli/src/ctl/holding.ts",
    "packages/cli/src/ctl/lock.ts",
    "packages/platform/src/locks/",
  ],
  proxy: ["packages/proxy/src/"],
  doctor: ["packages/doctor/src/"],
  client: ["packages/client/src/"],
  lifecycle: [
    "packages/member/src/lifecycle/",
    "packages/member/src/asking/",
    "packages/member/src/running/seed-peers/",
    "packages/member/src/running/membership/recovery-orders.ts",
    "packages/member/src/data-dir/removing.ts",
    "packages/server/src/start/",
    "packages/server/src/join/",
    "packages/server/src/listeners/waiting-ports.ts",
    "packages/server/src/network/url-",
    "packages/server/src/boot/start-hooks.ts",
    "packages/cli/src/lifecycle/",
  ],
  identity: [
    "packages/member/src/running/handshake/",
    "packages/member/src/running/fencing/",
    "packages/member/src/running/split-brain/",
    "packages/member/src/running/identity/",
    "packages/member/src/data-dir/identity-file.ts",
    "packages/member/src/running/membership/replacement.ts",
    "packages/member/src/running/membership/joining-role.ts",
    "packages/member/src/running/messages/answers.ts",
    "packages/peer/src/queries/identity-call.ts",
    "packages/peer/src/serving/duplicate-detector.ts",
    "packages/platform/src/file-identity.ts",
  ],
  sides: [
    "packages/member/src/running/split-brain/",
    "packages/member/src/running/seed-peers/",
    "packages/member/src/running/membership/recovery-orders.ts",
    "packages/member/src/asking/left-urls.ts",
    "packages/member/src/lifecycle/belonging.ts",
    "packages/member/src/lifecycle/init-verdict.ts",
    "packages/member/src/lifecycle/keep",
    "packages/member/src/lifecycle/peers-verdict.ts",
    "packages/member/src/lifecycle/recover",
  ],
  policy: [
    "packages/member/src/running/policy/",
    "packages/member/src/records/settings.ts",
    "packages/member/src/records/spares.ts",
    "packages/member/src/records/spreading.ts",
  ],
  backup: [
    "packages/backup/src/",
    "packages/keys/src/",
    "packages/cli/src/backup/",
    "packages/server/src/start/init-backup.ts",
  ],
  "cluster-key": [
    "packages/platform/src/cluster-key/",
    "packages/server/src/start/key-policies.ts",
    "packages/cli/src/credentials-folder.ts",
    "packages/cli/src/utl/cluster-key",
  ],
};

/**
 * Test files that cover code in another folder, by the start of the code's path. They only change the order of a trial,
 * which would otherwise run many nearer files first.
 */
export const distantTests: Readonly<Record<string, readonly string[]>> = {
  "packages/member/src/lifecycle/": ["packages/sim/src/stories/stories.test.ts"],
  "packages/member/src/asking/": ["packages/sim/src/stories/stories.test.ts"],
  "packages/member/src/running/seed-peers/": ["packages/sim/src/stories/stories.test.ts"],
  "packages/member/src/running/handshake/": ["packages/sim/src/stories/stories.test.ts"],
  "packages/member/src/running/fencing/": ["packages/sim/src/stories/stories.test.ts"],
  "packages/member/src/running/split-brain/": ["packages/sim/src/stories/stories.test.ts"],
  "packages/member/src/running/identity/": ["packages/sim/src/stories/stories.test.ts"],
  "packages/member/src/data-dir/": [
    "packages/member/src/first-start.test.ts",
    "packages/sim/src/stories/stories.test.ts",
  ],
  "packages/platform/src/cluster-key/": ["packages/cli/src/utl/cluster-key.test.ts"],
};

const isProduction = (file: string): boolean =>
  file.endsWith(".ts") && !/\.(test|gen|d)\.ts$|\/(testing|conformance)\//.test(file);

/** Returns the production files that an entry of `areas` matches, sorted, as paths from `root`. */
export function filesOf(root: string, entry: string): string[] {
  const folder = entry.slice(0, entry.lastIndexOf("/") + 1);
  return readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .map((name) => folder + name.replaceAll("\\", "/"))
    .filter((file) => file.startsWith(entry) && isProduction(file))
    .sort();
}
