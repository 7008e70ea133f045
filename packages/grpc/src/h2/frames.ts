/**
 * Constants and helpers for HTTP/2 frames (RFC 9113 §4, §6, §7).
 *
 * ```
 *  0               3       4       5                9
 *  +---------------+-------+-------+----------------+-----------
 *  | length (24)   | type  | flags | R | stream id  | payload …
 *  +---------------+-------+-------+----------------+-----------
 * ```
 */

import { expectCounter } from "@quorate/base";

export const frameHeaderBytes = 9;

/** Frame types. */
export const FrameType = {
  data: 0,
  headers: 1,
  priority: 2,
  rstStream: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

/** Frame flags. `ack` and `endStream` are the same bit in different types of frames. */
export const Flag = { ack: 0x1, endStream: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const;

/** Error codes of RST_STREAM and GOAWAY. */
export const ErrorCode = {
  noError: 0,
  protocolError: 1,
  internalError: 2,
  flowControlError: 3,
  settingsTimeout: 4,
  streamClosed: 5,
  frameSizeError: 6,
  refusedStream: 7,
  cancel: 8,
  compressionError: 9,
  connectError: 10,
  enhanceYourCalm: 11,
  inadequateSecurity: 12,
  http11Required: 13,
} as const;

/** Identifiers of SETTINGS parameters. */
export const SettingId = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const;

/** Defaults of RFC 9113, valid until the peer's settings arrive. */
export const defaultWindow = 65_535;
export const defaultFrameBytes = 16_384;
export const defaultTableBytes = 4_096;
/** Maximum size of a flow-control window. */
export const windowMax = 0x7fff_ffff;
export const streamIdMax = 0x7fff_ffff;

/** The first bytes of every client. HTTP/1.1 servers reject them as an unknown method. */
export const clientPreface: Uint8Array = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1");

/** Writes a frame header of nine bytes at `at`. */
export function putFrameHeader(
  target: Uint8Array,
  at: number,
  length: number,
  type: number,
  flags: number,
  streamId: number,
): void {
  target[at] = length >>> 16;
  target[at + 1] = length >>> 8;
  target[at + 2] = length;
  target[at + 3] = type;
  target[at + 4] = flags;
  putUint32(target, at + 5, streamId);
}

/** Writes `value` as four bytes, big-endian. */
export function putUint32(target: Uint8Array, at: number, value: number): void {
  expectCounter(value);
  target[at] = value >>> 24;
  target[at + 1] = value >>> 16;
  target[at + 2] = value >>> 8;
  target[at + 3] = value;
}

/** Reads an unsigned 32-bit integer, big-endian. */
export function uint32At(bytes: Uint8Array, at: number): number {
  return (
    (((bytes[at] as number) << 24) |
      ((bytes[at + 1] as number) << 16) |
      ((bytes[at + 2] as number) << 8) |
      (bytes[at + 3] as number)) >>>
    0
  );
}

/**
 * The peer broke the protocol, and the connection must close. `code` is sent in GOAWAY. Errors of single streams are
 * not thrown: they reset the stream.
 */
export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}
