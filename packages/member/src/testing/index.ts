/** Helpers and inner parts, for tests of other packages. */
export { decideOnSeedPeer } from "../controllers/seed-peers/decision.ts";
export { MemoryCluster, Node } from "./cluster.ts";
export { changedDatabase, databaseOf } from "./databases.ts";
export {
  aheadHandshake,
  bareBranch,
  membersOf,
  oldHandshake,
  recoveredHandshake,
  reportOf,
  restoredHandshake,
} from "./handshakes.ts";
export { startBeforeLag, valueAt } from "./lagging.ts";
