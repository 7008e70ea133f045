import { matchesGlob } from "node:path";
import { expect, test } from "vitest";
import { filesBySpeed, readCosts, updatedCosts } from "../../scripts/gate/costs.ts";
import { filesOf } from "../../scripts/lib/files.mjs";
import config from "../../vitest.config.ts";
import { repositoryRoot } from "../support/index.ts";

const tests = (await filesOf(repositoryRoot)).filter((file) => /\.test\.\w+$/.test(file)).toSorted();

test("npm test or npm run test:long runs each test file of the repository, and only one of them does", () => {
  const { fast, slow } = filesBySpeed(repositoryRoot);
  expect([...fast, ...slow].toSorted()).toEqual(tests);
  expect(tests.filter((file) => !config.test.include.some((pattern) => matchesGlob(file, pattern)))).toEqual([]);
});

test("tests/costs.json has no row of a file that was moved or deleted", () => {
  expect(Object.keys(readCosts(repositoryRoot)).filter((file) => !tests.includes(file))).toEqual([]);
});

test("recording takes new and changed costs, ignores noise, and drops the rows of deleted files", () => {
  const [old, near, far] = [10, 11, 20].map((cpu) => ({ cpu, wall: 30 }));
  const known = { same: old, changed: old, notRun: old, deleted: old };
  const measured = { same: near, changed: far, added: near, deleted: far };
  expect(updatedCosts(["same", "changed", "notRun", "added", "unknown"], known, measured)).toEqual({
    same: old,
    changed: far,
    notRun: old,
    added: near,
  });
});
