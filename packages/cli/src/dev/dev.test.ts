import { expect, test } from "vitest";
import { devEndpoints, makeDevPlan, memberArgs, parsePlan } from "./plan.ts";
import { Screen } from "./screen.ts";
import {
  adviceText,
  endpointColumn,
  type DevMemberState,
  statusLine,
  devStatusTable,
  stoppedText,
  urlColumns,
} from "./view.ts";

const everythingFree = async (): Promise<boolean> => true;

test("the members of a dev cluster get the usual ports if these are free", async () => {
  const plan = await makeDevPlan("t", everythingFree);
  expect(plan.members).toEqual([
    { name: "m1", clientPort: 2379, peerPort: 2380 },
    { name: "m2", clientPort: 22379, peerPort: 22380 },
    { name: "m3", clientPort: 32379, peerPort: 32380 },
  ]);
  expect(devEndpoints(plan)).toBe("127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379");
});

test("a dev cluster skips ports in use, and gives no port to two members", async () => {
  const busy = new Set([2379, 22380]);
  const plan = await makeDevPlan("t", async (port) => !busy.has(port));
  expect(plan.members.map((m) => [m.clientPort, m.peerPort])).toEqual([
    [2380, 2381],
    [22379, 22381],
    [32379, 32380],
  ]);
});

test("quorate dev fails if no port is free", async () => {
  await expect(makeDevPlan("t", async () => false)).rejects.toThrow("no free port at or above 2379");
});

test("a saved dev cluster can be read again, and the error for an invalid file names it", async () => {
  const plan = await makeDevPlan("t", everythingFree);
  expect(parsePlan(JSON.stringify(plan), "f")).toEqual(plan);
  const bad = [
    "",
    "{}",
    "null",
    '{"token":"t","members":[]}',
    '{"token":"t","members":[{"name":"../x","clientPort":1,"peerPort":2}]}',
    '{"token":"t","members":[{"name":"a","clientPort":0,"peerPort":2}]}',
  ];
  for (const text of bad)
    expect(() => parsePlan(text, "cluster.json")).toThrow("cluster.json does not describe a cluster");
});

test("the flags of a dev member contain its own addresses and all members", async () => {
  const plan = await makeDevPlan("tok", everythingFree);
  const [first] = plan.members;
  if (first === undefined) throw new Error("no member");
  expect(memberArgs(plan, first, "/d")).toEqual([
    "--name=m1",
    "--data-dir=/d/m1",
    "--listen-client-urls=http://127.0.0.1:2379",
    "--advertise-client-urls=http://127.0.0.1:2379",
    "--listen-peer-urls=http://127.0.0.1:2380",
    "--initial-advertise-peer-urls=http://127.0.0.1:2380",
    "--initial-cluster=m1=http://127.0.0.1:2380,m2=http://127.0.0.1:22380,m3=http://127.0.0.1:32380",
    "--initial-cluster-token=tok",
    "--initial-cluster-state=new",
    "--enable-v2",
  ]);
});

const status = { isLeader: true, hasLeader: true, revision: 7, dbSize: 24576 };
const states: DevMemberState[] = [
  { name: "m1", pid: 11, status, ended: undefined },
  { name: "m2", pid: 12, status: undefined, ended: undefined },
  { name: "m3", pid: undefined, status: undefined, ended: "SIGKILL" },
];

test("the table of quorate dev shows the leader, starting members and dead members", async () => {
  const table = devStatusTable(await makeDevPlan("t", everythingFree), states, urlColumns);
  expect(table.split("\n")).toEqual([
    "  MEMBER  CLIENTS                 PEERS                   PID  STATE           REVISION  DB",
    "  m1      http://127.0.0.1:2379   http://127.0.0.1:2380   11   leader          7         25 kB",
    "  m2      http://127.0.0.1:22379  http://127.0.0.1:22380  12   starting        -         -",
    "  m3      http://127.0.0.1:32379  http://127.0.0.1:32380  -    dead (SIGKILL)  -         -",
    "",
  ]);
  expect(statusLine(states)).toBe("m1: leader, m2: starting, m3: dead (SIGKILL)");
});

test("quorate dev mentions keys to press only on a terminal", async () => {
  const plan = await makeDevPlan("t", everythingFree);
  const shell = { isPowerShell: false };
  expect(adviceText(plan, true, shell)).toContain("Press 1, 2, 3");
  expect(adviceText(plan, false, shell)).not.toContain("Press");
  expect(stoppedText("m2", "SIGKILL", "quorate --name=m2", "", true)).toContain("press 2.\n");
  expect(stoppedText("m2", "exit status 1", "quorate --name=m2", "a\nb", false)).toContain(
    "log ends with:\n    a\n    b\n  To restart it, run\n  quorate --name=m2\n",
  );
});

test("the commands that quorate dev suggests fit PowerShell, and a start through npm", async () => {
  const text = adviceText(await makeDevPlan("t", everythingFree), false, { isPowerShell: true, binFolder: "C:\\it's" });
  expect(text).toContain('  $env:ETCDCTL_ENDPOINTS="127.0.0.1:2379,');
  expect(text).toContain("  $env:PATH='C:\\it''s;'+$env:PATH\n");
});

test("the advice and the widest table of quorate dev fit 80 columns", async () => {
  const plan = await makeDevPlan("t", everythingFree);
  const busy = { name: "m1", pid: 4_194_304, status: { ...status, revision: 999_999_999, dbSize: 999e6 } };
  const table = devStatusTable(plan, [busy, { name: "m2", ended: "exit status 137" }], endpointColumn);
  const text = adviceText(plan, true, { binFolder: "/home/somebody/src/quorate/node_modules/.bin" }) + table;
  expect(text.split("\n").filter((line) => line.length > 80)).toEqual([]);
});

test("on a terminal, the status table is cut to the present size, and the cursor returns to its start", () => {
  const writes = [];
  const size = { columns: 80, rows: 24 };
  const screen = new Screen(
    (text) => writes.push(text),
    () => size,
  );
  screen.show("first\nsecond\nthird\n", "x");
  Object.assign(size, { columns: 4, rows: 3 });
  screen.show("first\nsecond\nthird\n", "x");
  screen.say("said\n");
  expect(writes).toEqual([
    "\r\x1b[J\x1b[?7lfirst\nsecond\nthird\x1b[?7h\r\x1b[2A",
    "\r\x1b[J\x1b[?7lfirs\nseco\x1b[?7h\r\x1b[1A",
    "\r\x1b[J",
    "said\n",
  ]);
});

test("without a terminal, the status line is printed only after a change", () => {
  let text = "";
  const screen = new Screen((part) => {
    text += part;
  }, undefined);
  for (const line of ["x", "x", "y", "x"]) screen.show("block\n", line);
  expect(text).toBe("x\ny\nx\n");
});
