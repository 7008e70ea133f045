import { expect, test } from "vitest";
import { findRunningMember } from "./running-member.ts";

const url = (host, port) => ({ host, port });
const peer = url("10.0.0.1", 2380);
const settings = { dataDir: "/data", walDir: "", listenPeerUrls: [peer], listenClientUrls: [url("localhost", 2379)] };
const listener = (address, port = 2380) => ({ address, port, uid: 900, file: "socket:[1]" });
const filesIn = (dataDir, walDir = `${dataDir}/member/wal`) => [`${dataDir}/member/snap/db`, `${walDir}/0.wal`];
const withPort = (files) => [{ pid: 5, openFiles: ["socket:[1]", ...files] }];

const find = (table, more = {}) =>
  findRunningMember(
    { ...settings, ...more },
    {
      listeners: [listener("10.0.0.1")],
      processes: [],
      unitPid: 0,
      ownerUid: undefined,
      isSameFolder: (_, theirs, ours) => theirs === ours,
      ...table,
    },
  );

test.each([
  ["no process", { listeners: [] }, undefined, "other"],
  ["its own member", { processes: withPort(filesIn("/data")) }, undefined, "member"],
  ["its own machine, which waits", { processes: withPort(["/data"]) }, undefined, "member"],
  ["another program at its port", { processes: withPort(["/etc/x"]) }, undefined, "other"],
  ["a member of another directory", { processes: withPort(filesIn("/old")) }, "/data is empty, but", "member"],
  ["such a member, and a copy", { processes: withPort(filesIn("/old")), ownerUid: 900 }, "has other files", "member"],
  ["a member with another WAL", { processes: withPort(filesIn("/data", "/wal")) }, "has it in /wal", "member"],
  [
    "such a member at all addresses",
    { listeners: [listener("::")], processes: withPort(filesIn("/old")) },
    "/old",
    "member",
  ],
  [
    "such a member at only its client port",
    { listeners: [listener("127.0.0.1", 2379)], processes: withPort(filesIn("/old")) },
    "/old",
    "other",
  ],
  [
    "a member at another address of the machine",
    { listeners: [listener("10.0.0.2")], processes: withPort(filesIn("/m2")) },
    undefined,
    "other",
  ],
  [
    "the member of the unit, at other ports",
    { listeners: [listener("10.0.0.1", 3380)], processes: withPort(filesIn("/old")), unitPid: 5 },
    "/old",
    "other",
  ],
  ["a hidden process of the owner of its data", { ownerUid: 900 }, undefined, "unknown"],
  ["a hidden process of another user", { ownerUid: 901 }, undefined, "other"],
  ["a system without /proc, with data", { listeners: undefined, ownerUid: 900 }, undefined, "unknown"],
  ["a system without /proc, without data", { listeners: undefined }, undefined, "other"],
])("a check of the settings next to %s", (_, table, problem, holder) => {
  const running = find(table);
  expect([running.problem, running.holderOf(peer)]).toEqual([problem && expect.stringContaining(problem), holder]);
});

test("a check of the settings knows the member at an IPv6 address in any spelling", () => {
  const long = url("fd00:0:0:0:0:0:0:A", 2380);
  const running = find(
    { listeners: [listener("fd00::a")], processes: withPort(filesIn("/data")) },
    { listenPeerUrls: [long] },
  );
  expect(running.holderOf(long)).toBe("member");
});
