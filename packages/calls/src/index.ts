export * from "./client-names.ts";
export * from "./go-client.ts";
export * from "./guard-log.ts";
export * from "./failures.ts";
export * from "./methods.ts";
export * from "./routes.ts";
export * from "./fair-write-queue.ts";
