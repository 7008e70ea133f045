/** Assigns each test file to a tier. `npm test` runs `fast`, the gate adds `gate`, and `npm run test:long` runs `gate` and `long`. */
import { readdirSync } from "node:fs";
import { join } from "node:path";

export type Tier = "fast" | "gate" | "long";

/** Files and folders. The longest path that matches a file decides its tier. */
export const tiers: Readonly<Record<Tier, readonly string[]>> = {
  fast: [
    "packages/",
    "tests/bench/faults/",
    "tests/console/server.test.ts",
    "tests/e2e/node-defaults.test.ts",
    "tests/e2e/other-cluster.test.ts",
    "tests/e2e/started-file.test.ts",
    "tests/e2e/unused-flags.test.ts",
    "tests/endurance/judges.test.ts",
    "tests/gate/",
    "tests/interop/clients/server-name.test.ts",
    "tests/library/etcd3.test.ts",
    "tests/mutants/",
    "tests/releases/exports.test.ts",
    "tests/documents/",
    "tests/support/node-warnings.test.ts",
  ],
  gate: [
    "packages/backend/src/copy.test.ts",
    "packages/backend/src/golden.test.ts",
    "packages/backend/src/model.test.ts",
    "packages/backend/src/page-checksum.test.ts",
    "packages/backend/src/space.test.ts",
    "packages/backup/src/restore/rebuild.test.ts",
    "packages/cli/src/ctl/etcdctl.test.ts",
    "packages/cli/src/ctl/key-pair.test.ts",
    "packages/cli/src/doctor.test.ts",
    "packages/cli/src/utl/offline.test.ts",
    "packages/cli/src/utl/restore.test.ts",
    "packages/client/src/membership/membership.test.ts",
    "packages/machine/src/first-start.test.ts",
    "packages/member/src/golden-damage.test.ts",
    "packages/member/src/identity/identity.test.ts",
    "packages/member/src/identity/odd-handshakes.test.ts",
    "packages/member/src/leases/lessor.test.ts",
    "packages/member/src/loop/rounds.test.ts",
    "packages/member/src/loop/slow-database.test.ts",
    "packages/member/src/member.test.ts",
    "packages/member/src/membership/1-request/changes.test.ts",
    "packages/member/src/membership/faults.test.ts",
    "packages/member/src/membership/pending-voters.test.ts",
    "packages/member/src/membership/2-decision/updates.test.ts",
    "packages/member/src/controllers/operations/operations.test.ts",
    "packages/member/src/controllers/policy/policy.test.ts",
    "packages/member/src/controllers/policy/vote-transfer.test.ts",
    "packages/member/src/snapshots/snapshot-install.test.ts",
    "packages/mvcc/src/key-tree.test.ts",
    "packages/peer/src/interop.test.ts",
    "packages/platform/src/tls/tls.test.ts",
    "packages/raft/src/codec/codec.test.ts",
    "packages/raft/src/simulation.test.ts",
    "packages/config/src/typed-value.test.ts",
    "packages/sim/src/scenarios/scenarios.test.ts",
    "packages/sim/src/transcripts/transcripts.test.ts",
    "packages/state/src/large-txn.test.ts",
    "packages/state/src/leases.test.ts",
    "packages/wal/src/crash.test.ts",
    "packages/wal/src/damage.test.ts",
    "packages/watch/src/random-watches.test.ts",
    "packages/watch/src/watch-limits.test.ts",
    "tests/backup/commands.test.ts",
    "tests/bench/bench.test.ts",
    "tests/bench/calls/methods.test.ts",
    "tests/bench/failed-calls.test.ts",
    "tests/e2e/absent-member.test.ts",
    "tests/e2e/clone.test.ts",
    "tests/e2e/database-file.test.ts",
    "tests/e2e/failover.test.ts",
    "tests/e2e/first-contact.test.ts",
    "tests/e2e/first-process.test.ts",
    "tests/e2e/first-start.test.ts",
    "tests/e2e/hash.test.ts",
    "tests/e2e/hostile-peer.test.ts",
    "tests/e2e/leader-changes.test.ts",
    "tests/e2e/membership.test.ts",
    "tests/e2e/metric-values.test.ts",
    "tests/e2e/revoked-connections.test.ts",
    "tests/e2e/start-init-recover.test.ts",
    "tests/e2e/service-manager.test.ts",
    "tests/e2e/stopping.test.ts",
    "tests/e2e/tls.test.ts",
    "tests/e2e/wildcard-address.test.ts",
    "tests/interop/clients/progress.test.ts",
    "tests/interop/clients/revoked-watches.test.ts",
    "tests/interop/diff/auth-matrix.test.ts",
    "tests/interop/diff/calls.test.ts",
    "tests/interop/diff/compaction-hash.test.ts",
    "tests/interop/diff/election.test.ts",
    "tests/interop/diff/intended-differences.test.ts",
    "tests/interop/diff/json-gateway.test.ts",
    "tests/interop/diff/lease.test.ts",
    "tests/interop/diff/observe.test.ts",
    "tests/interop/diff/peer-leases.test.ts",
    "tests/interop/diff/streams.test.ts",
    "tests/interop/diff/through-proxy.test.ts",
    "tests/interop/diff/watch-events.test.ts",
    "tests/interop/diff/watch.test.ts",
    "tests/interop/etcd/directories.test.ts",
    "tests/interop/etcd/features.test.ts",
    "tests/interop/etcd/mixed.test.ts",
    "tests/packages/archive.test.ts",
    "tests/packages/first-put.test.ts",
    "tests/releases/data.test.ts",
    "tests/releases/secured-upgrade.test.ts",
    "tests/releases/stored-files.test.ts",
    "tests/seeds/seeds.test.ts",
    "tests/seeds/stories.test.ts",
  ],
  long: [
    "packages/api/src/planning/brute-force.test.ts",
    "packages/crash/src/crash.test.ts",
    "packages/crash/src/damage.test.ts",
    "packages/member/src/golden.test.ts",
    "packages/sim/src/faults/fault-kinds.test.ts",
    "packages/sim/src/seed-run.test.ts",
    "packages/sim/src/stories/judge.test.ts",
    "packages/sim/src/stories/stories.test.ts",
    "packages/wal/src/golden.test.ts",
    "tests/",
  ],
};

