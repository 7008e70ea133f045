import { expect, test } from "vitest";
import { plainFailures } from "./plain-verdict.ts";
import { worseGroups } from "./verdict.ts";

/** @param kinds the responses after the first one. A number is the second at which the only event arrives. */
const recordOf = (endpoint, kinds) => ({
  endpoint,
  name: "JSON, busy",
  isWaiting: kinds.length === 0,
  responses: ["created", ...kinds].map((kind) =>
    typeof kind === "number"
      ? { kind: "events", atMs: kind * 1000, revisions: [7], text: "" }
      : { kind, atMs: 0, revisions: [], text: "" },
  ),
});

/** The watch at the leader gets its event in second 1. */
const outcomeOf = (kinds) => ({ failures: plainFailures([recordOf("leader", [1]), recordOf("follower", kinds)]) });

test.each([
  [[1], [1], []],
  [[9], [1], []],
  [[20], [1], ["silent"]],
  [[20], [20], []],
  [[], [20], ["no event"]],
  [["empty response", 1], [1], ["empty response"]],
  [[1, "ended"], [1], ["ended"]],
  [["ended"], ["ended"], []],
  [["ended"], [20], []],
  [["empty response", "ended"], [20], ["empty response"]],
  [["cancelled"], [20], ["cancelled"]],
  [["compacted"], ["ended"], ["compacted"]],
])("a plain watch with the responses %j, against %j in the control, is worse with %j", (subject, control, marks) => {
  expect([...worseGroups(outcomeOf(subject), outcomeOf(control)).keys()]).toEqual(
    marks.map((mark) => `one endpoint (follower): plain watch, JSON, busy, ${mark}`),
  );
});
