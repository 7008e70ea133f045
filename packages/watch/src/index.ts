export type { EventBatch } from "./watch-event.ts";
export type { WatchChannel, WatchRefusal, WatchSink } from "./watch-channel.ts";
export type { WatchEvent } from "./watch-event.ts";
export { WatchHub } from "./watch-hub.ts";
export type { Watcher, WatchSpec } from "./watcher.ts";
export { bytesPerDelivery } from "./watch-group.ts";
