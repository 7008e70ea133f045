// Members in the thread of the caller. The entries `./test-cluster` and `./embed`, which users import as `quorate/testing`
// and `quorate/embed`, run them in a thread of their own.
export { ClusterHost, type StartedCluster } from "./test-cluster/cluster-host.ts";
export type { ClusterPlan } from "./test-cluster/cluster-plan.ts";
