export * from "./largest-map.ts";
export * from "../memory-disk.ts";
export * from "../memory-file.ts";
export * from "./process-clock.ts";
export * from "./turn-counter.ts";
export * from "./virtual-clock.ts";
export * from "./visited-entries.ts";
export * from "./watched-disk.ts";
