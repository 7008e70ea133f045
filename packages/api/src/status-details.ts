/**
 * The `google.rpc.Status` that explains a refusal. Clients that compare texts see only etcd's message.
 *
 * ```
 * Status           1 code       2 message   3 details (Any)
 * Any              1 type_url   2 value
 * LocalizedMessage 1 locale     2 message
 * ErrorInfo        1 reason     2 domain    3 metadata (1 key, 2 value)
 * ```
 */
import { utf8Decode, utf8Encode } from "@quorate/base";
import type { Explained, RefusalDetails, RefusalReason } from "./errors.ts";
import { ProtoError, startReader, startWriter, type Writer } from "./wire.ts";

const typePrefix = "type.googleapis.com";
const localizedMessage = "/google.rpc.LocalizedMessage";
const errorInfo = "/google.rpc.ErrorInfo";
/** The `domain` of `ErrorInfo`: who has defined the reason. */
const domain = "quorate";

/**
 * gRPC for Java and C replaces a status whose trailers exceed 8 KiB by an error of its own. Base64 adds a third to these
 * limits.
 */
const explanationBytesMax = 3000;
const detailBytesMax = 1500;

const tagOf = (field: number): number => (field << 3) | 2;

/** Encodes the explanation as `LocalizedMessage`, and reason and details as `ErrorInfo`. */
export function encodeStatusDetails(code: number, message: string, explained: Explained): Uint8Array {
  const { explanation, reason, details = {} } = explained;
  // The writer goes from the last field to the first.
  const w = startWriter();
  if (reason !== undefined) {
    writeDetail(w, errorInfo, () => {
      for (const [key, value] of fitting(details).reverse()) {
        writeMessage(w, 3, () => {
          writeText(w, 2, value);
          writeText(w, 1, key);
        });
      }
      writeText(w, 2, domain);
      writeText(w, 1, reason);
    });
  }
  if (explanation !== undefined) {
    writeDetail(w, localizedMessage, () => {
      writeText(w, 2, clipped(explanation));
      writeText(w, 1, "en");
    });
  }
  writeText(w, 2, message);
  w.varint(code);
  w.uvarint(1 << 3);
  return w.finish();
}

function clipped(explanation: string): string {
  // A unit of UTF-16 has at most three bytes in UTF-8.
  if (explanation.length * 3 <= explanationBytesMax) return explanation;
  const bytes = utf8Encode(explanation);
  if (bytes.length <= explanationBytesMax) return explanation;
  // The end has the next step.
  const half = explanationBytesMax / 2 - 10;
  return `${utf8Decode(bytes.subarray(0, half))} ... ${utf8Decode(bytes.subarray(-half))}`;
}

/** Leaves out details that are too long, because a part of a list would mislead a script. */
function fitting(details: RefusalDetails): [key: string, value: string][] {
  let room = detailBytesMax;
  return Object.entries(details).filter(([key, value]) => {
    const bytes = key.length + utf8Encode(value).length + 9;
    if (bytes > room) return false;
    room -= bytes;
    return true;
  });
}

function writeText(w: Writer, field: number, text: string): void {
  w.bytes(utf8Encode(text));
  w.uvarint(tagOf(field));
}

function writeMessage(w: Writer, field: number, writeFields: () => void): void {
  const end = w.mark();
  writeFields();
  w.uvarint(end - w.mark());
  w.uvarint(tagOf(field));
}

function writeDetail(w: Writer, type: string, writeFields: () => void): void {
  writeMessage(w, 3, () => {
    writeMessage(w, 2, writeFields);
    writeText(w, 1, typePrefix + type);
  });
}

/** Decodes the first `LocalizedMessage` and Quorate's `ErrorInfo`. Both are optional, so malformed bytes are ignored. */
export function decodeStatusDetails(status: Uint8Array): Explained {
  let explained: Explained = {};
  try {
    for (const detail of fieldsOf(status, 3)) {
      const type = textOf(detail, 1) ?? "";
      const [value] = fieldsOf(detail, 2);
      if (value === undefined) continue;
      if (type.endsWith(localizedMessage)) {
        explained = { ...explained, explanation: explained.explanation ?? textOf(value, 2) };
      } else if (type.endsWith(errorInfo) && textOf(value, 2) === domain) {
        const pairs = fieldsOf(value, 3).map((pair) => [textOf(pair, 1) ?? "", textOf(pair, 2) ?? ""] as const);
        const reason = textOf(value, 1) as RefusalReason | undefined;
        explained = { ...explained, reason, details: Object.fromEntries(pairs) };
      }
    }
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
  }
  return explained;
}

function textOf(message: Uint8Array, field: number): string | undefined {
  const [bytes] = fieldsOf(message, field);
  return bytes === undefined ? undefined : utf8Decode(bytes);
}

function fieldsOf(message: Uint8Array, field: number): Uint8Array[] {
  const found: Uint8Array[] = [];
  const reader = startReader(message);
  try {
    while (reader.at < message.length) {
      const tag = reader.tag(message.length);
      if (tag === tagOf(field)) found.push(reader.bytes());
      else reader.skip(tag);
    }
    return found;
  } finally {
    reader.release();
  }
}
