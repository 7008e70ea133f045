import { expect, test } from "vitest";
import { NumberColumn, WordColumn } from "./columns.ts";

test.each([NumberColumn, WordColumn])("a column keeps its numbers while its chunks grow (%#)", (Column) => {
  const column = new Column();
  const numbers = Array.from({ length: 9000 }, (_, at) => 2 ** 32 - 1 - at);
  for (const number of numbers) column.push(number);
  expect(numbers.map((_, at) => column.at(at))).toEqual(numbers);
});

test.each([0, 5, 8, 100, 4096, 4097])("a column grows again after it was truncated to %i numbers", (length) => {
  const column = new WordColumn();
  for (let at = 0; at < length + 3; at++) column.push(at);
  column.truncate(length);
  while (column.length < 9000) column.push(column.length);
  expect(Array.from({ length: 9000 }, (_, at) => column.at(at)).findIndex((number, at) => number !== at)).toBe(-1);
});
