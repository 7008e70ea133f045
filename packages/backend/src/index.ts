export { Backend } from "./backend.ts";
export { Bucket } from "./bucket.ts";
export { checkDatabase, type DatabaseProblem } from "./check.ts";
export { FileReplacedError, NoSpaceError } from "./defragment.ts";
export { BackendLockedError } from "./lock.ts";
export * from "./types.ts";
export { type BackendSnapshot, SnapshotAbortedError } from "./snapshot.ts";
