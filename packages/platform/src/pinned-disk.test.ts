import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { PinnedDisk } from "./pinned-disk.ts";

function pinned() {
  const root = mkdtempSync(join(tmpdir(), "quorate-pinned-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const data = join(root, "data");
  const log = join(root, "data/log");
  const disk = new PinnedDisk([log]);
  disk.makeDirectory(`${log}.tmp`);
  disk.rename(`${log}.tmp`, log);
  renameSync(data, `${data}.hidden`);
  return { disk, data, log };
}

test("a pinned disk takes a missing directory for its own, and an empty one above it for another volume", () => {
  const { disk, data } = pinned();
  expect(disk.replacedPath()).toBeUndefined();
  mkdirSync(data);
  expect(disk.replacedPath()).toBe(data);
});

test("a pinned disk changes nothing in a directory that has taken the place of its own", async () => {
  const { disk, log } = pinned();
  const file = join(log, "file");
  mkdirSync(log, { recursive: true });
  writeFileSync(file, "");
  for (const change of [
    () => disk.open(file, "write"),
    () => disk.makeDirectory(`${file}2`),
    () => disk.rename(file, `${file}2`),
    () => disk.remove(file),
    () => disk.removeTree(log),
  ])
    expect(change).toThrow("ESTALE");
  await expect(disk.removeLarge(file)).rejects.toThrow("ESTALE");
  expect(readdirSync(log)).toEqual(["file"]);
});

// Windows forbids renaming a folder with an open file.
test.skipIf(process.platform === "win32")(
  "a new directory is no reason to close deleted files, which may be the last copy",
  () => {
    const { disk, data, log } = pinned();
    renameSync(`${data}.hidden`, data);
    const file = disk.open(join(log, "file"), "create");
    renameSync(data, `${data}.hidden`);
    mkdirSync(log, { recursive: true });
    expect(disk.replacedPath()).toBe(log);
    rmSync(`${data}.hidden`, { recursive: true });
    expect(disk.replacedPath()).toBeUndefined();
    expect(() => disk.open(join(log, "next"), "create")).toThrow("ESTALE");
    file.close();
    expect(disk.replacedPath()).toBe(log);
  },
);
