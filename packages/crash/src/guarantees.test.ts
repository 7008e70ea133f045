import { expect, test } from "vitest";
import { leader, third } from "./setting.ts";
import { isLogBehind, GuaranteeLog } from "./guarantees.ts";

test("guarantees start with the operation at which the member gave them, and never get weaker", () => {
  const guaranteeLog = new GuaranteeLog();
  guaranteeLog.add(3, { term: 2, vote: leader });
  guaranteeLog.add(5, { term: 2, log: { term: 2, index: 9 } });
  guaranteeLog.add(7, { term: 2, log: { term: 2, index: 4 } });
  guaranteeLog.add(8, { term: 4 });
  guaranteeLog.add(9, { term: 4, vote: third });
  expect(guaranteeLog.at(2).term).toBe(0);
  expect(guaranteeLog.at(3).vote).toBe(leader);
  expect(guaranteeLog.at(7).log).toEqual({ term: 2, index: 9 });
  expect(guaranteeLog.at(7).vote).toBe(leader);
  expect(guaranteeLog.at(8).vote).toBe(0n);
  expect(guaranteeLog.now.vote).toBe(third);
});

test("a log with a lower last term is behind a longer one", () => {
  expect(isLogBehind({ term: 2, index: 9 }, { term: 3, index: 1 })).toBe(true);
  expect(isLogBehind({ term: 3, index: 1 }, { term: 2, index: 9 })).toBe(false);
  expect(isLogBehind({ term: 3, index: 1 }, { term: 3, index: 1 })).toBe(false);
});
