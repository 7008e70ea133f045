/** `snapshot restore`: the description of a whole cluster, etcd's flags, and what is refused. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Backend } from "@quorate/backend";
import { silentLogger, utf8Encode } from "@quorate/base";
import { NodeClock, NodeDisk } from "@quorate/platform";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { etcdutl, golden, quorateutl, runEtcdutl, Scratch } from "../testing/utl.ts";

let scratch: Scratch;
beforeAll(() => {
  scratch = new Scratch();
});
afterAll(() => scratch.remove());

const threeMembers = "a=http://127.0.0.1:12380,b=http://127.0.0.1:22380,c=http://127.0.0.1:32380";
const backup = (): string => scratch.snapshot("etcd-3.6/final.snapshot.db.gz");
/** The errors, without the flags that Quorate names behind some of them. */
const errors = (text: string): string[] =>
  text
    .split("\n")
    .filter((line) => line.startsWith("Error: "))
    .map((line) => line.replace(/ \(--[^)]*\)$/, ""));
/** The lines that name the cluster and its members. */
const identities = (text: string): string[] => text.split("\n").filter((line) => /^(Cluster|Member) /.test(line));

describe("snapshot restore", () => {
  test("--cluster prints a command for each machine, and these commands restore one cluster", async () => {
    const file = backup();
    const plan = await quorateutl("snapshot", "restore", file, "--cluster", threeMembers);
    expect([plan.code, plan.err]).toEqual([0, ""]);
    expect(plan.out).toContain("The backup ends at 382, the cluster continues at 1000000382.");
    expect(identities(plan.out)).toHaveLength(4);
    const commands = [...plan.out.matchAll(/^ {2}quorateutl (.*)$/gm)].map(([, words = ""]) => words.split(" "));
    expect(commands).toHaveLength(3);
    for (const command of commands) {
      const dataDir = scratch.path("restored");
      const run = await quorateutl(...command, "--data-dir", dataDir);
      expect([run.code, run.err]).toEqual([0, ""]);
      expect(identities(run.out)).toEqual(identities(plan.out));
      expect(readdirSync(dataDir)).toEqual(["member"]);
    }
  });

  test("a machine with another backup is refused, and so is a plan with a data directory", async () => {
    const plan = await quorateutl("snapshot", "restore", backup(), "--cluster", threeMembers);
    const token = /--initial-cluster-token (\S+)/.exec(plan.out)?.[1] ?? "";
    const other = scratch.snapshot("etcd-3.5/final.snapshot.db.gz");
    const dataDir = scratch.path("other");
    const how = ["--cluster", threeMembers, "--data-dir", dataDir];
    const restored = ["--name", "a", "--initial-cluster-token", token];
    expect((await quorateutl("snapshot", "restore", other, ...how, ...restored)).err).toContain("is not the backup");
    expect((await quorateutl("snapshot", "restore", other, ...how)).err).toContain(
      "--data-dir has no effect without --name",
    );
    expect(existsSync(dataDir)).toBe(false);
    const walDir = `${dataDir}/member/wal/`;
    const run = await quorateutl("snapshot", "restore", backup(), ...how, ...restored, "--wal-dir", walDir);
    expect([run.code, run.err]).toEqual([0, ""]);
  });

  test("two plans for the same backup describe different clusters", async () => {
    const file = backup();
    const plans = [1, 2].map(() => quorateutl("snapshot", "restore", file, "--cluster", threeMembers));
    const [first, second] = await Promise.all(plans);
    expect(identities(first?.out ?? "")[0]).not.toBe(identities(second?.out ?? "")[0]);
  });

  test("machines that restore with --name and no token get the same cluster ID, also if they list the members in another order", async () => {
    const file = backup();
    const other = threeMembers.split(",").reverse().join();
    const dirs = [scratch.path("a.etcd"), scratch.path("b.etcd")];
    const first = await quorateutl(
      "snapshot",
      "restore",
      file,
      "--cluster",
      threeMembers,
      "--name",
      "a",
      "--data-dir",
      dirs[0] ?? "",
    );
    const second = await quorateutl(
      "snapshot",
      "restore",
      file,
      "--cluster",
      other,
      "--name",
      "b",
      "--data-dir",
      dirs[1] ?? "",
    );
    expect([first.code, second.code]).toEqual([0, 0]);
    expect(identities(second.out)[0]).toBe(identities(first.out)[0]);
    expect(first.out).toMatch(/^Restored member a to .*\n/);
  });

  test.each([
    ["", "--cluster is empty"],
    ["a", "--cluster: "],
    ["a=http://127.0.0.1:1,b=http://127.0.0.1:1", "http://127.0.0.1:1"],
    [
      "a=http://127.0.0.1:1 --initial-cluster a=http://127.0.0.1:1",
      "--cluster already describes all members; remove --initial-cluster",
    ],
    ["a=http://127.0.0.1:1 --name b", '--cluster has no member named "b"'],
    ["a=http://127.0.0.1:1 --name a --bump-revision 5 --mark-compacted=false", "--mark-compacted required"],
    ["a=http://127.0.0.1:1 --name a --bump-revision 9007199254740991", "--bump-revision must be at most"],
  ])("--cluster %j is refused and nothing is written", async (text, message) => {
    const dataDir = scratch.path("refused");
    const run = await quorateutl(
      "snapshot",
      "restore",
      backup(),
      "--cluster",
      ...text.split(" "),
      "--data-dir",
      dataDir,
    );
    expect(run.code).not.toBe(0);
    expect(run.err).toContain(message);
    expect(existsSync(dataDir)).toBe(false);
  });

  test("a truncated, modified or unfinished backup is refused and nothing is written", async () => {
    const whole = readFileSync(backup());
    const modified = Buffer.from(whole);
    modified[50_000] = (modified[50_000] ?? 0) ^ 1;
    const damaged = {
      truncated: whole.subarray(0, 40_000),
      modified,
      withoutHash: whole.subarray(0, whole.length - 32),
    };
    for (const [name, bytes] of Object.entries(damaged)) {
      const file = scratch.path(name);
      writeFileSync(file, bytes);
      const dataDir = scratch.path("refused");
      const run = await quorateutl("snapshot", "restore", file, "--data-dir", dataDir);
      const expected = name === "modified" ? "expected sha256 [" : "snapshot missing hash but --skip-hash-check=false";
      expect([run.code, run.err], name).toEqual([1, expect.stringContaining(`Error: ${expected}`)]);
      expect(existsSync(dataDir), name).toBe(false);
    }
  });

  test("the plan for a backup with authentication says that only etcd can start with it", async () => {
    const file = join(scratch.dataDir("etcd-3.6/single.data.tar.gz"), "member/snap/db");
    const args = ["snapshot", "restore", file, "--skip-hash-check", "--cluster", threeMembers];
    expect((await quorateutl(...args)).out).not.toContain("authentication");
    const backend = await Backend.open(new NodeDisk(), file, {
      clock: new NodeClock(),
      logger: silentLogger,
      pageCacheBytesMax: 1_000_000,
      batchIntervalMs: 1000,
      batchLimit: 1000,
    });
    backend.batch.put(backend.bucket(utf8Encode("auth")), utf8Encode("authEnabled"), Uint8Array.of(1));
    await backend.close();
    expect((await quorateutl(...args)).out).toContain("members of Quorate refuse to start with it");
  });

  test("--skip-hash-check restores a copied database file", async () => {
    const file = join(scratch.dataDir("etcd-3.6/single.data.tar.gz"), "member/snap/db");
    const dataDir = scratch.path("restored");
    const run = await quorateutl("snapshot", "restore", file, "--data-dir", dataDir, "--skip-hash-check");
    expect([run.code, readdirSync(join(dataDir, "member"))]).toEqual([0, ["snap", "wal"]]);
  });

  test("with etcd's flags, one member and the default token give a warning", async () => {
    const one = await quorateutl("snapshot", "restore", backup(), "--data-dir", scratch.path("one"));
    expect(one.err).toContain("Warning: this makes a cluster with one member.");
    const own = ["--name", "a", "--initial-advertise-peer-urls", "http://127.0.0.1:12380"];
    const args = ["snapshot", "restore", backup(), "--initial-cluster", threeMembers, ...own];
    const three = await quorateutl(...args, "--data-dir", scratch.path("three"));
    expect(three.err).toContain("Warning: this cluster gets the default token.");
    const named = await quorateutl(...args, "--data-dir", scratch.path("named"), "--initial-cluster-token", "t");
    expect([named.code, named.err.includes("Warning")]).toEqual([0, false]);
    const repeated = "a=http://127.0.0.1:12380,a=http://127.0.0.1:22380";
    const twice = await quorateutl("snapshot", "restore", backup(), "--cluster", repeated);
    expect(twice.err).toContain("Warning: the name a appears more than once.");
  });

  test.skipIf(!existsSync(etcdutl("3.6")))(
    "a token gives the same IDs as in etcdutl 3.6, also an empty one",
    async () => {
      const ids = (text: string): string[] => text.match(/"(cluster-id|added-peer-id)": "[0-9a-f]+"/g) ?? [];
      for (const token of [[], ["--initial-cluster-token="], ["--initial-cluster-token", "é "]]) {
        const args = ["snapshot", "restore", backup(), ...token, "--data-dir"];
        const ours = await quorateutl(...args, scratch.path("ours"));
        expect(ids(ours.err)).toHaveLength(2);
        expect(ids(ours.err)).toEqual(ids(runEtcdutl("3.6", [...args, scratch.path("theirs")]).err));
      }
    },
  );

  test.skipIf(!existsSync(etcdutl("3.6")))("etcd's flags give the same refusals as etcdutl 3.6", async () => {
    const file = backup();
    const full = scratch.dataDir("etcd-3.6/single.data.tar.gz");
    const free = scratch.path("free");
    const sameUrl = "default=http://127.0.0.1:1,b=http://127.0.0.1:1";
    const cases = [
      ["nofile"],
      [],
      [file, "--data-dir", full],
      [file, "--data-dir", free, "--wal-dir", full],
      [file, "--data-dir", free, "--bump-revision", "5"],
      [file, "--data-dir", free, "--mark-compacted"],
      [file, "--data-dir", free, "--name", "x"],
      [file, "--data-dir", free, "--initial-advertise-peer-urls", "http://127.0.0.1:5"],
      [file, "--data-dir", free, "--initial-cluster", sameUrl, "--initial-advertise-peer-urls", "http://127.0.0.1:1"],
    ];
    for (const words of cases) {
      const args = ["snapshot", "restore", ...words];
      const ours = await quorateutl(...args);
      expect(existsSync(free), words.join(" ")).toBe(false);
      const theirs = runEtcdutl("3.6", args);
      expect([ours.code, errors(ours.err)], words.join(" ")).toEqual([theirs.code, errors(theirs.err)]);
    }
  });
});
