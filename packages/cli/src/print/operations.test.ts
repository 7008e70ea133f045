import { readFileSync } from "node:fs";
import { makePlan } from "@quorate/api";
import { expect, test } from "vitest";
import { addition, layout, memberEdit } from "../../../api/src/testing/layouts.ts";
import { planText } from "./operations.ts";

test.each(["README.md", "docs/members.md"])("%s shows the plan that a replacement prints", (page) => {
  const text = readFileSync(new URL(`../../../../${page}`, import.meta.url), "utf8");
  const [, shown] = /quoratectl member plan --remove m3 --add m4=.*?^(# +STEP.+?)^```/ms.exec(text);
  const plan = makePlan(layout("a b c"), [memberEdit("remove", "m3"), addition("m4", "d")]);
  expect(planText(plan, false)).toContain(shown);
});
