import { expect, test } from "vitest";
import { rotationAdvice } from "./key-rules.ts";

const generation = (name, signs, clients = 0) => ({ name, signs, clients });
const files = {
  silent: [],
  old: [generation("1", true)],
  trust: [generation("1", true, 3), generation("2", false)],
  rival: [generation("1", true), generation("2 of another operator", false)],
  sign: [generation("1", false), generation("2", true, 3)],
  used: [generation("1", false, 1), generation("2", true)],
  drop: [generation("2", true)],
};

test.each([
  ["old old silent", "nothing"],
  ["silent silent", "nothing"],
  ["trust old", "no further step"],
  ["trust rival", "no further step"],
  ["trust silent", "must wait"],
  ["trust trust", "safe to sign"],
  ["sign trust", "no further step"],
  ["sign used", "in use on 1 connection"],
  ["sign sign", "safe to drop"],
  ["drop sign", "no further step"],
])("members with the keys %s: %s", (names, expected) => {
  const states = names.split(" ").map((label) => ({ label, generations: files[label] }));
  expect(rotationAdvice(states)?.title ?? "nothing").toContain(expected);
});
