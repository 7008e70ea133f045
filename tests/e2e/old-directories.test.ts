/** Starts of old and empty directories, with real files and connections. The simulator's stories try the other orders. */
import { execFileSync } from "node:child_process";
import { readFileSync, rmSync, statSync } from "node:fs";
import { afterEach, expect, test } from "vitest";
import { ctlOk, initialCluster, Scope, ServerCluster, waitFor } from "../support/index.ts";
import {
  at,
  copyOf,
  expectKey,
  expectNoLeader,
  memberIds,
  put,
  quick,
  startThree,
  stopsWith,
  valueAt,
  wipe,
} from "./support/lost-disks.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

/** m1 runs alone and has the key `before`. The lines of the two others list all three. */
async function startAlone(flags = []) {
  const { members } = await ServerCluster.create(scope, { program: "quorate", flags: [...quick, ...flags] });
  const [m1, m2, m3] = members;
  m1.flags.push(`--initial-cluster=${initialCluster([m1])}`);
  m1.start();
  await put(m1, "before");
  return { m1, m2, m3 };
}

async function join(member, url) {
  await member.startJoining([url]).waitForOutput(/ready to serve client requests/);
  await expectKey(member, "before");
}

/** A running member may rename a file while it is copied. */
const copyInto = (from, to) => waitFor("a whole copy", async () => execFileSync("cp", ["-a", `${from}/.`, to]));

test("empty members found no cluster next to a single member with data, and the command that they name adds them", async () => {
  const { m1, m2, m3 } = await startAlone();
  m3.flags.push("--rejoin");
  for (const member of [m2, m3]) member.start();
  for (const member of [m2, m3]) {
    expect(await stopsWith(member, 1)).toContain(`quorate join ${m1.clientUrl} --name ${member.name}`);
  }
  await m1.stop();
  m2.start();
  expect(await stopsWith(m2, 1)).toContain("does not answer now");
  m1.start();
  await m1.ready();
  for (const member of [m2, m3]) await join(member, m1.clientUrl);
  expect(await memberIds(m1)).toHaveLength(3);
}, 90_000);

test("a cluster that a majority bootstrapped while the member with the data was down stops when it meets that member", async () => {
  const { m1, m2, m3 } = await startAlone(["--bootstrap-with-majority"]);
  await m1.stop();
  for (const member of [m2, m3]) member.start();
  await Promise.all([m2.ready(), m3.ready()]);
  m1.start();
  for (const member of [m2, m3]) expect(await stopsWith(member, 81)).toContain("quorate join");
  wipe(m2);
  await join(m2, m1.clientUrl);
}, 90_000);

test("the copy of a member that was alone catches up with the members that have joined since", async () => {
  const { m1, m2, m3 } = await startAlone(["--election-timeout=1000"]);
  await m1.stop();
  const putBack = copyOf(m1);
  m1.start();
  await m1.ready();
  for (const member of [m2, m3]) await join(member, m1.clientUrl);
  await put(m2, "after");
  m1.flags.push("--restored");
  for (const round of ["first", "second"]) {
    await m1.stop();
    putBack();
    m1.start();
    await expectKey(m1, "after");
    await put(m1, round);
    await expectKey(m3, round);
  }
}, 90_000);

test("the machine that a member has left has no vote, until the member moves back as advised", async () => {
  const { cluster, m1, m2, m3 } = await startThree(scope);
  const [id] = (await ctlOk(["member", "list"], at(m1))).match(/^\w+(?=, started, m3)/m);
  const moveTo = ({ peerUrl }) =>
    waitFor("the update", () => ctlOk(["member", "update", id, `--peer-urls=${peerUrl}`], at(m1)));
  const successor = await cluster.join("successor");
  await m3.stop();
  await copyInto(m3.dataDir, successor.dataDir);
  await moveTo(successor);
  successor.flags.push("--name=m3");
  successor.start();
  await put(successor, "moved");
  await expectKey(m2, "moved");
  await m2.stop();
  await put(m1, "acknowledged");
  await Promise.all([m1.kill(), successor.kill()]);
  for (const member of [m2, m3]) member.start();
  expect(await stopsWith(m3, 81)).toContain(`has moved to ${successor.peerUrl}`);
  await expectNoLeader(m2, m3);
  m1.start();
  await moveTo(m3);
  await expectKey(m2, "acknowledged");
  m3.start();
  await expectKey(m3, "acknowledged");
}, 90_000);

