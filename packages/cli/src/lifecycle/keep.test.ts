import { expect, test } from "vitest";
import { keepPlanText } from "./keep.ts";

const textWith = (...waiting) => keepPlanText({ kept: [], leaving: [], unseen: [], waiting }, "m3");

test("recover --keep warns that damaged files may hold writes which it cannot show", () => {
  const empty = { name: "m2", condition: "empty" };
  expect(textWith({ name: "m1", condition: "damaged" }, empty)).toContain("damaged files of m1 may hold later writes");
  expect(textWith(empty)).not.toContain("Warning");
});
