import { DiskError, InvariantError } from "@quorate/base";
import { expect, test } from "vitest";
import { initialMachineState, next } from "./machine-state.ts";

const modes = ["flags", "join", "start"] as const;
const member = { clusterId: 7n, id: 1n };
const unchanged = { isOutdated: false, isHidden: false };
const outdated = { isOutdated: true, isHidden: false };
const hidden = { isOutdated: true, isHidden: true };
const cause = { kind: "leaving-branch" };
const error = new Error("broken");
const deleted = new DiskError("open", "/data/member", "ENOENT");
const removal = { kind: "removed", known: true };

const phases = {
  configuring: { cause },
  "waiting-for-host": { obstacle: "no address" },
  opening: { cause },
  "waiting-for-cluster": { cause, directory: { vacancy: {} } },
  running: {},
  removed: { otherwise: removal },
  stopping: { next: { kind: "restart", cause } },
  exited: { exit: { kind: "shutdown" } },
};

const events = {
  configured: { obstacle: undefined },
  "no-member": { directory: { vacancy: {} } },
  admitted: { admission: {} },
  started: { memberId: 1n },
  "directory-changed": { removed: undefined },
  "machine-changed": {},
  "member-stopped": { reason: { kind: "restart", cause }, member, isRemoved: false, host: unchanged },
  "added-again": { removedId: 1n },
  "stays-out": {},
  closed: { hasServed: false, isShutdown: false, host: unchanged },
  failed: { error, host: unchanged },
  shutdown: {},
};

function step(mode, phase, event, given = {}) {
  const memory = { ...initialMachineState.memory, ...given.memory };
  const state = { phase: { kind: phase, ...phases[phase], ...given.phase }, memory };
  return next(mode, state, { kind: event, ...events[event], ...given.event });
}

/** Names the phase with its cause or exit, such as `stopping restart removed`. */
function textOf({ phase }) {
  const detail = phase.next ?? phase.exit ?? phase.cause;
  return [phase.kind, detail?.kind, detail?.cause?.kind].filter(Boolean).join(" ");
}

const beforeMember = { failed: "exited start-failed", shutdown: "exited shutdown" };

/** Each pair that is missing here is a bug of the supervisor. */
const transitions = (mode) => ({
  configuring: { configured: "opening leaving-branch", ...beforeMember },
  "waiting-for-host": { "machine-changed": "configuring machine-changed", ...beforeMember },
  opening: { started: "running", "no-member": "waiting-for-cluster leaving-branch", ...beforeMember },
  "waiting-for-cluster": {
    admitted: "opening leaving-branch",
    "directory-changed": mode === "start" ? "configuring machine-changed" : "opening machine-changed",
    ...beforeMember,
  },
  running: {
    "member-stopped": "stopping restart leaving-branch",
    "machine-changed": "stopping restart machine-changed",
    failed: "stopping serve-failed",
    shutdown: "stopping shutdown",
  },
  removed: {
    "added-again": "stopping restart added-again",
    "stays-out": "stopping removed",
    failed: "stopping fatal",
    shutdown: "stopping shutdown",
  },
  stopping: { closed: "configuring leaving-branch", failed: "exited fatal" },
  exited: {},
});

test.each(modes.flatMap((mode) => Object.keys(phases).map((phase) => [mode, phase])))(
  "in the mode %s, the phase %s takes the events of the table, and no other",
  (mode, phase) => {
    for (const event of Object.keys(events)) {
      const expected = transitions(mode)[phase][event];
      if (expected === undefined) expect(() => step(mode, phase, event), event).toThrow(InvariantError);
      else expect(textOf(step(mode, phase, event)), event).toBe(expected);
    }
  },
);

const conflict = (isFinal) => ({ kind: "conflict", message: "", isFinal });

