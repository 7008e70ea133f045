/** Converts large messages in parts, so that one of them does not delay the other clients. */
import { ProtoError, Reader, startWriter } from "@quorate/api";
import { emptyBytes, type Scheduler, type Steps } from "@quorate/base";

/** A longer message is converted in parts of about this size. */
const partBytes = 4096;
/** Maximum of messages inside each other. Members permit half as many in a transaction. */
const levelsMax = 1024;

/** Tells how to convert a type of messages. */
export interface MessageShape {
  /** Converts a message that has only some of the fields. Joined, the results must be the converted whole message. */
  readonly convert: (message: Uint8Array) => Uint8Array;
  /** The fields with messages that can be long, by their tag. */
  readonly inner?: Readonly<Partial<Record<number, () => MessageShape>>>;
}

/** A converted message. A long one is a list of parts, and takes several turns. */
export type Converted = Uint8Array | Promise<readonly Uint8Array[]>;

/** @throws ProtoError if the message is malformed. For a long message, the promise rejects. */
export function convertMessage({ clients }: Scheduler, message: Uint8Array, shape: MessageShape): Converted {
  if (message.length <= partBytes) return shape.convert(message);
  return clients.run(convertInParts(message, shape));
}

export function* convertInParts(message: Uint8Array, shape: MessageShape): Steps<Uint8Array[]> {
  const parts: Uint8Array[] = [];
  yield* appendConverted(parts, message, shape, 1);
  return parts;
}

/** Appends the converted message to `parts`. @returns its size. */
function* appendConverted(parts: Uint8Array[], message: Uint8Array, shape: MessageShape, level: number): Steps<number> {
  if (level > levelsMax) throw new ProtoError("messages are nested too deep");
  const reader = new Reader(message);
  let bytes = 0;
  /** The start of the fields that are not converted yet. */
  let from = 0;
  const convertBefore = (to: number): void => {
    if (to > from) bytes += append(parts, shape.convert(message.subarray(from, to)));
    from = reader.at;
  };
  while (reader.at < message.length) {
    const start = reader.at;
    const tag = reader.tag(message.length);
    const inner = shape.inner?.[tag];
    if (inner === undefined) reader.skip(tag);
    else {
      const content = reader.bytes();
      if (content.length > partBytes) {
        convertBefore(start);
        const head = parts.push(emptyBytes) - 1;
        const size = yield* appendConverted(parts, content, inner(), level + 1);
        parts[head] = fieldHead(tag, size);
        bytes += size + parts[head].length;
        continue;
      }
    }
    if (reader.at - from < partBytes) continue;
    convertBefore(reader.at);
    yield;
  }
  convertBefore(message.length);
  return bytes;
}

function append(parts: Uint8Array[], part: Uint8Array): number {
  parts.push(part);
  return part.length;
}

/** Returns the tag and the length of a field. */
function fieldHead(tag: number, bytes: number): Uint8Array {
  const writer = startWriter();
  writer.uvarint(bytes);
  writer.uvarint(tag);
  return writer.finish();
}
