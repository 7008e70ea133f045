/**
 * The database of a snapshot between two members of Quorate. It is a sequence of frames:
 *
 * ```
 * size in the database, 4 bytes big-endian | size on the wire, 4 bytes big-endian | data
 * ```
 *
 * If the sizes differ, the data is compressed with Brotli. Frames are independent, so the sender can stop and resume
 * the compression at any time. Node's threads compress and decompress.
 */
import { promisify } from "node:util";
import { brotliCompress, brotliDecompress, constants } from "node:zlib";

/** A member that does not know frames answers 404 here. At etcd's path, it would store them as its database. */
export const framedSnapshotPath = "/quorate/snapshot";

const headerBytes = 8;
/** Bounds the memory for one frame at the receiver. */
const frameBytesMax = 1024 * 1024;

/** Returns the header and the data of a frame. Data that does not shrink stays as it is. */
export async function encodeFrame(chunk: Uint8Array, compresses: boolean): Promise<[Uint8Array, Uint8Array]> {
  const packed = compresses ? await compress(chunk) : chunk;
  const data = packed.length < chunk.length ? packed : chunk;
  const header = Buffer.alloc(headerBytes);
  header.writeUInt32BE(chunk.length, 0);
  header.writeUInt32BE(data.length, 4);
  return [header, data];
}

/** An output buffer for the whole result saves a trip to a thread for each 16 KiB. */
const chunkSizeFor = (bytes: number): number => bytes + constants.Z_MIN_CHUNK;

function compress(chunk: Uint8Array): Promise<Uint8Array> {
  const params = { [constants.BROTLI_PARAM_QUALITY]: constants.BROTLI_MIN_QUALITY };
  return promisify(brotliCompress)(chunk, { params, chunkSize: chunkSizeFor(chunk.length) });
}

async function decompress(data: Uint8Array, bytes: number): Promise<Uint8Array> {
  const chunk = await promisify(brotliDecompress)(data, { maxOutputLength: bytes, chunkSize: chunkSizeFor(bytes) });
  if (chunk.length !== bytes) throw new Error(`a frame has ${chunk.length} bytes instead of ${bytes}`);
  return chunk;
}

/**
 * Turns the parts of a body into the chunks of the database. A chunk is valid until the next one is requested.
 *
 * The next frame is unpacked while the caller writes a chunk. To the sender, a slow disk here looks like a slow link, so
 * it compresses, and the two times would otherwise add up.
 *
 * @throws Error if a frame is malformed or incomplete, or unpacks to another size than its header says.
 */
export async function* decodeFrames(body: AsyncIterable<Uint8Array[]>): AsyncGenerator<[Uint8Array], void, undefined> {
  let previous: Promise<Uint8Array> | undefined;
  for await (const [data, bytes] of splitFrames(body)) {
    const chunk = data.length === bytes ? Promise.resolve(data) : decompress(data, bytes);
    // The upload may end before this chunk is awaited.
    chunk.catch(() => undefined);
    if (previous !== undefined) yield [await previous];
    previous = chunk;
  }
  if (previous !== undefined) yield [await previous];
}

/** Yields the data of each frame with its size in the database. The data stays valid while the next frame is read. */
async function* splitFrames(body: AsyncIterable<Uint8Array[]>): AsyncGenerator<[Uint8Array, number], void, undefined> {
  let [buffer, other] = [Buffer.alloc(frameBytesMax), Buffer.alloc(frameBytesMax)];
  let filled = 0;
  /** Undefined while a header is read. */
  let frame: FrameHeader | undefined;
  for await (const parts of body) {
    for (let part of parts) {
      while (part.length > 0) {
        const wanted = frame?.wireBytes ?? headerBytes;
        const taken = part.subarray(0, wanted - filled);
        buffer.set(taken, filled);
        filled += taken.length;
        part = part.subarray(taken.length);
        if (filled < wanted) break;
        if (frame !== undefined) {
          yield [buffer.subarray(0, filled), frame.bytes];
          [buffer, other] = [other, buffer];
        }
        frame = frame === undefined ? decodeHeader(buffer) : undefined;
        filled = 0;
      }
    }
  }
  if (frame !== undefined || filled > 0) throw new Error("the last frame is incomplete");
}

interface FrameHeader {
  readonly bytes: number;
  readonly wireBytes: number;
}

function decodeHeader(header: Buffer): FrameHeader {
  const [bytes, wireBytes] = [header.readUInt32BE(0), header.readUInt32BE(4)];
  if (wireBytes === 0 || wireBytes > bytes || bytes > frameBytesMax)
    throw new Error(`a frame of ${wireBytes} bytes claims to hold ${bytes}`);
  return { bytes, wireBytes };
}
