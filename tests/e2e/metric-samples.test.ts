/** After the same requests, each metric with a name of etcd has the samples that etcd 3.6 has. */
import { afterEach, expect, test } from "vitest";
import { ctlOk, realBinary, Scope, ServerCluster } from "../support/index.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

/** The samples of one member, by name and labels. */
type Samples = Map<string, number>;

/** Their values depend on the program. They must be positive in both, or in neither. */
const measured = [
  /(?:seconds|milliseconds)_sum|^process_|^os_fd_used|_bytes_total|^etcd_mvcc_db_total_size/,
  /^etcd_disk_(?:backend_commit|wal_fsync|wal_write)_duration_seconds_count/,
  /^etcd_server_proposals_(?:committed|applied)_total|^etcd_server_leader_changes_seen_total/,
  // etcd also counts the reads of its health checks.
  /^etcd_mvcc_range_total|^etcd_server_range_duration_seconds_count/,
];

/** Whether these are counted at all depends on timing. */
const incidental = [
  /_bucket\{|^promhttp_|^etcd_server_health_(?:success|failures)|grpc_method="Status"|op="Cluster/,
  /^etcd_server_(?:slow_|heartbeat_send_failures|read_indexes_failed|proposals_failed)/,
  /^etcd_network_peer_(?:sent_failures|round_trip)|^etcd_network_peer_\w+_bytes_total.*"other follower"/,
  // etcdctl closes this stream and cancels it at once.
  /^grpc_server_handled_total.*"LeaseKeepAlive"/,
];

/** Samples that only one program has. `metrics.test.ts` has the exact names of the missing metrics, and the reasons. */
const ofOneProgram = [
  /^quorate_|^etcd_server_request_duration_seconds/,
  /^go_|^etcd_server_go_version|^etcd_network_disconnected_peers_total/,
  /^etcd_debugging_(?:store_|disk_backend_commit_|snap_save_|mvcc_(?:db|index)_compaction_|mvcc_total_put_size)/,
  // etcd counts the keepalives of its streams for a member that does not exist.
  /From="0"/,
  // etcd keeps one read transaction open for its own use.
  /^etcd_mvcc_db_open_read_transactions/,
];

/** A metric shows each gate, and Quorate has this one on by default. */
const ourDefaultGates = "--feature-gates=LeaseCheckpoint=true";

async function samplesAt(url: string): Promise<Samples> {
  const page = await (await fetch(`${url}/metrics`)).text();
  return new Map([...page.matchAll(/^([a-z].*) (\S+)$/gm)].map(([, name, value]) => [name, Number(value)]));
}

/** Uses keys, leases, a watch and maintenance through one member. The watch stays open. */
async function use(url: string, prefix: string): Promise<void> {
  const run = (...args: string[]) => ctlOk(args, { program: "etcdctl-3.6", endpoints: [url] });
  const args = [`--endpoints=${url}`, "watch", "--prefix", "--rev=1", prefix];
  const watch = scope.spawn({ name: "watch", command: realBinary("etcdctl-3.6"), args });
  const [, lease] = /lease (\w+) granted/.exec(await run("lease", "grant", "600"));
  await run("put", `${prefix}a`, "1", `--lease=${lease}`);
  await watch.waitForOutput(/PUT/);
  await run("put", `${prefix}b`, "2");
  await run("get", "--prefix", prefix);
  await run("lease", "keep-alive", "--once", lease);
  await run("lease", "revoke", lease);
  await watch.waitForOutput(/DELETE/);
  await run("role", "add", prefix);
  await run("endpoint", "hashkv");
  await run("defrag");
  for (const path of ["livez", "readyz"]) await (await fetch(`${url}/${path}`)).text();
}

/** Returns a function that reads the samples of the leader and of one follower, with roles in the place of IDs. */
async function usedCluster(program: string, members: number): Promise<() => Promise<Samples[]>> {
  const flags = ["--election-timeout=3000", ...(program === "quorate" ? [] : [ourDefaultGates])];
  const cluster = await ServerCluster.start(scope, { program, members, flags });
  const { clientUrl: leader } = await cluster.leader();
  const urls = [leader, ...cluster.endpoints.filter((url) => url !== leader)];
  for (const [at, url] of urls.slice(0, 2).entries()) await use(url, `${at}/`);
  await ctlOk(["compaction", "--physical", "3"], { program: "etcdctl-3.6", endpoints: [leader] });
  return async () => {
    const pages = await Promise.all(urls.map(samplesAt));
    const ids = pages.map((page) => /etcd_server_id\{server_id=("\w+")/.exec([...page.keys()].join())[1]);
    const roles = ['"leader"', '"follower"', '"other follower"'];
    const named = (name: string): string => ids.reduce((text, id, at) => text.replaceAll(id, roles[at]), name);
    return pages.slice(0, 2).map((page) => new Map([...page].map(([name, value]) => [named(name), value])));
  };
}

/** A counter at 0 may be left out. */
function differences(real: Samples, ours: Samples): string[] {
  return [...new Set([...real.keys(), ...ours.keys()])].flatMap((name) => {
    const isIn = (patterns: RegExp[]): boolean => patterns.some((pattern) => pattern.test(name));
    if (isIn([...incidental, ...ofOneProgram])) return [];
    const [expected, found] = [real.get(name) ?? 0, ours.get(name) ?? 0];
    const isSame = isIn(measured) ? expected > 0 === found > 0 : expected === found;
    return isSame ? [] : [`${name} is ${found}, but ${expected} in etcd`];
  });
}

test.skipIf(realBinary("etcd-3.6") === undefined).each([1, 3])(
  "the metrics of a cluster with %i members have the samples of etcd 3.6",
  { timeout: 180_000 },
  async (members) => {
    const readers = await Promise.all(["etcd-3.6", "quorate"].map((program) => usedCluster(program, members)));
    const compare = async (): Promise<string[][]> => {
      const [real, ours] = await Promise.all(readers.map((read) => read()));
      expect(real[0].get('etcd_network_known_peers{Local="leader",Remote="leader"}')).toBe(1);
      return real.map((samples, at) => differences(samples, ours[at]));
    };
    await expect.poll(compare, { timeout: 20_000, interval: 500 }).toEqual(members === 1 ? [[]] : [[], []]);
  },
);
