export type { EventBatch } from "./watch-event.ts";
export type { WatchChannel, WatchRefusal, WatchSink } from "./watch-channel.ts";
export type { EncodedEvent } from "./watch-event.ts";
export { WatchHub } from "./watch-hub.ts";
export type { HubWatcher, WatchSpec } from "./watcher.ts";
export { bytesPerDelivery } from "./watch-group.ts";
