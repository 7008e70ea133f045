export type { TestClusterOptions } from "./options.ts";
export { type Side, type TestCluster, testCluster, type TestMember } from "./test-cluster.ts";
