export { generateX25519Identity, identityToRecipient } from "age-encryption";
export { Retention } from "../agent/retention.ts";
export { StoreError } from "../errors.ts";
export { keyBucket, liveKeys, withDatabase } from "../format/database.ts";
export { encodeChanges } from "../format/events.ts";
export { timelineName, noMark, pathOf } from "../format/names.ts";
export { namesIn } from "../stores/store.ts";
