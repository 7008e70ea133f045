import { errorTable, type KvErrorCode, Status } from "@quorate/api";
import { closedReason, dialingText } from "@quorate/base";
import { expect, test } from "vitest";
import { explainDeadline, givesUp, keepsBeingDisconnected, decideRetry, mayResume, roundPauseMs } from "./repeating.ts";
import { failed } from "./testing/index.ts";

const refusal = (code: KvErrorCode) => failed(errorTable[code][0], errorTable[code][1]);
const failures = {
  "a refused connection": failed(Status.unavailable, "connection refused", true),
  "a lost connection": failed(Status.unavailable, "connection lost"),
  "a deadline": failed(Status.deadlineExceeded, "late"),
  "a deadline before the call was sent": failed(Status.deadlineExceeded, "late", true),
  "a cancellation": failed(Status.canceled, "context canceled"),
  "an internal error": failed(Status.internal, "broken frame"),
  "a dropped proposal": failed(Status.unknown, "raft proposal dropped"),
  "no leader": refusal("noLeader"),
  "no leader with another status": failed(Status.unknown, "etcdserver: no leader"),
  "a new leader": refusal("leaderChanged"),
  "a learner": refusal("notSupportedForLearner"),
  "a missing capability": refusal("notCapable"),
  "a timeout of the member": refusal("timeout"),
  "a missing permission": refusal("permissionDenied"),
};
type Name = keyof typeof failures;

test.each<[string, Name, string, string]>([
  ["read", "a refused connection", "repeat", "leaves"],
  ["write", "a refused connection", "repeat", "leaves"],
  ["read", "a lost connection", "repeat", "leaves"],
  ["write", "a lost connection", "fail", "leaves"],
  ["write that waits for a leader", "a lost connection", "fail", "leaves"],
  ["read", "a deadline", "time-out", "leaves"],
  ["write", "a deadline", "time-out", "leaves"],
  ["write that waits for others", "a deadline", "time-out", "stays at"],
  ["write that waits for others", "a deadline before the call was sent", "time-out", "leaves"],
  ["write that waits for others", "a lost connection", "fail", "leaves"],
  ["read", "no leader", "repeat", "leaves"],
  ["read", "no leader with another status", "repeat", "leaves"],
  ["write", "no leader", "fail", "leaves"],
  ["write that waits for a leader", "no leader", "repeat", "leaves"],
  ["write", "a dropped proposal", "fail", "stays at"],
  ["write that waits for a leader", "a dropped proposal", "repeat", "leaves"],
  ["read", "a new leader", "repeat", "stays at"],
  ["write", "a new leader", "fail", "stays at"],
  ["read", "a learner", "repeat", "leaves"],
  ["write", "a learner", "repeat", "leaves"],
  ["read", "a missing capability", "repeat", "leaves"],
  ["read", "a timeout of the member", "repeat", "leaves"],
  ["write that waits for a leader", "a timeout of the member", "fail", "leaves"],
  ["read", "a missing permission", "fail", "stays at"],
  ["read", "an internal error", "fail", "stays at"],
])("the verdict on a %s after %s is %s, and the client %s the member", (call, name, next, move) => {
  const verdict = decideRetry(failures[name], {
    repeat: call === "read" ? "read" : "write",
    waitsForLeader: call.endsWith("leader"),
    waitsForOthers: call.endsWith("others"),
  });
  expect(verdict).toEqual({ next, leavesMember: move === "leaves" });
});

const ordinary = { hasDeadline: true, requiresLeader: false, isForwarded: false, hasSearched: true };

test.each<[Name, Partial<typeof ordinary>, boolean]>([
  ["a refused connection", {}, false],
  ["a refused connection", { requiresLeader: true }, false],
  ["a refused connection", { hasDeadline: false }, true],
  ["a refused connection", { hasDeadline: false, hasSearched: false }, false],
  ["a refused connection", { isForwarded: true }, false],
  ["a timeout of the member", {}, false],
  ["a timeout of the member", { isForwarded: true }, true],
  ["a timeout of the member", { isForwarded: true, hasSearched: false }, false],
  ["no leader", {}, false],
  ["no leader", { requiresLeader: true, hasSearched: false }, true],
  ["a new leader", { hasDeadline: false, isForwarded: true }, false],
  ["a learner", { hasSearched: false }, true],
  ["a missing capability", { hasSearched: false }, true],
])("after %s at each address, a call with %j gives up: %s", (name, patience, expected) => {
  expect(givesUp(failures[name], { ...ordinary, ...patience })).toBe(expected);
});

test.each<[Name, boolean]>([
  ["a lost connection", true],
  ["an internal error", true],
  ["a cancellation", true],
  ["a learner", true],
  ["no leader with another status", true],
  ["a missing permission", false],
  ["a deadline", false],
])("after %s, a stream continues at another member: %s", (name, expected) => {
  expect(mayResume(failures[name])).toBe(expected);
});

test("the pause after a round over all addresses doubles from 25 ms to 400 ms", () => {
  expect([0, 1, 2, 3, 4, 5, 5000].map(roundPauseMs)).toEqual([25, 50, 100, 200, 400, 400, 400]);
});

test.each([
  ["read ECONNRESET", true, 300, true],
  ["the connection was closed", true, 300, true],
  ["write EPIPE", true, 300, true],
  ["read ECONNRESET", true, 299, false],
  ["read ECONNRESET", false, 300, false],
  ["connect ECONNREFUSED", true, 300, false],
])("%j (unsent: %s) after %i ms shows that members shut a call out: %s", (message, unsent, elapsedMs, expected) => {
  expect(keepsBeingDisconnected(failed(Status.unavailable, message, unsent), elapsedMs)).toBe(expected);
});

test("the last error explains a deadline, unless an error has named the missing members", () => {
  const missing = (explanation: string) => ({ explanation, reason: "NO_QUORUM" as const, details: { missing: "m" } });
  const first = explainDeadline({ explanation: undefined }, {}, "a: down");
  expect(first).toEqual({ explanation: "last error, from a: down" });
  expect(explainDeadline(first, {}, "b: down")).toEqual({ explanation: "last error, from b: down" });
  expect(explainDeadline(first, missing("m2"), "b: no leader")).toEqual(missing("m2"));
  expect(explainDeadline(missing("m2"), {}, "a: down")).toEqual(missing("m2"));
  expect(explainDeadline(missing("m2"), missing("m3"), "a: no leader")).toEqual(missing("m3"));
});

test.each([
  ["a:1", closedReason, true],
  ["http://a:1", closedReason, true],
  ["https://a:1", closedReason, false],
  ["a:1", "connect ECONNREFUSED", false],
])("the deadline at %s after '%s' suggests credentials: %s", (endpoint, reason, suggests) => {
  const { explanation } = explainDeadline({ explanation: undefined }, {}, `${endpoint}: ${dialingText(reason)}`);
  expect(explanation.includes("needs credentials")).toBe(suggests);
});
