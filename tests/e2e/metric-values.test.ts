import { afterAll, expect, test } from "vitest";
import { ctl, pause, realBinary, Scope, ServerCluster, waitFor } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

/**
 * Calls of etcdctl. A transaction has three arguments: comparisons, operations for success, and operations for failure.
 */
const steps: readonly (readonly string[])[] = [
  ["put", "a", "1"],
  ["put", "a", "1", "--prev-kv"],
  ["put", "a", "--ignore-value"],
  ["put", "absent", "--ignore-value"],
  ["get", "a"],
  ["get", "a", "--consistency=s"],
  ["get", "absent"],
  ["get", "a", "--rev=99999"],
  ["txn", "", "put b 1", ""],
  ["txn", "", "put b 1\nput c 1", ""],
  ["txn", "", "put b 2 --prev-kv", ""],
  ["txn", "", "put b --ignore-value --prev-kv", ""],
  ["txn", "", "put absent --ignore-value", ""],
  ["txn", 'value("a") = "1"\nversion("a") > "0"', "put b 1", ""],
  ["txn", 'value("a") = "2"\nversion("a") > "0"', "put b 1", "get a"],
  ["txn", 'value("a") = "1"', "get b\nget c", ""],
  ["txn", 'value("a") = "1"', "", ""],
  ["txn", "", "put x 1\ndel b --prev-kv\nget a", ""],
  ["get", "", "--prefix"],
  ["get", "", "--prefix", "--count-only"],
  ["get", "", "--prefix", "--sort-by=MODIFY", "--limit=2"],
  ["del", "c", "--prev-kv"],
  ["del", "a"],
  ["del", "absent"],
];

/** Streams, and the requests that have other names in the metrics. */
const moreSteps: readonly (readonly string[])[] = [
  ["compaction", "3"],
  ["watch", "a", "--rev=1"],
  ["role", "add", "r"],
  ["role", "grant-permission", "r", "read", "a"],
  ["user", "add", "root:p"],
  ["user", "grant-role", "root", "r"],
  ["user", "revoke-role", "root", "r"],
  ["role", "revoke-permission", "r", "a"],
  ["role", "delete", "r"],
  ["user", "delete", "root"],
];

/** Returns the metrics that count calls and operations. Times and the bytes of responses differ between runs. */
async function countsAt(url: string): Promise<ReadonlyMap<string, number>> {
  const page = await (await fetch(`${url}/metrics`)).text();
  // Above 4 MiB of metrics a second, a member repeats its last page.
  await pause(page.length / 2000);
  const counts = new Map<string, number>();
  for (const [, name = "", value] of page.matchAll(
    /^((?:grpc_server_|etcd_network_client_grpc_received|etcd_server_apply_duration_seconds_count.op="Auth|etcd_mvcc_(?:range|put|delete|txn)_total|etcd_debugging_mvcc_(?:keys_total|compact_revision)|etcd_server_proposals_(?:committed|applied)_total).*) (\S+)$/gm,
  )) {
    counts.set(name, Number(value));
  }
  return counts;
}

/** etcd counts a commit after an fsync that may end later than the response. */
const settledCountsAt = (url: string): Promise<ReadonlyMap<string, number>> =>
  waitFor("equal counts of committed and applied proposals", async () => {
    const counts = await countsAt(url);
    const countOf = (what: string): number | undefined => counts.get(`etcd_server_proposals_${what}_total`);
    return countOf("committed") === countOf("applied") && counts;
  });

async function run([command = "", ...args]: readonly string[], endpoints: string[]): Promise<void> {
  const isTxn = command === "txn";
  const input = isTxn ? `${args.map((part) => (part === "" ? "" : `${part}\n`)).join("\n")}\n` : "";
  await ctl(isTxn ? [command] : [command, ...args], { program: "etcdctl-3.6", endpoints, input });
}

/** Runs all steps. Returns which metrics each step changed, and by how much. */
async function changesOf(program: string): Promise<readonly string[]> {
  const cluster = await ServerCluster.start(scope, { program, members: 1 });
  const { endpoints } = cluster;
  const url = endpoints[0] ?? "";
  const changes: string[] = [];
  let before = await settledCountsAt(url);
  for (const [command = "", ...args] of [...steps, ...moreSteps]) {
    await run([command, ...args], endpoints);
    const after = await settledCountsAt(url);
    for (const name of [...after.keys()].sort()) {
      const change = (after.get(name) ?? 0) - (before.get(name) ?? 0);
      // A compaction of etcd also reads a key.
      if (change !== 0 && !(command === "compaction" && name === "etcd_mvcc_range_total"))
        changes.push(`${command} ${args.join(" / ")}: ${name} ${change}`);
    }
    before = after;
  }
  await cluster.stop();
  return changes;
}

test.skipIf(realBinary("etcd-3.6") === undefined)(
  "each request changes the metrics of calls and operations by the same amount as in etcd 3.6",
  async () => {
    const [real, ours] = await Promise.all([changesOf("etcd-3.6"), changesOf("quorate")]);
    expect(real.length).toBeGreaterThan(4 * steps.length);
    expect(ours).toEqual(real);
  },
);

/** Returns the lines of the histogram of requests after all steps, with values only for the counts. */
async function requestDurationsOf(program: string): Promise<readonly string[]> {
  const { endpoints } = await ServerCluster.start(scope, { program, members: 1 });
  for (const step of [...steps, ["lease", "grant", "600"], ["compaction", "3"], ["role", "add", "r"]])
    await run(step, endpoints);
  const lines = (await (await fetch(`${endpoints[0]}/metrics`)).text()).split("\n");
  // The start and the health checks make requests of their own.
  return lines
    .filter((line) => line.includes("etcd_server_request_duration_seconds") && !line.includes('type="Cluster'))
    .map((line) => line.replace(/^(# HELP \w+) .+/, "$1"))
    .map((line) => (/_bucket|_sum|"true",type="Range"/.test(line) ? line.replace(/ \S+$/, "") : line))
    .sort();
}

test.skipIf(realBinary("etcd-3.7") === undefined)(
  "the histogram of requests has the labels, buckets and counts of etcd 3.7",
  async () => {
    const [real, ours] = await Promise.all(["etcd-3.7", "quorate"].map(requestDurationsOf));
    expect(real).toContain('etcd_server_request_duration_seconds_count{success="false",type="Range"} 1');
    expect(ours).toEqual(real);
  },
);
