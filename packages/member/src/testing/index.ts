/** Members in memory, for tests of other packages. */
export { MemoryCluster } from "./cluster.ts";
export { changedDatabase, databaseOf } from "./databases.ts";
