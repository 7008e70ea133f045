/** Random changes of JSON texts that keep them valid. */
import type { SeededRandom } from "@quorate/base";
import { pick } from "./mutate.ts";

/** Values of each type, and values that JavaScript treats specially. */
export const oddValues: readonly string[] = [
  ...["null", "true", "false", "0", "-1", "1.5", "1e400", "9007199254740993", "18446744073709551616"],
  ...['""', '"\\ud800"', '"\\u0000"', '"\\\\"', '"__proto__"', '"constructor"', '"http://b:2"', '"3.5.0"'],
  ...["[]", "[null]", "[[]]", "{}", '{"toString":0}', '[{"toString":0}]', '{"__proto__":{"id":1}}'],
];

const token = /"(?:[^"\\]|\\.)*"|[[\]{}]|[^\s"[\]{},:]+/g;

/** Replaces one name or value. The new value is an odd one, another part of the text, or a deeply nested list. */
export function mutatedJson(text: string, random: SeededRandom): string {
  const values: (readonly [from: number, to: number])[] = [];
  const open: number[] = [];
  for (const { 0: found, index } of text.matchAll(token)) {
    if (found === "[" || found === "{") open.push(index);
    else values.push([found === "]" || found === "}" ? (open.pop() ?? index) : index, index + found.length]);
  }
  if (values.length === 0) return pick(oddValues, random);
  const [from, to] = pick(values, random);
  const old = text.slice(from, to);
  const depth = 2 ** random.below(14);
  const replacements = [
    () => pick(oddValues, random),
    () => pick(oddValues, random),
    () => text.slice(...pick(values, random)),
    () => "[".repeat(depth) + old + "]".repeat(depth),
    // Some strings contain JSON themselves.
    () => JSON.stringify(mutatedJson(old.slice(1, -1).replaceAll('\\"', '"'), random)),
  ];
  return text.slice(0, from) + pick(replacements, random)() + text.slice(to);
}
