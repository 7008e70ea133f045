import { newMemberHealth } from "@quorate/api";
import { expect, test } from "vitest";
import { faultText } from "./rows.ts";

const failing = { obstacle: "failing", failures: 6, lastFailure: "EIO" };

test.each([
  ["", { state: "healthy" }],
  ["lacks CPU", { state: "healthy", slowness: [{ cause: "cpu", evidence: "90 ms" }] }],
  ["is catching up", { state: "catching-up", transfer: { obstacle: "" } }],
  [
    "does not catch up: its snapshots keep failing; 6 failed attempts, the last one: EIO",
    { state: "catching-up", transfer: failing },
  ],
])("the first page of the console words the fault of a member as %j", (text, facts) => {
  expect(faultText({ ...newMemberHealth(), ...facts }, [])).toBe(text);
});
