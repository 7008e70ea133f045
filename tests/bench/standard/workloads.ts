/** The default workloads of `npm run bench`. They run in this order on one cluster. */
import { probeKey } from "../load.ts";

export interface StandardWorkload {
  readonly name: string;
  /** The arguments of etcd's `benchmark`, separated by spaces. */
  readonly args: string;
  readonly requests: number;
  /** By default, as many as are measured. */
  readonly warmUpRequests?: number;
  /** Each watcher must receive an event for each request. */
  readonly watchers?: { readonly count: number; readonly connections: number };
}

const put = "put --val-size=1024 --key-space-size=5000";

/** Writes the keys that the lists and counts read. */
export const preload: StandardWorkload = {
  name: "preload",
  args: `--conns=20 --clients=200 ${put} --sequential-keys`,
  requests: 5000,
};

export const standardWorkloads: readonly StandardWorkload[] = [
  { name: "put-many", args: `--conns=20 --clients=200 ${put}`, requests: 30_000 },
  { name: "put-single", args: put, requests: 2500 },
  { name: "put-paced", args: `--conns=4 --clients=4 ${put} --rate=100`, requests: 1000, warmUpRequests: 200 },
  { name: "get", args: `--conns=16 --clients=16 range ${probeKey}`, requests: 20_000 },
  { name: "list", args: "--conns=8 --clients=8 range ! ÿ --limit=100", requests: 3000 },
  { name: "count", args: "--conns=8 --clients=8 range ! ÿ --count-only", requests: 5000 },
  { name: "txn", args: "--conns=16 --clients=16 txn-put --txn-ops=16 --key-space-size=5000", requests: 3000 },
  { name: "stm", args: "--conns=16 --clients=16 stm --keys=1000 --keys-per-txn=2 --isolation=s", requests: 4000 },
  { name: "lock", args: "--conns=8 --clients=8 stm --stm-locker=lock-client", requests: 600 },
  { name: "renewal", args: "--conns=16 --clients=64 lease-keepalive", requests: 10_000 },
  { name: "put-large", args: "--conns=8 --clients=8 put --val-size=65536 --key-space-size=100", requests: 1500 },
  {
    name: "watchers",
    args: "--conns=10 --clients=50 put --val-size=256 --key-space-size=5000",
    requests: 2000,
    watchers: { count: 500, connections: 100 },
  },
];
