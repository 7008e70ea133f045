/** Random changes of inputs. */
import { concatBytes, type SeededRandom, utf8Encode } from "@quorate/base";
import { varint } from "./protobuf.ts";

/** What the changes use. */
export interface Material {
  /** Other inputs, to copy parts from. */
  readonly inputs: readonly Uint8Array[];
  readonly words: readonly Uint8Array[];
  readonly bytesMax: number;
}

type Change = (input: Uint8Array, random: SeededRandom, material: Material) => Uint8Array;

/** Values at which integers overflow, change their sign or need one more byte. */
const borders = [0, 1, 0x7f, 0x80, 0xff, 0x7fff, 0x8000, 0xffff, 0x7fff_ffff, 0x8000_0000, 0xffff_ffff];

export const toBytes = (word: string | Uint8Array): Uint8Array => (typeof word === "string" ? utf8Encode(word) : word);

export const pick = <T>(list: readonly T[], random: SeededRandom): T => list[random.below(list.length)] as T;

/** Replaces `[from, to)` by `bytes`. */
const replaced = (input: Uint8Array, from: number, to: number, bytes: Uint8Array): Uint8Array =>
  concatBytes([input.subarray(0, from), bytes, input.subarray(to)]);

/** Returns a part of the input. Most are short. */
function part(input: Uint8Array, random: SeededRandom): readonly [from: number, to: number] {
  const from = random.below(input.length + 1);
  const length = random.below(1 + Math.min(input.length - from, 2 ** random.below(12)));
  return [from, from + length];
}

function changeByte(input: Uint8Array, random: SeededRandom, change: (byte: number) => number): Uint8Array {
  if (input.length === 0) return Uint8Array.of(random.below(256));
  const changed = input.slice();
  const at = random.below(input.length);
  changed[at] = change(changed[at] as number);
  return changed;
}

/** Returns an integer in one of the encodings of the network formats. */
function integer(value: number, random: SeededRandom): Uint8Array {
  const bytes = Buffer.alloc(8);
  switch (random.below(5)) {
    case 0:
      return bytes.subarray(0, bytes.writeUInt16BE(value & 0xffff));
    case 1:
      return bytes.subarray(0, bytes.writeUInt32BE(value));
    case 2:
      return bytes.subarray(0, bytes.writeUInt32LE(value));
    case 3:
      return bytes.subarray(0, bytes.writeBigUInt64BE(BigInt(value)));
    default:
      return varint(value);
  }
}

const changes: readonly Change[] = [
  // Change one byte.
  (input, random) => changeByte(input, random, (byte) => byte ^ (1 << random.below(8))),
  (input, random) => changeByte(input, random, () => random.below(256)),
  (input, random) => changeByte(input, random, (byte) => byte + random.below(9) - 4),
  // Remove a part, repeat it, or copy it to another place.
  (input, random) => replaced(input, ...part(input, random), new Uint8Array(0)),
  (input, random) => {
    const [from, to] = part(input, random);
    return replaced(input, to, to, input.subarray(from, to));
  },
  (input, random) => {
    const [from, to] = part(input, random);
    const at = random.below(input.length + 1);
    return replaced(input, at, at, input.subarray(from, to));
  },
  // Insert or overwrite: an integer, a word, or a part of another input.
  (input, random) => {
    const number = random.below(3) === 0 ? input.length + random.below(9) - 4 : pick(borders, random);
    const bytes = integer(Math.max(0, number), random);
    const at = random.below(input.length + 1);
    return replaced(input, at, random.below(2) === 0 ? at : Math.min(input.length, at + bytes.length), bytes);
  },
  (input, random, { words }) => {
    if (words.length === 0) return changeByte(input, random, () => random.below(256));
    const word = pick(words, random);
    const at = random.below(input.length + 1);
    return replaced(input, at, random.below(2) === 0 ? at : Math.min(input.length, at + word.length), word);
  },
  (input, random, { inputs }) => {
    const other = pick(inputs, random);
    const at = random.below(input.length + 1);
    return replaced(input, at, random.below(2) === 0 ? at : input.length, other.subarray(...part(other, random)));
  },
];

/** Repeats a part until the input is long. Finds work that grows faster than the input. */
export function lengthened(input: Uint8Array, random: SeededRandom, bytes: number): Uint8Array {
  const [from, to] = part(input, random);
  const piece = to === from ? Uint8Array.of(random.below(256)) : input.subarray(from, to);
  const times = Math.max(1, Math.floor((bytes - input.length) / piece.length));
  const repeated = new Uint8Array(times * piece.length);
  for (let i = 0; i < times; i++) repeated.set(piece, i * piece.length);
  return replaced(input, from, to, repeated);
}

/** Returns the input with one or more changes. */
export function mutated(input: Uint8Array, random: SeededRandom, material: Material): Uint8Array {
  let result = input;
  for (let count = 1 + random.below(4); count > 0; count--) result = pick(changes, random)(result, random, material);
  return result.length > material.bytesMax ? result.slice(0, material.bytesMax) : result;
}
