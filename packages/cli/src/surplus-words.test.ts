import { ClusterMethods, encodeMemberListResponse, MaintenanceMethods, newMember } from "@quorate/api";
import { MemoryDisk } from "@quorate/base/testing";
import { fakeConnect } from "@quorate/client/testing";
import { expect, test } from "vitest";
import { ctlCommands, runCtl } from "./ctl/main.ts";
import { FakeIo, type FakeIoOptions } from "./testing/fake-io.ts";
import { runUtl } from "./utl/main.ts";

const members = ["a", "b"].map((host) => ({ ...newMember(), clientUrls: [`http://${host}:2379`] }));

/** Runs quoratectl against members that accept each call. The word `''` stands for an empty one. */
async function ctl(line: string, more: FakeIoOptions = {}) {
  const calls: string[] = [];
  const connect = fakeConnect({
    unary({ path }) {
      calls.push(path);
      const isList = path === ClusterMethods.memberList;
      return { ok: true, message: isList ? encodeMemberListResponse({ members }) : new Uint8Array(0) };
    },
  });
  const io = new FakeIo({ connect, ...more });
  const words = line.split(" ").map((word) => word.replace("''", ""));
  return { code: await runCtl(words, io), err: io.errors, calls };
}

test.each([
  ['put settings {"replicas": 3}', /at most 2 arguments, so it would ignore "3}"\n.*quotation marks/],
  ["put backends 10.0.0.9:80 127.0.0.1:2379", /ignore "127.0.0.1:2379"\n.*quotation marks/],
  ["put k is true", /ignore "true"/],
  ["put k -- -a b", /ignore "b"/],
  ["put --prev-kv true k v", /write --prev-kv=true/],
  ["put --endpoints a:2379 b:2379 k v", /--endpoints A,B/],
  ["put k v \u2013lease=1", /write --lease/],
  ["get a b c", /ignore "c"/],
  ["endpoint health --endpoints a:2379 b:2379", /no arguments, so it would ignore "b:2379"\n.*commas.*--endpoints A,B/],
  ["endpoint health --endpoints=a:2379 a:2379,b:2379", /--endpoints A,B/],
  ["endpoint health 127.0.0.1:2380", /To name endpoints/],
  ["endpoint health --cluster false", /write --cluster=false/],
  ["endpoint health --cluster=false true", /ignore "true"/],
  ["endpoint status cluster", /write --cluster/],
  ["member list table", /write -w table/],
  ["--endpoints a:2379 member list m1", /ignore "m1"\nRemove that word/],
  ["member status --can-stop m2 m3", /--can-stop A,B/],
  ["lease list --user root hunter2", /^(?![^]*hunter2)[^]*--user NAME:PASSWORD/],
  ["lease list --password my hunter2", /^(?![^]*hunter2)[^]*--password has spaces/],
  ["alarm list --endpoints a:2379 b:2379", /accepts no arguments\n.*--endpoints A,B/],
  ["downgrade cancel now", /too many arguments/],
  ["del app --endpoints a:2379 http://b:2379", /take "http:\/\/b:2379" for the end of a range\n.*--endpoints A,B/],
  ["del app --prev-kv true", /take "true" for the end of a range\n.*--prev-kv=true/],
  ["get app --print-value-only true", /end of a range/],
  ["watch app --endpoints a:2379 b:2379", /end of a range/],
  ["watch -i --rev 5", /ignore "--rev"\n.*standard input/],
  ["watch -i key", /ignore "key"\n.*standard input/],
])("quoratectl %s is refused before any call, with what was probably meant", async (line, message) => {
  expect(await ctl(line)).toEqual({ code: 128, err: expect.stringMatching(message), calls: [] });
});

test.each([
  "endpoint health 127.0.0.1:2379",
  "endpoint health https://localhost:2379",
  "endpoint health --endpoints a:2379,b:2379 http://b:2379/ a",
  "endpoint health --cluster --endpoints a:2379 b:2379",
  "endpoint health --cluster true",
  "endpoint status ''",
  "member list \r",
  "defrag [::1]:2379",
  "put k v --prev-kv true",
  "get a b 127.0.0.1:2379",
  "del app true --prev-kv",
  "get 10.0.0.1:80 10.0.0.9:80 --endpoints a:2379",
  "get app --endpoints a:2379 zzz",
])("quoratectl %j runs, because its further words change nothing", async (line) => {
  expect(await ctl(line)).toMatchObject({ code: 0, calls: expect.arrayContaining([expect.any(String)]) });
});

test("with --cluster, a further word that names no member is refused", async () => {
  expect(await ctl("endpoint health --cluster c:2379")).toMatchObject({
    code: 128,
    calls: [ClusterMethods.memberList, MaintenanceMethods.status],
  });
});

// These commands use any number of words.
const openEnded = ["lock", "cluster get"];

test.each(ctlCommands.map(({ path }) => path.join(" ")).filter((name) => !openEnded.includes(name)))(
  "quoratectl %s refuses six words",
  async (name) => {
    expect(await ctl(`${name} 1 2 3 4 5 6`)).toMatchObject({ code: name === "completion" ? 1 : 128, calls: [] });
  },
);

test.each([
  "version",
  "defrag --data-dir d",
  "migrate --data-dir d --target-version 3.5",
  "snapshot status",
  "snapshot restore",
  "check",
  "salvage",
  "wal dump",
  "cluster-key new",
  "cluster-key issue --user u --out o",
  "cluster-key revoke --user u",
  "cluster-key rotate",
])("quorateutl %s refuses two further words", async (line) => {
  expect(await runUtl([...line.split(" "), "a", "b"], new FakeIo(), new MemoryDisk())).toBe(128);
});

test.each([
  ['\nput settings {"replicas": 3}\n\n\n', /ignore "3}"\n.*quotation marks/],
  ["\n\nget a b c\n\n", /ignore "c"/],
  ['mod("a") > "0" && mod("b") > "0"\n\n\n\n', /ignore "&& mod.*\n.*line of its own/],
])("txn refuses the input %j, of which it would drop words", async (stdin, message) => {
  expect(await ctl("txn", { stdin })).toEqual({ code: 3, err: expect.stringMatching(message), calls: [] });
});

test("watch refuses a key from a variable in which Node has replaced a byte", async () => {
  const { code, err } = await ctl("watch", { variables: { ETCDCTL_WATCH_KEY: "k\ufffd" } });
  expect([code, err]).toEqual([128, expect.stringContaining("ETCDCTL_WATCH_KEY is not UTF-8")]);
});
