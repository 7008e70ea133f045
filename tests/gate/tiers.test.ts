import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { shippedNode } from "../../scripts/gate/node-version.ts";
import { testFiles, tiers } from "../../scripts/gate/tiers.ts";
import { filesOf } from "../../scripts/lib/files.mjs";
import config from "../../vitest.config.ts";
import { repositoryRoot } from "../support/index.ts";

const tests = (await filesOf(repositoryRoot)).filter((file) => /\.test\.\w+$/.test(file));

test("each test file of the repository belongs to exactly one project", () => {
  const included = config.test.projects.flatMap((project) => project.test.include);
  expect(new Set(included)).toEqual(new Set(tests));
  expect(included).toHaveLength(tests.length);
});

test.each(Object.entries(tiers))("each path of the tier %s gives it a test file", (tier, paths) => {
  const files = testFiles(repositoryRoot, tier);
  expect(paths.filter((path) => !files.some((file) => file.startsWith(path)))).toEqual([]);
});

test("slow tests run on the Node of the image", () => {
  expect(readFileSync(join(repositoryRoot, "deploy/Dockerfile"), "utf8")).toContain(`node:${shippedNode}-`);
});
