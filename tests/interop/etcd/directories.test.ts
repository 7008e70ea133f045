import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import {
  ctlOk,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
  statuses,
  waitFor,
} from "../../support/index.ts";
import { etcdctl, haveAllEtcds, putMany, haveCtl, quickMemberChanges, allKeys } from "./support.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

/** What each program must find in the directory. */
interface Content {
  readonly revision: number;
  readonly hash: number;
  readonly compactRevision: number;
  readonly keys: ReadonlyMap<string, string>;
  readonly members: string;
}

async function contentOf(member: ServerMember): Promise<Content> {
  const [status] = await statuses({ endpoints: [member.clientUrl] });
  const revision = status?.revision ?? 0;
  const said = await etcdctl([member], "endpoint", "hashkv", `--rev=${revision}`, "--write-out=json");
  const [{ HashKV }] = JSON.parse(said) as [{ HashKV: { hash: number; compact_revision: number } }];
  return {
    revision,
    hash: HashKV.hash,
    compactRevision: HashKV.compact_revision,
    keys: await allKeys(member, "k/"),
    members: await etcdctl([member], "member", "list"),
  };
}

/**
 * Makes all kinds of changes: enough entries for a Raft snapshot, a compaction, and a member that is added and removed.
 */
async function change(member: ServerMember, round: number): Promise<void> {
  await putMany(member, `k/${round}/`, 150, 200);
  await etcdctl([member], "del", "--prefix", `k/${round}/0001`);
  const txn = `value("k/${round}/000000") > "a"\n\nput k/txn ${round}\ndel k/${round}/000001\n\n\n`;
  await ctlOk(["txn"], { endpoints: [member.clientUrl], input: txn });
  const said = await etcdctl([member], "lease", "grant", "600").catch(() => undefined);
  const lease = said === undefined ? undefined : /lease ([0-9a-f]+) granted/.exec(said)?.[1];
  if (lease !== undefined) await etcdctl([member], "put", `k/leased/${round}`, "v", `--lease=${lease}`);
  const [status] = await statuses({ endpoints: [member.clientUrl] });
  await etcdctl([member], "put", "k/compacted-here", String(round));
  await etcdctl([member], "compaction", String((status?.revision ?? 0) + 1), "--physical");
  await putMany(member, `k/${round}-after/`, 20);
  const added = await etcdctl(
    [member],
    "member",
    "add",
    "guest",
    `--peer-urls=http://127.0.0.1:${round + 1}`,
    "--learner",
  );
  const guest = /Member\s+([0-9a-f]+) added/.exec(added)?.[1] ?? "";
  await etcdctl([member], "member", "remove", guest);
}

/** Checks the files of a stopped member with etcd's tools. */
async function checkFiles(member: ServerMember, content: Content, round: number, clean: boolean): Promise<void> {
  const db = join(member.dataDir, "member/snap/db");
  const bbolt = realBinary("bbolt");
  if (bbolt !== undefined) {
    const { code, stdout, stderr } = await runProgram(bbolt, ["check", db]);
    expect([code, stdout], `${member.program} left this: ${stderr.slice(0, 1_000)}`).toEqual([0, "OK\n"]);
  }
  const dump = realBinary("etcd-dump-logs");
  if (dump !== undefined) {
    const { code, stdout, stderr } = await runProgram(dump, ["-start-index", "1", member.dataDir]);
    expect(code, stderr).toBe(0);
    // Start at the first entry: the newest snapshot may be later than the last removal.
    expect(stdout.match(/ConfChangeRemoveNode id=/g)).toHaveLength(round + 1);
  }
  // etcdutl 3.6 panics if a key has a lease.
  const utl = realBinary("etcdutl-3.7");
  if (utl === undefined || !clean) return;
  const hashed = await runProgram(utl, ["hashkv", db, "-w", "json"]);
  expect(JSON.parse(hashed.stdout), hashed.stderr).toMatchObject({
    hash: content.hash,
    hashRevision: content.revision,
    compactRevision: content.compactRevision,
  });
  const status = await runProgram(utl, ["snapshot", "status", db, "-w", "json"]);
  expect(JSON.parse(status.stdout), status.stderr).toMatchObject({ revision: content.revision });
}

/** Runs several programs, one after the other, with the same data directory. */
async function runPrograms(chain: readonly string[]): Promise<void> {
  const cluster = await ServerCluster.create(scope, {
    program: chain[0] as string,
    members: 1,
    flags: [quickMemberChanges, "--snapshot-count=60"],
  });
  const member = cluster.members[0] as ServerMember;
  let before: Content | undefined;
  for (const [round, program] of chain.entries()) {
    member.program = program;
    member.start();
    await member.ready();
    if (before !== undefined) {
      const wanted = before;
      const found = await contentOf(member);
      expect({ ...found, hash: 0, compactRevision: 0 }).toEqual({ ...wanted, hash: 0, compactRevision: 0 });
      // Wait for a compaction that the kill has interrupted.
      await waitFor("the hash to be the same", async () => {
        const { hash, compactRevision } = await contentOf(member);
        return hash === wanted.hash && compactRevision === wanted.compactRevision;
      });
    }
    await change(member, round);
    before = await contentOf(member);
    // Every second time, stop the program regularly. Only then, the database has all changes, as the tools need.
    const clean = round % 2 === 1;
    await (clean ? member.stop() : member.kill());
    await checkFiles(member, before, round, clean);
  }
}

describe.skipIf(!haveCtl || !haveAllEtcds)("data directories of several programs", () => {
  test("a data directory moves from etcd 3.4 to Quorate, etcd 3.6 and back to Quorate", () =>
    runPrograms(["etcd-3.4", "quorate", "etcd-3.6", "quorate"]));

  test("a data directory moves from etcd 3.5 to Quorate and etcd 3.7", () =>
    runPrograms(["etcd-3.5", "quorate", "etcd-3.7"]));

  test("a data directory with few entries moves from etcd 3.4 over Quorate to etcd 3.7", async () => {
    const cluster = await ServerCluster.create(scope, { program: "etcd-3.4", members: 1 });
    const member = cluster.members[0] as ServerMember;
    for (const program of ["etcd-3.4", "quorate", "etcd-3.7"]) {
      member.program = program;
      member.start();
      await member.ready();
      await etcdctl([member], "put", program, "v");
      // etcd 3.7 accepts only clusters of version 3.6 or later.
      if (program === "quorate") await member.process.waitForOutput(/saved snapshot/);
      await member.stop();
    }
  });

  test("a data directory moves between Quorate and etcd 3.6 and 3.7", () =>
    runPrograms(["quorate", "etcd-3.6", "quorate", "etcd-3.7", "quorate", "etcd-3.7"]));
});
