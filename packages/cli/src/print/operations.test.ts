import { readFileSync } from "node:fs";
import { makePlan, newOperation } from "@quorate/api";
import { expect, test } from "vitest";
import { addition, layout, memberEdit } from "../../../api/src/testing/layouts.ts";
import { historyText, planText } from "./operations.ts";

test.each(["README.md", "docs/members.md"])("%s shows the plan that a replacement prints", (page) => {
  const text = readFileSync(new URL(`../../../../${page}`, import.meta.url), "utf8");
  const [, shown] = /quoratectl member plan --remove m3 --add m4=.*?^(# +STEP.+?)^```/ms.exec(text);
  const plan = makePlan(layout("a b c"), [memberEdit("remove", "m3"), addition("m4", "d")]);
  expect(planText(plan, false)).toContain(shown);
});

test.each([false, true])("member history fits 80 columns, and gives a pipe its table (boxed: %s)", (isBoxed) => {
  const plan = makePlan(layout("a b c"), [memberEdit("remove", "m3"), addition("m4", "d")]);
  const reason = "m4 has not started within ten minutes, so the operation has removed its learner again";
  const operations = [{ ...newOperation(), id: "0123456789ab", state: "failed", reason, requestedBy: "alice", plan }];
  const text = historyText(operations, isBoxed, 80);
  expect(text.split("\n").filter((line) => line.length > 80)).toEqual([]);
  expect(text.replaceAll(/\s+/g, " ")).toMatch(
    new RegExp(`failed 0123456789ab change: .*add m4.* reason: ${reason} by: alice`),
  );
  expect(historyText(operations, isBoxed, Infinity)).toMatch(/STARTED.*STATE/);
});
