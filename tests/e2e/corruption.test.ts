/** A member whose data differ from those of the others is found, and nobody writes until an operator has looked. */
import { join } from "node:path";
import { Backend } from "@quorate/backend";
import { silentLogger, utf8Encode } from "@quorate/base";
import { NodeClock, NodeDisk } from "@quorate/platform";
import { afterEach, describe, expect, test } from "vitest";
import {
  ctl,
  ctlOk,
  realBinary,
  Scope,
  ServerCluster,
  type ServerMember,
  statuses,
  waitFor,
} from "../support/index.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

/** Changes one value in the database of a stopped member. */
async function damage(member: ServerMember, key: string): Promise<void> {
  const options = { pageCacheBytesMax: 1_000_000, batchIntervalMs: 100, batchLimit: 1000, logger: silentLogger };
  const path = join(member.dataDir, "member/snap/db");
  const backend = await Backend.open(new NodeDisk(), path, { ...options, clock: new NodeClock() });
  const rows: [Uint8Array, Uint8Array][] = [];
  const bucket = utf8Encode("key");
  backend.batch.range(bucket, new Uint8Array(0), undefined, (at, row) => {
    if (Buffer.from(row).includes(key)) rows.push([at.slice(), Uint8Array.from(row)]);
  });
  const [row] = rows;
  if (row === undefined) throw new Error(`${key} is not in ${path}`);
  row[1][row[1].length - 1] = 0x21;
  backend.batch.put(bucket, ...row);
  await backend.close();
}

const haveCtl = realBinary("etcdctl-3.4") !== undefined;

/** Starts a cluster, and starts one follower again with changed data. */
async function withDamage(flags: readonly string[]): Promise<{ cluster: ServerCluster; damaged: ServerMember }> {
  const cluster = await ServerCluster.start(scope, { program: "quorate", flags });
  for (let i = 0; i < 10; i++) await ctlOk(["put", `key${i}`, "good"], { endpoints: cluster.endpoints });
  const leader = await cluster.leader();
  const damaged = cluster.members.find((member) => member !== leader) as ServerMember;
  // After the read of this check, the follower has applied all keys.
  await damaged.ready();
  await damaged.stop();
  await damage(damaged, "key5");
  damaged.start();
  return { cluster, damaged };
}

async function expectAlarm(cluster: ServerCluster, damaged: ServerMember): Promise<void> {
  const [status] = await statuses({ endpoints: [damaged.clientUrl] });
  const alarms = await waitFor("the alarm", async () => {
    const list = await ctlOk(["alarm", "list"], { endpoints: cluster.endpoints });
    return list === "" ? undefined : list;
  });
  expect(alarms).toBe(`memberID:${status?.memberId} alarm:CORRUPT \n`);
  const put = await ctl(["put", "a", "1"], { endpoints: cluster.endpoints });
  expect(put.stderr).toContain("etcdserver: corrupt cluster");
  await ctlOk(["get", "key1"], { endpoints: cluster.endpoints });
}

describe.skipIf(!haveCtl)("a member with other data", () => {
  test("is found by --corrupt-check-time", async () => {
    const { cluster, damaged } = await withDamage(["--corrupt-check-time=500ms"]);
    // With the alarm, the member never becomes healthy.
    await damaged.process.waitForOutput(/ready to serve client requests/);
    await expectAlarm(cluster, damaged);
  });

  test("is found after a compaction with the gate CompactHashCheck", async () => {
    const gate = "--feature-gates=CompactHashCheck=true";
    const { cluster, damaged } = await withDamage([gate, "--compact-hash-check-time=500ms"]);
    await damaged.ready();
    await ctlOk(["compaction", "9"], { endpoints: cluster.endpoints });
    await expectAlarm(cluster, damaged);
  });

  test("does not start with the gate InitialCorruptCheck", async () => {
    const { cluster, damaged } = await withDamage(["--feature-gates=InitialCorruptCheck=true"]);
    const { code } = await damaged.process.waitForExit(20_000);
    expect([code, damaged.process.tail()]).toEqual([1, expect.stringContaining("found data inconsistency with peers")]);
    await ctlOk(["put", "a", "1"], { endpoints: [(await cluster.leader()).clientUrl] });
  });
});
