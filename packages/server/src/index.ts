export * from "./flags/index.ts";
export type { StartHooks, JoinParts } from "./boot/start-hooks.ts";
export { ownMetrics } from "./metrics/own-metrics.ts";
export { runServer, type UsageOutput } from "./process/run-server.ts";
export { QuorateServer } from "./server.ts";
export { runJob } from "./auth/bcrypt.ts";
export { servePasswords, startPasswordThread } from "./auth/passwords.ts";
export { readCommand } from "./flags/read-command.ts";
export type { ServerOverrides } from "./boot/overrides.ts";
