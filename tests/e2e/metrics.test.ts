import { decodeHashResponse, MaintenanceMethods } from "@quorate/api";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ctl, ctlOk, pause, realBinary, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { KvClient } from "./support/kv-client.ts";

const scope = new Scope();
afterAll(() => scope.close());

/** One metric on a metrics page. */
interface Family {
  readonly type: string;
  readonly help: string;
  /** All sets of label names of its samples. */
  readonly labels: ReadonlySet<string>;
  /** Upper bounds of a histogram's buckets. */
  readonly bounds: ReadonlySet<string>;
}

type Page = Map<string, { type: string; help: string; labels: Set<string>; bounds: Set<string> }>;

/** Adds the metrics of a page in Prometheus' text format. */
function addPage(page: Page, text: string): void {
  let family: { type: string; help: string; labels: Set<string>; bounds: Set<string> } | undefined;
  for (const line of text.trimEnd().split("\n")) {
    const [, word, name = "", rest = ""] = /^# (HELP|TYPE) (\S+) (.*)$/.exec(line) ?? [];
    if (word === "HELP") {
      family = page.get(name) ?? { type: "", help: rest, labels: new Set(), bounds: new Set() };
      page.set(name, family);
    } else if (word === "TYPE" && family !== undefined) family.type = rest;
    else {
      const labels = [...line.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)];
      const bound = labels.find(([, label]) => label === "le");
      if (bound?.[2] !== undefined) family?.bounds.add(bound[2]);
      const names = labels.map(([, label]) => label).filter((label) => label !== "le");
      family?.labels.add(names.join(","));
    }
  }
}

/** Uses all features that both programs have, and returns the metrics of all members. */
async function pageOf(program: string): Promise<ReadonlyMap<string, Family>> {
  const cluster = await ServerCluster.start(scope, {
    program,
    flags: ["--snapshot-count=10", "--snapshot-catchup-entries=5"],
  });
  const { endpoints } = cluster;
  const leader = await cluster.leader();
  const options = { endpoints: [leader.clientUrl] };
  const client = new KvClient(leader.clientUrl);
  for (let i = 0; i < 60; i++) await client.put(`k${i % 20}`, `${i}`);
  client.close();
  await ctlOk(["get", "k", "--prefix"], options);
  await ctlOk(["get", "k1", "--consistency=s"], options);
  await ctlOk(["del", "k2"], options);
  await ctlOk(["compaction", "30"], options);
  await ctl(["get", "k1", "--rev=3"], options);
  await ctlOk(["endpoint", "hashkv"], options);
  for (const endpoint of endpoints) {
    for (const path of ["health", "livez", "readyz"]) await fetch(`${endpoint}/${path}`);
  }
  const joining = await cluster.join("m4");
  const learner = await waitFor("the cluster to take a learner", async () => {
    const { stdout } = await ctl(["member", "add", "m4", "--learner", `--peer-urls=${joining.peerUrl}`], options);
    return /Member +([0-9a-f]+) added/.exec(stdout)?.[1];
  });
  expect((await ctl(["member", "promote", learner], options)).stderr).toContain("in sync with leader");
  // A new etcd ends if the member that it asks has not applied the addition yet.
  await Promise.all(cluster.running().map((member) => member.ready()));
  joining.start();
  await waitFor(
    "the learner to be promoted",
    async () => (await ctl(["member", "promote", learner], options)).code === 0,
  );
  await joining.ready();
  const gone = cluster.members.find((member) => member !== leader && member !== joining);
  await gone?.kill();
  await ctlOk(["move-leader", learner], options);
  await pause(1_500);
  const page: Page = new Map();
  for (const { clientUrl } of cluster.running()) addPage(page, await (await fetch(`${clientUrl}/metrics`)).text());
  await cluster.stop();
  return page;
}

/** Metrics of etcd that Quorate does not have, with the reasons. */
const missingMetrics: readonly (readonly [reason: string, names: readonly string[]])[] = [
  ["about Go", ["etcd_server_go_version"]],
  [
    "phases of bbolt that Quorate's database does not have",
    ["rebalance", "spill", "write"].map((phase) => `etcd_debugging_disk_backend_commit_${phase}_duration_seconds`),
  ],
  [
    "the v2 store, which does not exist",
    ["expires_total", "reads_total", "watch_requests_total", "watchers", "writes_total"].map(
      (name) => `etcd_debugging_store_${name}`,
    ),
  ],
  [
    "for the gRPC proxy, always 0 in a server",
    ["cache_hits", "cache_keys", "cache_misses", "events_coalescing", "watchers_coalescing"].map(
      (name) => `etcd_grpc_proxy_${name}_total`,
    ),
  ],
  [
    "not measured yet: compactions and sizes of puts",
    [
      "etcd_debugging_mvcc_db_compaction_keys_total",
      "etcd_debugging_mvcc_db_compaction_last",
      "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
      "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
      "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
      "etcd_debugging_mvcc_total_put_size_in_bytes",
    ],
  ],
  [
    "not measured yet: writing of snapshot files",
    ["etcd_debugging_snap_save_marshalling_duration_seconds", "etcd_debugging_snap_save_total_duration_seconds"],
  ],
  ["not measured yet: disconnected peers", ["etcd_network_disconnected_peers_total"]],
];

