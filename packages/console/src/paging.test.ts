import { expect, test } from "vitest";
import { nearestPage } from "./paging.ts";

test.each([
  [51, 2, 2, [50]],
  [50, 2, 1, [0, 49]],
  [101, 9, 3, [100]],
  [120, 2, 2, [50, 99]],
  [3, 0, 1, [0, 2]],
  [0, 2, 1, []],
])("a list of %i rows answers a request for page %i with page %i", (length, wanted, page, ends) => {
  const found = nearestPage(
    Array.from({ length }, (_, at) => at),
    wanted,
  );
  expect([found.page, found.rows.filter((_, at) => at === 0 || at === found.rows.length - 1)]).toEqual([page, ends]);
});
