/** A restored database next to a WAL that was not written with it. Real tools restore it, and real servers write the WAL. */
import { copyFileSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { buildRelease, hasRelease, previousRelease } from "../releases/program.ts";
import {
  ctlOk,
  etcdVersions,
  ownBinary,
  pause,
  realBinary,
  runProgram,
  ServerCluster,
  serverCommand,
} from "../support/index.ts";

const slow = { timeout: 120_000 };
const refusal = /comes from a restore or from another cluster, and the log in \S+ was not written with it/;
const utl = (...args: string[]) => runProgram(ownBinary("quorateutl"), args);
const toolOf = (server: string): string | undefined =>
  server === "quorate"
    ? ownBinary("quorateutl")
    : realBinary(server === "etcd-3.4" ? "etcdctl-3.4" : server.replace("etcd", "etcdutl"));

/** A stopped member with the keys `saved` and `later`, and a snapshot that has only `saved`. */
async function memberOf(program: string, tool: string, { hasWalDir = false } = {}) {
  const scope = scopeOfTest();
  const walDir = join(scope.dir("volume"), "wal");
  const flags = ["--heartbeat-interval=20", "--election-timeout=200", ...(hasWalDir ? [`--wal-dir=${walDir}`] : [])];
  const [member] = (await ServerCluster.start(scope, { program, members: 1, flags })).members;
  const ctl = (line: string) => ctlOk(line.split(" "), { endpoints: [member.clientUrl] });
  const snapshot = join(scope.dir(), "snapshot.db");
  for (const line of ["put saved 1", `snapshot save ${snapshot}`, "put later 1"]) await ctl(line);
  await member.stop();
  const restore = async (dataDir = join(scope.dir(), "spare")): Promise<string> => {
    const own = member.flags.filter((flag) =>
      /^--(name|initial-cluster(-token)?|initial-advertise-peer-urls)=/.test(flag),
    );
    const args = ["snapshot", "restore", snapshot, `--data-dir=${dataDir}`, ...own];
    expect(await runProgram(toolOf(tool) ?? "", args)).toMatchObject({ code: 0 });
    return `${dataDir}/member/snap/db`;
  };
  const run = async (next: string, ...more: string[]): Promise<void> => {
    const usual = member.flags;
    Object.assign(member, { program: next, flags: [...usual, ...more] });
    member.start();
    member.flags = usual;
    await member.ready();
  };
  return {
    member,
    walDir,
    ctl,
    run,
    restore,
    database: `${member.dataDir}/member/snap/db`,
    keys: async () => (await ctl("get --prefix --keys-only ")).split(/\s+/).filter(Boolean),
    restoreWhole: async (): Promise<void> => {
      rmSync(member.dataDir, { recursive: true });
      await restore(member.dataDir);
    },
    /** Returns what the start and `quorate check` both say. */
    refused: async (pattern: RegExp): Promise<void> => {
      for (const args of [member.flags, member.flags, ["check", ...member.flags]]) {
        const { code, stdout, stderr } = await runProgram(ownBinary("quorate"), args, { timeoutMs: 15_000 });
        expect(stdout + stderr).toMatch(pattern);
        expect(code).toBe(1);
      }
    },
  };
}

const pairs = [
  ["quorate", "quorate"],
  ...etcdVersions.flatMap((etcd) => [
    ["quorate", etcd],
    [etcd, etcd],
    [etcd, "quorate"],
  ]),
];

describe.each(pairs)("a WAL of %s, and the restore of %s", (program, tool) => {
  const isMissing = serverCommand(program) === undefined || toolOf(tool) === undefined;

  test.skipIf(isMissing)(
    "the restored database is refused, and without a database the WAL rebuilds all keys",
    slow,
    async () => {
      const { member, database, restore, refused, run, keys } = await memberOf(program, tool);
      copyFileSync(await restore(), database);
      await refused(refusal);
      expect((await utl("doctor", member.dataDir)).stdout).toContain("database-foreign");
      rmSync(database);
      await run("quorate");
      expect(await keys()).toEqual(["later", "saved"]);
    },
  );

  test.skipIf(isMissing).each(["stop", "kill"] as const)(
    "the restored database is refused in a cluster that was restored before, after a %s",
    slow,
    async (end) => {
      const { member, database, restore, restoreWhole, refused, run, ctl, keys } = await memberOf(program, tool);
      await restoreWhole();
      await run(program);
      await ctl("put second 1");
      await member[end]();
      renameSync(database, `${database}.former`);
      copyFileSync(await restore(), database);
      await refused(refusal);
      renameSync(`${database}.former`, database);
      await run("quorate");
      expect(await keys()).toEqual(["saved", "second"]);
    },
  );

  test.skipIf(isMissing)("a restored member starts after it was killed before its first commit", slow, async () => {
    const { member, restoreWhole, run, ctl, keys } = await memberOf(program, tool);
    await restoreWhole();
    await run(program, "--backend-batch-interval=1h");
    await ctl("put second 1");
    await member.kill();
    await run("quorate");
    expect(await keys()).toEqual(["saved", "second"]);
  });

  test.skipIf(isMissing)("a restored member starts after it has only granted a lease", slow, async () => {
    const { member, restoreWhole, run, ctl } = await memberOf(program, tool);
    await restoreWhole();
    await run(program);
    await ctl("lease grant 600");
    await member.stop();
    await run("quorate");
    expect(await ctl("lease list")).toContain("found 1 leases");
  });

  test.skipIf(isMissing)("a restored member starts after requests that have changed no key", slow, async () => {
    const { member, restoreWhole, run, ctl, keys } = await memberOf(program, tool);
    await restoreWhole();
    await run(program);
    const input = 'mod("saved") = "0"\n\nput saved 2\n\n\n';
    expect(await ctlOk(["txn"], { endpoints: [member.clientUrl], input })).toContain("FAILURE");
    await expect(ctl("put second 1 --lease=7")).rejects.toThrow("lease not found");
    await member.stop();
    expect((await utl("doctor", member.dataDir)).stdout).not.toContain("database-foreign");
    await run("quorate");
    expect(await keys()).toEqual(["saved"]);
  });
});

test.for(["etcd-3.6", "the previous release"])(
  "%s opens a restored WAL that this release has bound",
  slow,
  async (other, { skip }) => {
    const isEtcd = other.startsWith("etcd");
    if (isEtcd ? serverCommand(other) === undefined : !hasRelease(previousRelease)) skip();
    const program = isEtcd ? other : await buildRelease(scopeOfTest(), previousRelease);
    const { member, restoreWhole, run, ctl, keys } = await memberOf("quorate", "quorate");
    await restoreWhole();
    for (const [at, next] of ["quorate", program, "quorate"].entries()) {
      await run(next);
      await ctl(`put k${at} 1`);
      if (at < 2) await member.stop();
    }
    expect(await keys()).toEqual(["k0", "k1", "k2", "saved"]);
  },
);

test("a restore without --wal-dir is refused until its WAL has replaced the old one", slow, async () => {
  const { member, walDir, restoreWhole, refused, run, keys } = await memberOf("quorate", "quorate", {
    hasWalDir: true,
  });
  const inner = `${member.dataDir}/member/wal`;
  await restoreWhole();
  await refused(/was not written with it.*the log of the restore lies in \S+\/member\/wal; move the files/);
  renameSync(walDir, `${walDir}.old`);
  await refused(/the log lies in \S+\/member\/wal, because the restore ran without --wal-dir; move its files/);
  const { stdout } = await utl("doctor", member.dataDir, "--wal-dir", walDir);
  expect(stdout).toContain("log-misplaced");
  expect(stdout).not.toContain("salvage");
  expect(await runProgram("sh", ["-c", /mkdir -p .*/.exec(stdout)?.[0] ?? "false"])).toMatchObject({ code: 0 });
  expect(readdirSync(inner)).toEqual([]);
  await run("quorate");
  expect(await keys()).toEqual(["saved"]);
});

/** Two machines that run `quorate start`, and the output of their `quorate init`. */
async function initialized(...flags: string[]) {
  const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", members: 2 });
  const line = [`--peers=${cluster.members.map(({ peerUrl }) => new URL(peerUrl).host).join()}`, "--insecure"];
  for (const member of cluster.members) {
    const own = member.flags.filter((flag) => /^--(name|data-dir|listen-\w+-urls)=/.test(flag));
    member.flags = ["start", ...line, ...own];
    member.start();
  }
  const { code, stdout, stderr } = await runProgram(ownBinary("quorate"), ["init", ...line, ...flags], {
    timeoutMs: 60_000,
  });
  expect(code, stderr).toBe(0);
  const { endpoints } = cluster;
  const ctl = (words: string) => ctlOk(words.split(" "), { program: ownBinary("quoratectl"), endpoints });
  return { cluster, printed: stdout, ctl };
}

test(
  "quorate start does not repair a restored database, and its advice restores the cluster with its settings",
  slow,
  async () => {
    const scope = scopeOfTest();
    const [backup, spare] = ["backup.db", "spare"].map((name) => join(scope.dir(), name));
    const old = await initialized();
    await old.ctl("cluster set replace-after=never compact-near-quota=off");
    await old.ctl("put k saved");
    const [first, second] = old.cluster.members;
    await ctlOk(["get", "k"], { endpoints: [first.clientUrl] });
    await ctlOk(["snapshot", "save", backup], { endpoints: [first.clientUrl] });
    await second.stop();
    await utl("snapshot", "restore", backup, `--data-dir=${spare}`);
    copyFileSync(`${spare}/member/snap/db`, `${second.dataDir}/member/snap/db`);
    await second.start().waitForOutput(/was not written with it.*quorate init --from/);
    expect([(await second.process.waitForExit()).code, readdirSync(second.dataDir)]).toEqual([1, ["member"]]);
    await first.kill();

    const { cluster, printed, ctl } = await initialized("--from", backup);
    expect(printed).toContain("The cluster keeps replace-after=never compact-near-quota=off.");
    expect(printed).not.toContain("compacts its oldest revisions");
    expect(await ctl("cluster get")).toMatch(/replace-after\W+never[^]*compact-near-quota\W+off/);
    // The revision comes from the clock, so a watch may start in the future.
    const { revision } = JSON.parse(await ctl("get k -w json")).header;
    const args = [`--endpoints=${cluster.endpoints.join()}`, "watch", "k", `--rev=${revision + 2}`];
    const watch = scope.spawn({ name: "watch", command: ownBinary("quoratectl"), args });
    await pause(2000);
    for (const value of ["skipped", "seen"]) await ctl(`put k ${value}`);
    await watch.waitForOutput(/^PUT\nk\nseen/);
  },
);

test("the memory of the tools and of a start does not grow with applied entries", { timeout: 300_000 }, async ({
  skip,
}) => {
  const benchmark = realBinary("benchmark");
  if (benchmark === undefined || process.platform !== "linux" || serverCommand("etcd-3.7") === undefined)
    skip("a program is missing");
  const scope = scopeOfTest();
  const [member] = (await ServerCluster.start(scope, { program: "etcd-3.7", members: 1 })).members;
  const endpoints = [member.clientUrl];
  for (let round = 1; round <= 20; round++) {
    const load = ["--total=20", "--val-size=1000000", "--key-space-size=1"];
    await runProgram(benchmark, [`--endpoints=${member.clientUrl}`, "put", ...load]);
    await ctlOk(["compact", "--physical", `${20 * round + 1}`], { endpoints });
  }
  await ctlOk(["defrag"], { endpoints });
  await member.stop();
  const printsPeak = `--import=data:text/javascript,import { readFileSync as read } from "node:fs"; process.on("exit", () => console.error(read("/proc/self/status", "utf8")))`;
  const peakIn = (status: string): number => Number(/VmHWM:\s*(\d+)/.exec(status)?.[1]);
  // The WAL has 400 MB.
  const kibMax = 250 * 1024;
  const database = `${member.dataDir}/member/snap/db`;
  for (const args of [
    ["snapshot", "status", database],
    ["snapshot", "restore", database, "--skip-hash-check", `--data-dir=${scope.dir()}`],
    ["doctor", member.dataDir],
    ["salvage", join(scope.dir(), "salvaged.db"), `--database=${database}`, `--wal-dir=${member.dataDir}/member/wal`],
  ]) {
    const { code, stderr } = await runProgram(process.execPath, [printsPeak, ownBinary("quorateutl"), ...args]);
    expect(code, stderr).toBe(0);
    expect(peakIn(stderr), args.join(" ")).toBeLessThan(kibMax);
  }
  member.program = "quorate";
  const { pid } = member.start();
  await member.ready();
  expect(peakIn(readFileSync(`/proc/${pid}/status`, "utf8"))).toBeLessThan(kibMax);
});
