import { chmodSync, cpSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { fileIdentityOf } from "./file-identity.ts";

test("a file keeps its identity when it is written, renamed or given other rights, and its copy has another one", async () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-identity-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [first, second, copy] = ["first", "second", "copy"].map((name) => join(directory, name)) as [
    string,
    string,
    string,
  ];
  writeFileSync(first, "a");
  const identity = fileIdentityOf(first);
  expect(identity).toBeDefined();
  // The times of files have steps of some milliseconds.
  await pause(20);
  writeFileSync(first, "b");
  chmodSync(first, 0o600);
  renameSync(first, second);
  expect([fileIdentityOf(first), fileIdentityOf(second)]).toEqual([undefined, identity]);
  cpSync(second, copy, { preserveTimestamps: true });
  // The new file can get the inode of the removed one.
  rmSync(second);
  cpSync(copy, second, { preserveTimestamps: true });
  expect(fileIdentityOf(second)).not.toBe(identity);
});
