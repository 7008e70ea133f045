/** Real members with disks that hang or are full: what clients, the status and both doctors see. */
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import { ctl, ctlOk, ownBinary, realBinary, runProgram, type ServerMember, waitFor } from "../support/index.ts";
import { canTrace, delayReads, delaySyncs, failSyncs } from "./slow-fsyncs.ts";
import { doctor, doctorOfDirectories, expectHealthy, kinds, metricOf, shared, startCluster } from "./support.ts";

const long = { timeout: 150_000 };
const forEverMs = 600_000;
const electionMs = 1000;

const at = ({ clientUrl }: ServerMember) => ({ program: ownBinary("quoratectl"), endpoints: [clientUrl] });
const keysAt = ({ clientUrl }: ServerMember) =>
  clientOfTest({ endpoints: [clientUrl], followMembers: false, timeoutMs: 20_000 }).keyspace("");
const liveness = async ({ clientUrl }: ServerMember) => (await fetch(`${clientUrl}/livez`)).status;

/** Opens a watch over JSON that requires a leader. Its text arrives when the member ends it. */
async function openWatch({ clientUrl }: ServerMember) {
  const body = JSON.stringify({ create_request: { key: btoa("k") } });
  const headers = { "grpc-metadata-hasleader": "true" };
  const response = await fetch(`${clientUrl}/v3/watch`, { method: "POST", body, headers });
  return { text: response.text().catch(String) };
}

describe.skipIf(!canTrace)("a disk that hangs", () => {
  const started = shared((scope) => startCluster({ program: "quorate", syncs: true }, scope));

  test.each(["follower", "leader"])("a %s with a hung disk sends its clients away, and returns", long, async (role) => {
    const { cluster, trio } = started();
    const leader = await cluster.leader();
    const [follower, well] = trio.filter((member) => member !== leader);
    const hung = role === "leader" ? leader : follower;
    const watch = await openWatch(hung);
    const command = ownBinary("quoratectl");
    const watcher = scopeOfTest().spawn({
      name: "watch",
      command,
      args: ["--endpoints", `${hung.clientUrl},${well.clientUrl}`, "watch", "k", "--rev=1"],
    });
    await keysAt(well).put("k", `before ${role}`);
    await watcher.waitForOutput(new RegExp(`before ${role}`));

    const strace = await delaySyncs(hung, forEverMs);
    await keysAt(well).put("k", `during ${role}`);
    expect(await watch.text).toContain("etcdserver: server stopped");
    await watcher.waitForOutput(new RegExp(`during ${role}`));
    expect([await liveness(hung), await liveness(well)]).toEqual([503, 200]);
    if (realBinary("etcdctl-3.6") !== undefined)
      await ctlOk(["put", "k", "v"], { program: "etcdctl-3.6", endpoints: [hung.clientUrl, well.clientUrl] });

    const named = `its disk hangs: a sync in ${hung.dataDir}/member/wal has lasted`;
    expect(await ctlOk(["member", "status"], at(well))).toContain(`${hung.name} is stalled: ${named}`);
    if (role === "follower") {
      expect((await ctl(["get", "k"], at(hung))).stderr).toContain(named);
      const report = await doctor(cluster.endpoints);
      expect(report.names).toEqual(["no-tolerance", `member-stalled ${hung.name}`]);
      expect(report.find("member-stalled").evidence[0]).toContain(named);
    }

    await strace.kill();
    await hung.ready();
    await keysAt(hung).put("k", "after");
    expect(await ctlOk(["member", "status"], at(well))).toContain("Healthy voters: 3 of 3.");
  });

  test("members keep their clients while the disks of all hang", long, async () => {
    const { trio } = started();
    const watches = await Promise.all(trio.map(openWatch));
    const straces = await Promise.all(trio.map((member) => delaySyncs(member, forEverMs)));
    const put = keysAt(trio[0]).put("k", "all").catch(String);
    for (const member of trio)
      await waitFor("a stall", async () => (await metricOf(member, /^quorate_disk_stalled/)) === 1);
    await put;
    expect(await Promise.all(trio.map(liveness))).toEqual([200, 200, 200]);
    expect(await Promise.race([...watches.map(({ text }) => text), Promise.resolve("open")])).toBe("open");
    await Promise.all(straces.map((strace) => strace.kill()));
    await keysAt(trio[1]).put("k", "after");
  });

  test.skipIf(kinds.length < 2)("the status and doctor find a member of etcd whose disk hangs", long, async () => {
    const { cluster, trio } = await startCluster({ program: kinds[1], syncs: true });
    const leader = await cluster.leader();
    const [hung] = trio.filter((member) => member !== leader);
    await delaySyncs(hung, forEverMs);
    // etcd applies an entry before its fsync if the entry arrives as committed. Only the next one has to wait.
    await keysAt(leader).put("k", "v");
    await waitFor("the member to fall behind", async () => {
      const { revision } = await keysAt(leader).put("k", "v");
      return revision - (await metricOf(hung, /^etcd_debugging_mvcc_current_revision/)) >= 10;
    });
    const status = await ctlOk(["member", "status"], at(leader));
    expect(status).toContain("Healthy voters: 2 of 3.");
    expect(status).toMatch(new RegExp(`${hung.name} is stalled: .*its disk hangs`));
    expect((await doctor(cluster.endpoints)).find("member-lagging")).toMatchObject({
      subject: hung.name,
      evidence: [expect.stringContaining("its disk hangs")],
    });
  });
});

