import { expect, test } from "vitest";
import { newMemberHealth } from "../gen/quorate.gen.ts";
import { dataDirWords, newMachineWords } from "./machine.ts";

const rowsWith = (first) =>
  [first, {}, { state: "unreachable" }].map((more, at) => ({
    ...newMemberHealth(),
    name: `m${at + 4}`,
    state: "healthy",
    peerUrls: [`https://h${at + 4}:2380`],
    ...more,
  }));
const running = "https://h4:2380,https://h5:2380";

test.each([
  ["h4,h5:2380,https://h6", "h4,h5:2380,https://h6"],
  ["h1,h2,h3", running],
  ["h1,h4", running],
  ["h6", running],
])("next to a member with --peers %s, a new machine gets %s", (contacts, expected) => {
  expect(newMachineWords(rowsWith({ contacts }), [])).toEqual(["quorate", "start", "--peers", expected]);
});

test.each([
  ["/var/lib/quorate/m4", "/var/lib/quorate/m6"],
  ["/m4/m4.etcd", "/m4/m6.etcd"],
  ["/mnt/vm4/m40", "/mnt/vm4/m40"],
])("next to a member with --data-dir %s, a new machine gets %s", (dataDir, expected) => {
  expect(dataDirWords(rowsWith({ dataDir }), "m6")).toEqual(["--data-dir", expected]);
});
