export * from "./failures.ts";
export * from "./methods.ts";
export * from "./routes.ts";