test.each([
  ["a confirmed removal", { reason: removal }, ["stopping removed", "removed", "removed"]],
  [
    "an unconfirmed removal",
    { reason: { kind: "removed", known: false } },
    ["stopping removed", "removed", "stopping restart removed"],
  ],
  ["a final conflict", { reason: conflict(true) }, ["stopping conflict", "stopping conflict", "removed"]],
  ["another conflict", { reason: conflict(false) }, Array(3).fill("stopping conflict")],
  ["an error", { reason: { kind: "fatal", error }, isRemoved: true }, Array(3).fill("stopping fatal")],
  ["deleted files", { reason: { kind: "fatal", error: deleted } }, Array(3).fill("stopping fatal")],
  [
    "deleted files after its removal",
    { reason: { kind: "fatal", error: deleted }, isRemoved: true },
    ["stopping fatal", "stopping fatal", "removed"],
  ],
  ["an error at a new address", { reason: { kind: "fatal", error }, host: outdated }, Array(3).fill("stopping fatal")],
  [
    "an error under a mount",
    { reason: { kind: "fatal", error }, host: hidden },
    Array(3).fill("stopping restart machine-changed"),
  ],
])("a member that stops for %s gets the phase of its start mode", (_, event, expected) => {
  expect(modes.map((mode) => textOf(step(mode, "running", "member-stopped", { event })))).toEqual(expected);
});

const restartRemoved = { otherwise: { kind: "restart", cause: { kind: "removed" } } };

test.each([
  ["configuring", "configured", { event: { obstacle: "no address" } }, "waiting-for-host"],
  ["configuring", "failed", { event: { host: outdated } }, "configuring machine-changed"],
  ["opening", "failed", { event: { host: outdated } }, "configuring machine-changed"],
  ["waiting-for-cluster", "failed", { event: { host: outdated } }, "configuring machine-changed"],
  ["opening", "failed", { event: { host: outdated, error: new InvariantError("bug") } }, "exited start-failed"],
  ["running", "failed", { event: { host: outdated } }, "stopping serve-failed"],
  ["removed", "stays-out", { phase: restartRemoved }, "stopping restart removed"],
  ["removed", "failed", { phase: restartRemoved, event: { error: deleted } }, "stopping restart removed"],
  ["removed", "failed", { phase: restartRemoved, event: { host: hidden } }, "stopping restart machine-changed"],
  ["stopping", "closed", { event: { host: outdated } }, "configuring machine-changed"],
  ["stopping", "closed", { event: { isShutdown: true } }, "exited shutdown"],
  ["stopping", "closed", { phase: { next: removal }, event: { isShutdown: true, host: outdated } }, "exited removed"],
])("quorate start goes from %s after %s with special facts (row %#)", (phase, event, given, expected) => {
  expect(textOf(step("start", phase, event, given))).toBe(expected);
});

test("a process remembers its removed member from the stop or the marker, until the machine is admitted", () => {
  const removedAfter = (phase, event, given) => step("start", phase, event, given).memory.removed;
  const memory = { removed: member };
  expect(removedAfter("running", "member-stopped", { event: { reason: removal } })).toEqual(member);
  expect(removedAfter("running", "member-stopped")).toBeUndefined();
  expect(removedAfter("stopping", "closed", { memory })).toEqual(member);
  expect(removedAfter("opening", "no-member", { memory })).toEqual(member);
  const vacancyWith = (vacancy) => removedAfter("opening", "no-member", { event: { directory: { vacancy } } });
  expect(vacancyWith({ former: member })).toEqual(member);
  expect(vacancyWith({ former: member, leaving: {} })).toBeUndefined();
  expect(removedAfter("waiting-for-cluster", "directory-changed", { memory, event: memory })).toEqual(member);
  expect(removedAfter("waiting-for-cluster", "admitted", { memory })).toBeUndefined();
});

test("a process remembers its last member, and that one of its members has served", () => {
  expect(step("start", "opening", "started").memory.memberId).toBe(1n);
  const hasServed = (given) => step("start", "stopping", "closed", given).memory.hasServed;
  const served = { hasServed: true };
  expect([hasServed({}), hasServed({ event: served }), hasServed({ memory: served })]).toEqual([false, true, true]);
});
