export {
  confStateSize,
  decodeConfChange,
  decodeConfChangeV2,
  decodeConfState,
  emptyConfState,
  encodeConfChange,
  encodeConfChangeV2,
  encodeConfState,
  readConfState,
  writeConfState,
} from "./conf.ts";
export { decodeEntry, encodeEntry, entryData, entrySize, writeEntry } from "./entry.ts";
export {
  decodeInParts,
  decodeMessage,
  encodeMessage,
  bytesPerPart,
  entriesPerPart,
  messageEntriesMax,
  messageSize,
  writeMessage,
} from "./message.ts";
export {
  decodeHardState,
  decodeSnapshot,
  decodeSnapshotMetadata,
  encodeHardState,
  encodeSnapshot,
  encodeSnapshotMetadata,
  hardStateSize,
  writeHardState,
} from "./snapshot.ts";
export { bytesSize, WireCursor, idSize, putBytes, putId, putUvarint, uvarintSize } from "./wire.ts";
