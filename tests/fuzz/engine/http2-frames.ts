/** Random changes of HTTP/2 connections that keep the lengths of frames and the encoding of headers correct. */
import { gzipSync } from "node:zlib";
import { concatBytes, type SeededRandom } from "@quorate/base";
import { frame, grpcMessage, HpackEncoder, settingsFrame, uint32 } from "@quorate/grpc/testing";
import { mutated, pick } from "./mutate.ts";

const frameHeadBytes = 9;
const numbers = [0, 1, 2, 5, 8, 100, 16_384, 65_535, 0x7fff_ffff, 0xffff_ffff];

/** Values of headers by their name. The first value is the usual one. `undefined` omits the header. */
export type HeaderChoices = Readonly<Record<string, readonly (string | undefined)[]>>;

function framesOf(input: Uint8Array): Uint8Array[] {
  const bytes = Buffer.from(input);
  const frames: Uint8Array[] = [];
  for (let at = 0; at + frameHeadBytes <= bytes.length;) {
    const end = at + frameHeadBytes + bytes.readUIntBE(at, 3);
    if (end <= bytes.length) frames.push(input.subarray(at, end));
    at = end;
  }
  return frames;
}

function headerBlock(choices: HeaderChoices, random: SeededRandom): Uint8Array {
  const fields = Object.entries(choices).flatMap(([name, values]) => {
    const value = random.below(4) === 0 ? pick(values, random) : values[0];
    return value === undefined ? [] : [name, value];
  });
  return Uint8Array.from(new HpackEncoder().encode(fields));
}

/** Returns a gRPC message with less than `bytesMax` bytes. Some are compressed. */
export function randomGrpcMessage(random: SeededRandom, bytesMax: number): Uint8Array {
  if (random.below(2) === 0) return grpcMessage(new Uint8Array(random.below(20)));
  return grpcMessage(gzipSync(new Uint8Array(random.below(bytesMax))), true);
}

/** Inserts or replaces frames. */
export function mutatedFrames(input: Uint8Array, random: SeededRandom, headers: readonly HeaderChoices[]): Uint8Array {
  const frames = framesOf(input);
  const at = 1 + random.below(Math.max(1, frames.length));
  const old = Buffer.from(frames[at] ?? settingsFrame());
  const stream = 1 + 2 * random.below(1 + random.below(6));
  const number = pick(numbers, random);
  const head = (): Uint8Array => frame(1, 4 + random.below(2), stream, headerBlock(pick(headers, random), random));
  const data = (): Uint8Array => frame(0, random.below(2), stream, randomGrpcMessage(random, 1500));
  const content = (): Uint8Array =>
    mutated(new Uint8Array(old.subarray(frameHeadBytes)), random, { inputs: [input], words: [], bytesMax: 2000 });
  const makers: readonly (() => readonly Uint8Array[])[] = [
    () => [head()],
    () => [head(), data()],
    () => [data(), data()],
    () => [frame(3, 0, stream, uint32(number))],
    () => [settingsFrame([1 + random.below(6), number])],
    () => [frame(7, 0, 0, concatBytes([uint32(stream), uint32(number)]))],
    () => [frame(8, 0, stream * random.below(2), uint32(number))],
    () => [frame(old.readUInt8(3), old.readUInt8(4), old.readUInt8(8), content())],
  ];
  return concatBytes(frames.toSpliced(at, random.below(2), ...pick(makers, random)()));
}
