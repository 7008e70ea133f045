import { expect, test } from "vitest";
import { newMemberHealth } from "../gen/quorate.gen.ts";
import { machineIn } from "./machine.ts";
import { memberAdvice, successorText } from "./member-advice.ts";
import { unitScript } from "./new-machine.ts";
import { adviceSentences } from "./printer.ts";

const write = (lines: string): string => `printf '%s\\n' ${lines} >> /etc/quorate/member.env`;

test.each([
  [
    ["--peers", "a,b", "--cluster-key", "/k.pem", "--name=m3", "--zone=z"],
    [
      write("QUORATE_PEERS=a,b QUORATE_CLUSTER_KEY=/k.pem ETCD_NAME=m3 QUORATE_ZONE=z"),
      "install -D -m 600 -o quorate cluster.pem /k.pem",
    ],
  ],
  [
    ["--insecure", "--data-dir", '/my "$dir"'],
    [write(`QUORATE_INSECURE=true 'ETCD_DATA_DIR="/my \\"\\$dir\\""' QUORATE_CLUSTER_KEY=`)],
  ],
  [
    ["--peer-key-file", "/k", "--peer-client-cert-auth", "--key-file", "/k"],
    [
      write("ETCD_PEER_KEY_FILE=/k ETCD_PEER_CLIENT_CERT_AUTH=true ETCD_KEY_FILE=/k QUORATE_CLUSTER_KEY="),
      "chown quorate /k",
    ],
  ],
])("the flags %j become settings of the unit", (flags, commands) => {
  expect(unitScript(["quorate", "start", ...flags]).split("\n")).toEqual([
    ...commands,
    "systemctl enable --now quorate",
  ]);
});

const row = (id: bigint, more = {}) => ({
  ...newMemberHealth(),
  id,
  name: `m${id}`,
  role: "voter",
  state: "healthy",
  ...more,
});
const start = { contacts: "a", startFlags: ["--cluster-key", "/k.pem"] };
const successor = { peerUrls: ["http://new:2380"], replaceAfterMs: 300_000 };

test.each([
  ["a command line", start, {}, {}, /`quorate start --peers.*should not wait for replace-after.*member remove 3/],
  ["the unit", { ...start, isUnderUnit: true }, {}, {}, /^(?!.*quorate start).*ETCD_NAME=m3.*-o quorate.*enable --now/],
  ["the unit with etcd's flags", { isUnderUnit: true }, {}, {}, /^(?!.*quorate join).*member add NAME.*enable --now/],
  ["a spare", start, { role: "learner", isSpare: true }, {}, /spare should take its vote without the wait.*remove 3/],
  [
    "a machine that waits",
    start,
    {},
    { successor },
    /^(?!.*quorate start).*which ends that wait: `ctl member remove 3`/,
  ],
])("the advice for a dead machine fits %s", (_, first, second, dead, expected) => {
  const rows = [row(1n, first), row(2n, second), row(3n, { state: "unreachable", ...dead })];
  const advice = adviceSentences(machineIn(rows, rows[2], "m3", "ctl"), memberAdvice(rows, rows[2], true));
  expect(advice.join(" ")).toMatch(expected);
});

test("the sentence about a machine that waits has the value of replace-after", () => {
  expect(successorText(row(3n, { successor }))).toMatch(
    /at http:..new:2380 .* m3 has been silent for 5m0s \(replace-after/,
  );
  expect(successorText(row(3n, { successor: { ...successor, replaceAfterMs: 0 } }))).toMatch(/replace-after is never/);
});