describe.skipIf(realBinary("etcd-3.6") === undefined || realBinary("etcdctl-3.4") === undefined)("metrics", () => {
  let real: ReadonlyMap<string, Family>;
  let ours: ReadonlyMap<string, Family>;
  beforeAll(async () => {
    [real, ours] = await Promise.all([pageOf("etcd-3.6"), pageOf("quorate")]);
  });

  test("Quorate has all metrics of etcd 3.6 except the listed ones", () => {
    const missing = [...real.keys()].filter((name) => !name.startsWith("go_") && !ours.has(name));
    expect(missing.sort()).toEqual(missingMetrics.flatMap(([, names]) => names).sort());
  });

  test("metrics that etcd 3.6 does not have begin with quorate_, except one of etcd 3.7", () => {
    expect([...ours.keys()].filter((name) => !real.has(name) && !name.startsWith("quorate_"))).toEqual([
      "etcd_server_request_duration_seconds",
    ]);
  });

  test("metrics have the same types, labels and buckets as in etcd 3.6, and help texts of their own", () => {
    const shared = [...ours.keys()].filter((name) => real.has(name));
    expect(shared.length).toBeGreaterThan(60);
    const families = (page: ReadonlyMap<string, Family>): unknown =>
      Object.fromEntries(shared.map((name) => [name, { ...page.get(name), help: undefined }]));
    expect(families(ours)).toEqual(families(real));
    for (const name of shared) {
      expect(ours.get(name)?.help, name).toMatch(/^\w.+\.$/);
      expect(ours.get(name)?.help, name).not.toBe(real.get(name)?.help);
    }
  });
});

const puts = 1_000;

/** Returns the samples whose names begin with `etcd_`, by name and labels. */
function samplesOf(text: string): ReadonlyMap<string, number> {
  const samples = new Map<string, number>();
  for (const [, name = "", value] of text.matchAll(/^(etcd_\S+) (\S+)$/gm)) samples.set(name, Number(value));
  return samples;
}

/**
 * Returns the metrics of a member after a thousand puts, snapshots, a defragmentation and a hash, and the duration of
 * all.
 */
async function storageMetricsOf(program: string): Promise<{ shown: ReadonlyMap<string, number>; seconds: number }> {
  const startedMs = performance.now();
  const cluster = await ServerCluster.start(scope, { program, members: 1, flags: ["--snapshot-count=200"] });
  const [endpoint = ""] = cluster.endpoints;
  const client = new KvClient(endpoint);
  for (let i = 0; i < puts; i++) await client.put(`k${i}`, "x".repeat(200));
  await client.call(MaintenanceMethods.hash, new Uint8Array(0), decodeHashResponse);
  await client.call(MaintenanceMethods.defragment, new Uint8Array(0), () => undefined);
  await ctlOk(["snapshot", "save", `${scope.dir()}/saved.db`], { endpoints: [endpoint] });
  client.close();
  const shown = samplesOf(await (await fetch(`${endpoint}/metrics`)).text());
  await cluster.stop();
  return { shown, seconds: (performance.now() - startedMs) / 1000 };
}

describe.skipIf(realBinary("etcd-3.6") === undefined)("metrics of storage", () => {
  test("metrics of storage count the same operations as etcd 3.6, in seconds and bytes", async () => {
    const [real, ours] = await Promise.all([storageMetricsOf("etcd-3.6"), storageMetricsOf("quorate")]);
    const put = '{op="Put",success="true",version="v3"}';
    expect(real.shown.get(`etcd_server_apply_duration_seconds_count${put}`)).toBe(puts);
    expect(ours.shown.get(`etcd_server_apply_duration_seconds_count${put}`)).toBe(puts);
    const written = "etcd_disk_wal_write_bytes_total";
    expect((ours.shown.get(written) ?? 0) / (real.shown.get(written) ?? 0)).toBeCloseTo(1, 1);
    const timed = [
      ["etcd_disk_wal_write_duration_seconds", ""],
      ["etcd_server_apply_duration_seconds", put],
      ["etcd_snap_fsync_duration_seconds", ""],
      ["etcd_disk_backend_defrag_duration_seconds", ""],
      ["etcd_disk_backend_snapshot_duration_seconds", ""],
      ["etcd_mvcc_hash_duration_seconds", ""],
    ] as const;
    for (const [name, labels] of timed) {
      for (const { shown, seconds } of [real, ours]) {
        expect(shown.get(`${name}_count${labels}`), name).toBeGreaterThan(0);
        expect(shown.get(`${name}_sum${labels}`), name).toBeGreaterThan(0);
        // If the unit were milliseconds, the sum would be larger than the duration of the test.
        expect(shown.get(`${name}_sum${labels}`), name).toBeLessThan(seconds);
      }
    }
  });
});
