import { expect, test } from "vitest";
import { Node } from "@quorate/member/testing";
import { finishOwn, removeFailedRestore, removeOwn, quarantine } from "./removing.ts";

test("a directory is quarantined with its separate WAL, but never over another one, and not a third time", async () => {
  const { disk } = new Node("m1");
  const attempt = (label: string): Promise<string | undefined> => {
    for (const path of ["/data/member/snap", "/logs/wal"]) disk.makeDirectory(path);
    return quarantine(disk, { dataDir: "/data", walDir: "/logs/wal" }, label);
  };
  expect(await attempt("a")).toBeUndefined();
  expect(await attempt("a")).toContain("exists already");
  expect(await attempt("b")).toBeUndefined();
  expect(await attempt("c")).toContain("member.aside-a and member.aside-b");
  expect(disk.list("/data").sort()).toEqual(["member", "member.aside-a", "member.aside-b"]);
  expect(disk.list("/logs").sort()).toEqual(["wal", "wal.aside-a", "wal.aside-b"]);
});

test.each(["/data", "/data/member", "/data/member/wal", "/data/member/snap/db", "/data/member.aside-a"])(
  "%s is not taken for unfinished work",
  (path) => {
    const { disk } = new Node("m1");
    expect(() => removeOwn(disk, path)).toThrow("may hold data");
    expect(() => finishOwn(disk, path, "/other")).toThrow("may hold data");
  },
);

test("a failed restore keeps what a volume has brought into the directories that it created", () => {
  const { disk } = new Node("m1");
  for (const path of ["/data/member/snap", "/data/member.restoring", "/logs/other"]) disk.makeDirectory(path);
  removeFailedRestore(disk, { dataDir: "/data", walDir: "/logs" }, true);
  expect([disk.list("/data"), disk.list("/logs")]).toEqual([["member"], ["other"]]);
});
