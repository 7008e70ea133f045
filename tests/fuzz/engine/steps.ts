/** Inputs that are sequences of steps. A step is encoded as its kind, the length of its data in two bytes, and the data. */
import { concatBytes, type SeededRandom } from "@quorate/base";
import { mutatedMessage } from "./protobuf.ts";

const dataBytesMax = 65_535;

export interface Step {
  readonly kind: number;
  readonly data: Uint8Array;
}

/** @param kinds number of different kinds. */
export function stepsOf(input: Uint8Array, kinds: number): Step[] {
  const steps: Step[] = [];
  for (let at = 0; at + 2 < input.length;) {
    const length = ((input[at + 1] as number) << 8) | (input[at + 2] as number);
    const data = input.subarray(at + 3, at + 3 + length);
    steps.push({ kind: (input[at] as number) % kinds, data });
    at += 3 + data.length;
  }
  return steps;
}

/** Encodes a step. Data above 64 KiB is cut off. */
export function step(kind: number, data: Uint8Array = new Uint8Array(0)): Uint8Array {
  const length = Math.min(data.length, dataBytesMax);
  return concatBytes([Uint8Array.of(kind, length >> 8, length & 255), data.subarray(0, length)]);
}

export const encodeSteps = (steps: readonly Step[]): Uint8Array =>
  concatBytes(steps.map(({ kind, data }) => step(kind, data)));

/** Changes the data of one step as a protobuf message, or repeats the step at another place. */
export function changeSteps(input: Uint8Array, random: SeededRandom, kinds: number): Uint8Array {
  const steps = stepsOf(input, kinds);
  if (steps.length === 0) return step(random.below(kinds));
  const at = random.below(steps.length);
  const chosen = steps[at] as Step;
  if (random.below(4) === 0) return encodeSteps(steps.toSpliced(random.below(steps.length + 1), 0, chosen));
  return encodeSteps(steps.with(at, { kind: chosen.kind, data: mutatedMessage(chosen.data, random) }));
}
