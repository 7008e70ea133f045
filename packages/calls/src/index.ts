export * from "./client-names.ts";
export * from "./failures.ts";
export * from "./methods.ts";
export * from "./routes.ts";
