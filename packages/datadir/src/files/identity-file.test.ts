import { MemoryDisk } from "@quorate/base";
import { expect, test } from "vitest";
import { writeCheckedJson } from "./checked-json.ts";
import { inspectIdentity } from "./identity-file.ts";

const stored = { self: "1 100", log: "2 200", "0.wal": "3 300" };

test.each([
  ["nothing has changed", {}, {}, false],
  ["an overlay has given the WAL directory another inode", {}, { wal: "9 200" }, false],
  ["the WAL directory has no identity any more", {}, { wal: undefined }, false],
  ["the WAL directory was born at another time", {}, { wal: "2 900" }, true],
  ["the WAL directory has another inode and the birth time 0", { log: "2 0" }, { wal: "9 0" }, true],
  ["the WAL directory has another inode and no birth time", { log: "2" }, { wal: "9" }, true],
  ["the identity file has another inode", {}, { identity: "9 100" }, true],
  ["the segment has another inode", {}, { "0.wal": "9 300" }, true],
])("a directory is told from a copy if %s", async (_, before, after, isCopy) => {
  const now = { identity: stored.self, wal: stored.log, "0.wal": stored["0.wal"], ...after };
  const disk = Object.assign(new MemoryDisk(), { fileIdentity: (path) => now[path.split("/").at(-1)] });
  disk.makeDirectory("/data/member");
  await writeCheckedJson(disk, "/data/member/identity", true, () => ({ files: { ...stored, ...before } }));
  expect(inspectIdentity(disk, "/data", "/data/member/wal").copy !== undefined).toBe(isCopy);
});
