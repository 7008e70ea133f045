import { expect, test } from "vitest";
import { leadObstacleOf } from "../page/member-state.ts";

test.each([
  ["healthy", "", true, undefined],
  ["healthy", "", false, "cannot lead without a quorum"],
  ["healthy", "has a slow disk", true, "has a slow disk, so it should not lead"],
  ["unreachable", "is unreachable", true, "is unreachable, so it cannot lead"],
])(
  "a %s follower with the fault %j and the quorum %s is refused the leadership with %j",
  (state, fault, hasQuorum, text) => {
    expect(leadObstacleOf({ state, fault }, hasQuorum)).toBe(text);
  },
);
