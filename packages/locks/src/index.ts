export * from "./contest.ts";
export { endOf } from "./queue-places.ts";
