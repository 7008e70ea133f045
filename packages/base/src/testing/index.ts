export * from "./largest-map.ts";
export * from "../memory-disk.ts";
export * from "../memory-file.ts";
export * from "./turn-counter.ts";
export * from "./virtual-clock.ts";
export * from "./visited-entries.ts";
