import { expect, test } from "vitest";
import { type HealthFacts, judge } from "./member-state.ts";

const well: HealthFacts = { fence: undefined, silence: undefined, isNew: false, isBehind: false, restartsAgoMs: [] };

test.each<[string, string, Partial<HealthFacts>]>([
  ["answers and has the log", "healthy", {}],
  ["lacks old entries", "catching-up", { isBehind: true }],
  ["answers but has not published", "catching-up", { isNew: true }],
  ["has never run", "unstarted", { isNew: true, silence: "silent" }],
  ["is silent", "unreachable", { silence: "silent", isBehind: true }],
  ["restarts with a wiped disk", "fenced", { fence: "wiped", silence: "silent", restartsAgoMs: [3000, 2000, 1000] }],
  ["was restarted twice", "healthy", { restartsAgoMs: [2000, 1000] }],
  ["runs between two crashes", "crash-looping", { restartsAgoMs: [3000, 2000, 1000] }],
  ["waits for its next slow restart", "crash-looping", { restartsAgoMs: [29_000, 19_000, 9000], silence: "silent" }],
  ["has outlived its crash loop", "healthy", { restartsAgoMs: [8000, 7000, 6000] }],
  ["stays down after its crash loop", "unreachable", { restartsAgoMs: [8000, 7000, 6000], silence: "silent" }],
  ["is restarted once an hour", "healthy", { restartsAgoMs: [7_200_000, 3_600_000, 1000] }],
])("a member that %s is %s", (_what, state, evidence) => {
  expect(judge({ ...well, ...evidence }).state).toBe(state);
});

test.each([
  [true, undefined, ""],
  [true, "i/o timeout", "connections to it fail: i/o timeout"],
  [false, "i/o timeout", "silent"],
  [false, "getaddrinfo ENOTFOUND m2", "connections to it fail: getaddrinfo ENOTFOUND m2"],
  [false, "certificate has expired", "connections to it fail: certificate has expired"],
])("a silent member (new: %s) with the dial error %s has the reason '%s'", (isNew, dialError, reason) => {
  expect(judge({ ...well, silence: "silent", isNew, dialError }).reason).toBe(reason);
});
