import { type CatchUp, newOperation, newPlan, newPlanStep, type Operation } from "@quorate/api";
import { expect, test } from "vitest";
import { FakeIo } from "../testing/fake-io.ts";
import { OperationView } from "./operation-view.ts";

const steps = ["add m4", "wait", "promote"].map((description) => ({ ...newPlanStep(), description }));
const at = (catchUps: CatchUp[], more: Partial<Operation> = {}): Operation => ({
  ...newOperation(),
  id: "op",
  state: "running",
  plan: { ...newPlan(), steps },
  stepsDone: 1,
  waitingFor: "m4 is catching up",
  catchUps,
  ...more,
});

function viewOn(isTerminal: boolean) {
  const io = Object.assign(new FakeIo(), { isTerminal });
  return {
    io,
    view: new OperationView(
      io,
      (text) => io.out(text),
      () => "",
    ),
  };
}

test("on a terminal, each learner has a bar with the time in which its gap closes", async () => {
  const { io, view } = viewOn(true);
  const bytes = (done: number): CatchUp => ({ member: "m4", unit: "bytes", done, total: 100_000_000 });
  view.show(at([bytes(0), { member: "m5", unit: "entries", done: 0, total: 1000 }]));
  await io.sleep(2000);
  io.errors = "";
  view.show(at([bytes(25_000_000), { member: "m5", unit: "entries", done: 1100, total: 2000 }]));
  expect(io.errors).toContain("m4 [######..................] 25 %  25 MB of 100 MB, 6 s left\n");
  expect(io.errors).toContain("55 %  1100 of 2000 entries, 18 s left\n");
  expect(io.errors.startsWith("\r\x1b[J")).toBe(true);
});

test("on a terminal, a long reason for a wait continues in the next line", () => {
  const { io, view } = viewOn(true);
  view.show(at([], { waitingFor: `${"m4 is silent; ".repeat(5)}start it` }));
  expect(io.errors).toContain("m4 is silent;\nstart it");
});

test("without a terminal, each step and each long wait is one line", async () => {
  const { io, view } = viewOn(false);
  for (let round = 0; round < 6; round++) {
    view.show(at([{ member: "m4", unit: "entries", done: round, total: 9 }]));
    await io.sleep(1000);
    view.onTick();
  }
  view.show(at([], { state: "succeeded", plan: newPlan(), waitingFor: "" }));
  expect([io.output.toString(), io.errors]).toEqual([
    "[1/3] add m4: done\nWaiting: m4 is catching up\n[2/3] wait: done\n[3/3] promote: done\n",
    "",
  ]);
});
