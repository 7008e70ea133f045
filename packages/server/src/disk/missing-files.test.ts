import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NodeDisk } from "@quorate/platform";
import { expect, onTestFinished, test } from "vitest";
import { MissingFiles } from "./missing-files.ts";

function putCopy(path: string): void {
  renameSync(path, `${path}.old`);
  cpSync(`${path}.old`, path, { recursive: true });
}

test.each([
  ["a defragmentation", false, (dir) => putCopy(`${dir}/db`)],
  ["the deletion of a file", true, (dir) => rmSync(`${dir}/db`)],
  ["the deletion of the folder", true, (dir) => rmSync(dir, { recursive: true })],
  ["a swap of the folder for a copy", true, putCopy],
])("after %s, a member misses its files: %s", (_, isMissing, change) => {
  const root = mkdtempSync(join(tmpdir(), "quorate-missing-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const dir = join(root, "snap");
  mkdirSync(dir);
  writeFileSync(`${dir}/db`, "");
  const files = new MissingFiles(new NodeDisk(), () => [`${dir}/db`]);
  change(dir);
  expect(files.folders()).toEqual(isMissing ? [dir] : []);
});
