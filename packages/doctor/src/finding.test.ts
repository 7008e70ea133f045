import { expect, test } from "vitest";
import { bySeverity, critical, warning } from "./finding.ts";

test("doctor puts what hurts now before what may hurt later", () => {
  const sorted = [
    ...["choice-waits", "no-quorum", "alarm-nospace", "disk-full", "no-tolerance"].map((code) => critical(code, "")),
    ...["member-dead", "even-voters", "users-unlimited"].map((code) => warning(code, "")),
  ];
  expect(bySeverity(sorted.toReversed())).toEqual(sorted);
});
