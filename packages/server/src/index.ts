export * from "./flags/index.ts";
export type { Joining, JoinParts } from "./joining.ts";
export { runServer } from "./run-server.ts";
export { QuorateServer } from "./server.ts";