test.skipIf(!canTrace)("a leader stays while its disk is slow to read for a backup or a new member", long, async () => {
  const flags = ["--snapshot-count=5", "--snapshot-catchup-entries=1"];
  const { cluster } = await startCluster({ program: "quorate", flags });
  const leader = await cluster.leader();
  const keys = keysAt(leader);
  for (let i = 0; i < 20; i++) await keys.put("k", "v");
  const learner = await cluster.join();
  await waitFor("the addition", () =>
    ctlOk(["member", "add", learner.name, "--learner", `--peer-urls=${learner.peerUrl}`], at(leader)),
  );
  const delayMs = 4 * electionMs;
  await delayReads(leader, delayMs);
  const changes = () => metricOf(leader, /^etcd_server_leader_changes_seen_total/);
  const before = await changes();
  const startedMs = performance.now();
  await ctlOk(["snapshot", "save", `${scopeOfTest().dir("backup")}/db`], at(leader));
  expect(await changes()).toBe(before);
  await learner.start().waitForOutput(/applied snapshot/);
  expect(await changes()).toBe(before);
  expect(performance.now() - startedMs).toBeGreaterThan(2 * delayMs);
});

test.skipIf(!canTrace)("after an I/O error, the last line of the log names it", long, async () => {
  const { cluster } = await startCluster({ program: "quorate", syncs: true });
  const leader = await cluster.leader();
  await failSyncs(leader);
  await ctl(["put", "k", "v"], at(leader));
  expect(await leader.process.waitForExit()).toMatchObject({ code: 1 });
  expect(leader.process.logLines().at(-1)?.["error"]).toMatch(/member\/wal.*(EIO|input\/output error)/);
});

test("both doctors see a disk fill up, and its member names the remedy and loses nothing", long, async ({ skip }) => {
  const scope = scopeOfTest();
  const dir = scope.dir("disk");
  const mounted = await runProgram("mount", ["-t", "tmpfs", "-o", "size=250m", "tmpfs", dir]).catch(() => undefined);
  if (mounted?.code !== 0) skip("this user cannot mount a file system");
  scope.defer(() => void execFileSync("umount", ["-l", dir]));
  const { cluster, trio, etcd } = await startCluster({ program: "quorate", members: 1, dir }, scope);
  const [member] = trio;
  expect((await doctor(cluster.endpoints)).names).toEqual(["disk-nearly-full m1"]);
  const fill = () => expect(() => writeFileSync(`${dir}/other`, Buffer.alloc(270e6), { flag: "a" })).toThrow("ENOSPC");
  fill();
  await waitFor("the metric", async () => (await metricOf(member, /^quorate_disk_free_bytes/)) === 0);
  expect((await doctor(cluster.endpoints)).names).toEqual(["disk-full m1"]);

  const keys = etcd.keyspace("");
  const value = "v".repeat(1e6);
  let acknowledged = 0;
  while (member.process.exit === undefined) {
    if (await keys.put(`k${acknowledged}`, value, { timeoutMs: 3000 }).catch(() => false)) acknowledged += 1;
  }
  expect(member.process.exit).toMatchObject({ code: 1 });
  expect(member.process.tail()).toMatch(/no space left on device.*Delete nothing in the folder member/);
  fill();
  expect((await doctorOfDirectories(member.dataDir)).names).toEqual([`disk-full ${member.dataDir}`]);

  rmSync(`${dir}/other`);
  execFileSync("mount", ["-o", "remount,size=1g", dir]);
  member.start();
  await member.ready();
  expect((await keys.get(`k${acknowledged - 1}`))?.value).toHaveLength(value.length);
  await expectHealthy(cluster.endpoints);
});