export const enduranceFile = "tests/endurance/endurance.test.ts";

/** Files and folders next to which no other file may run. */
const runAlone = [
  // They start Kubernetes or systemd, or allow no call to time out.
  "tests/containers/",
  "tests/e2e/namespace-in-etcd.test.ts",
  "tests/e2e/undo-incidents.test.ts",
  "tests/e2e/runbook-kubeadm.test.ts",
  enduranceFile,
  // They expect no finding of doctor. Next to another file, it would rightly report that the members lack CPU.
  "tests/doctor/",
  "tests/e2e/cut-links.test.ts",
  "tests/e2e/key-access.test.ts",
  "tests/e2e/whole-life.test.ts",
];

export const needsWholeMachine = (file: string): boolean => runAlone.some((path) => file.startsWith(path));

function tierOf(file: string): string | undefined {
  const rows = Object.entries(tiers).flatMap(([tier, paths]) => paths.map((path) => ({ tier, path })));
  return rows.filter(({ path }) => file.startsWith(path)).sort((a, b) => b.path.length - a.path.length)[0]?.tier;
}

function testFilesIn(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (!entry.isDirectory()) return path.endsWith(".test.ts") ? [path] : [];
    return entry.name === "node_modules" || entry.name === "dist" ? [] : testFilesIn(root, path);
  });
}

/** Returns the sorted test files of these tiers, as paths from the root of the repository. */
export function testFiles(root: string, ...wanted: readonly Tier[]): string[] {
  const files = ["packages", "tests"].flatMap((folder) => testFilesIn(root, folder));
  return files.filter((file) => wanted.some((tier) => tier === tierOf(file))).sort();
}

/** Returns the files whose path contains one of `filters`, or all if there is none. @throws RangeError for a typo. */
export function matching(files: readonly string[], filters: readonly string[]): string[] {
  const parts = filters.map((filter) => filter.replaceAll("\\", "/").replace(/^\.\//, ""));
  const unused = parts.find((part) => !files.some((path) => path.includes(part)));
  if (unused !== undefined) throw new RangeError(`no test file of this command has "${unused}" in its path`);
  return files.filter((path) => parts.length === 0 || parts.some((part) => path.includes(part)));
}
