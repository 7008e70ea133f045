export * from "./lock-queue.ts";
export { queueRangeEnd } from "./queue-positions.ts";