test.each(["stop", "kill"])(
  "a copy of a running member that is written into its files after a %s is noticed",
  async (end) => {
    const { m1, m2, m3 } = await startThree(scope);
    const identityIn = (dataDir) => readFileSync(`${dataDir}/member/identity`, "utf8");
    const backup = scope.dir("backup");
    await copyInto(m2.dataDir, backup);
    await m3.stop();
    await put(m1, "acknowledged");
    if (end === "kill") await waitFor("a new identity file", () => identityIn(m2.dataDir) !== identityIn(backup));
    await m2[end]();
    await m1.kill();
    const { ino } = statSync(`${m2.dataDir}/member/identity`);
    await copyInto(backup, m2.dataDir);
    expect(statSync(`${m2.dataDir}/member/identity`).ino).toBe(ino);
    m3.start();
    await m2.start().waitForOutput(/"awaited":"m1 /);
    await expectNoLeader(m2, m3);
    m1.start();
    await expectKey(m2, "acknowledged");
  },
  90_000,
);

test("two wiped members remember their loss while the survivor is down, until the named file is removed", async () => {
  const { m1, m2, m3 } = await startThree(scope, ["--rejoin"]);
  const wiped = [m2, m3];
  const restart = async (change, line) => {
    await Promise.all(wiped.map((member) => member.kill()));
    wiped.forEach(change);
    await Promise.all(wiped.map((member) => member.start().waitForOutput(line, 40_000)));
  };
  await restart(wipe, /waiting before this member is replaced/);
  await m1.kill();
  await restart(() => undefined, /does not answer now.*witnesses/);
  await expectNoLeader(m2, m3);
  await restart(({ process }) => rmSync(/remove (\S+witnesses)/.exec(process.output)[1]), /no answer yet from m1/);
  await restart(({ flags }) => flags.push("--bootstrap-with-majority"), /ready to serve client requests/);
  expect(await valueAt(m2, "before")).toBe("");
}, 90_000);

test("two copied directories and an empty one with --rejoin become a whole cluster", async () => {
  const { cluster, m1, m2, m3 } = await startThree(scope, ["--rejoin"]);
  await cluster.stop();
  for (const member of [m1, m2]) copyOf(member)();
  wipe(m3);
  await Promise.all([m1, m2].map((member) => member.start().waitForOutput(/"awaited":"m3 /)));
  m3.start();
  await expectKey(m3, "before");
}, 90_000);

test("members that are rebuilt one after the other with a new token wait for the last one, and form a new cluster", async () => {
  const { cluster, m1, m3 } = await startThree(scope);
  for (const member of cluster.members) {
    await member.kill();
    wipe(member);
    member.flags.push("--initial-cluster-token=second");
    member.start();
    if (member !== m3) await member.process.waitForOutput(/another --initial-cluster-token.*goes on by itself/);
  }
  await cluster.ready();
  expect(await valueAt(m1, "before")).toBe("");
}, 90_000);

test("--rejoin keeps a directory that has only a role, and the advised forced start continues with it", async () => {
  const { cluster, m1, m2, m3 } = await startThree(scope, ["--rejoin"]);
  await cluster.stop();
  wipe(m3);
  m3.flags.push(`--initial-cluster=${initialCluster([m3])}`);
  m3.start();
  await m3.ready();
  await ctlOk(["role", "add", "only-here"], at(m3));
  await m3.stop();
  for (const member of [m1, m2]) member.start();
  await m1.ready();
  m3.start();
  expect(await stopsWith(m3, 81)).toContain("start this member once with --force-new-cluster");
  await cluster.stop();
  m3.flags.push("--force-new-cluster");
  m3.start();
  await m3.ready();
  expect(await ctlOk(["role", "list"], at(m3))).toBe("only-here\n");
}, 90_000);
