import { expect, test } from "vitest";
import { fitsSnapshot } from "./events.ts";
import { Marks, plainMarks } from "./marks.ts";
import { haveSameUsers, setupDigest, withSettings } from "./setup.ts";

const voters = (value: string) => [{ name: "voters", value }];
const users = (authRevision: number): string => setupDigest({ enabled: true, authRevision }, []);
const setupOf = (authRevision: number, value: string, marks = plainMarks): string =>
  withSettings(users(authRevision), marks.ofSettings(voters(value)));

test("a change of a setting changes the setup of a snapshot, and counts as no change of its users", () => {
  expect(setupOf(7, "3")).toMatch(/^[\da-f]{16}$/);
  expect(setupOf(7, "3")).not.toBe(setupOf(7, "5"));
  const others = [setupOf(7, "5"), users(7), setupOf(8, "3")];
  expect(others.map((other) => haveSameUsers(setupOf(7, "3"), other))).toEqual([true, true, false]);
  expect(["7", "8"].map((answer) => fitsSnapshot(answer, { setup: setupOf(7, "3") }))).toEqual([true, false]);
});

test("the name of an encrypted snapshot confirms no guess of a setting", () => {
  expect(setupOf(7, "3", new Marks(Uint8Array.of(1)))).not.toBe(setupOf(7, "3"));
});
