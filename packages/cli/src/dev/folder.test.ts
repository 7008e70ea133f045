import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Scope } from "../../../../tests/support/index.ts";
import { createDevFolder } from "./folder.ts";

test("git ignores a folder that quorate dev has created, but neither its parent nor an existing folder", async () => {
  const scope = new Scope();
  onTestFinished(() => scope.close());
  const cwd = scope.dir();
  const git = (...args) => execFileSync("git", args, { cwd, encoding: "utf8" });
  git("init", "-q");
  mkdirSync(join(cwd, "own"));
  for (const folder of ["own", "parent/new"]) await createDevFolder(join(cwd, folder));
  for (const folder of ["own", "parent", "parent/new"]) writeFileSync(join(cwd, folder, "file"), "");
  expect(git("ls-files", "--others", "--exclude-standard")).toBe("own/file\nparent/file\n");
});
