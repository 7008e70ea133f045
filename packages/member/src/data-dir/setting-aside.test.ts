import { expect, test } from "vitest";
import { Node } from "../testing/cluster.ts";
import { setAside } from "./setting-aside.ts";

test("a directory is set aside with its separate log, but never over another one, and not a third time", async () => {
  const { disk } = new Node("m1");
  const attempt = (label: string): Promise<string | undefined> => {
    for (const path of ["/data/member/snap", "/logs/wal"]) disk.makeDirectory(path);
    return setAside(disk, { dataDir: "/data", walDir: "/logs/wal" }, label);
  };
  expect(await attempt("a")).toBeUndefined();
  expect(await attempt("a")).toContain("exists already");
  expect(await attempt("b")).toBeUndefined();
  expect(await attempt("c")).toContain("member.aside-a and member.aside-b");
  expect(disk.list("/data").sort()).toEqual(["member", "member.aside-a", "member.aside-b"]);
  expect(disk.list("/logs").sort()).toEqual(["wal", "wal.aside-a", "wal.aside-b"]);
});
