import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { isPosix } from "../../../tests/support/system.ts";
import { openFollowed } from "./followed-file.ts";

const rotation = { bytesMax: 4, ageMsMax: 0, backupsMax: 0, isLocalTime: false, compresses: false };

function open(rotates) {
  const folder = mkdtempSync(join(tmpdir(), "audit-"));
  const path = join(folder, "audit.log");
  const output = openFollowed(path, rotates ? rotation : undefined);
  onTestFinished(() => {
    output.close();
    rmSync(folder, { recursive: true });
  });
  const contents = () =>
    readdirSync(folder)
      .map((name) => readFileSync(join(folder, name), "utf8"))
      .sort();
  return { folder, path, output, contents };
}

test.for([false, true])("the audit log follows its path after a rename (own rotation: %s)", (rotates) => {
  const { path, output, contents } = open(rotates);
  output.write("a\n");
  renameSync(path, `${path}.1`);
  output.write("b\n");
  renameSync(path, `${path}.2`);
  writeFileSync(path, "");
  output.write("c\n");
  expect(contents()).toEqual(["a\n", "b\n", "c\n"]);
});

// On Windows, an open file keeps its folder from being removed.
test.runIf(isPosix)("the audit log refuses lines while its folder is missing, and continues afterwards", () => {
  const { folder, output, contents } = open(false);
  rmSync(folder, { recursive: true });
  expect(() => output.write("a\n")).toThrow("ENOENT");
  mkdirSync(folder);
  output.write("b\n");
  expect(contents()).toEqual(["b\n"]);
});

test("the audit log keeps all lines through its own rotations", () => {
  const { output, contents } = open(true);
  for (const letter of "abcdefg") output.write(`${letter}\n`);
  expect(contents()).toEqual(["a\nb\n", "c\nd\n", "e\nf\n", "g\n"]);
});
