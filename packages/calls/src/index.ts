export * from "./client-names.ts";
export * from "./full-accounts.ts";
export * from "./failures.ts";
export * from "./methods.ts";
export * from "./routes.ts";
export * from "./write-turns.ts";
