/** `snapshot restore`: the description of a whole cluster, etcd's flags, and what is refused. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { Backend } from "@quorate/backend";
import { silentLogger, utf8Encode } from "@quorate/base";
import { NodeClock, NodeDisk } from "@quorate/platform";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { etcdutl, quorateutl, runEtcdutl, Scratch } from "../testing/utl.ts";

let scratch: Scratch;
beforeAll(() => {
  scratch = new Scratch();
});
afterAll(() => scratch.remove());
afterEach(() => void vi.useRealTimers());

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

function setClock(time: string): void {
  vi.useFakeTimers({ toFake: ["Date"], now: new Date(time) });
}

/** Prints the commands for three machines, and returns their arguments. */
async function printCommands(file: string, ...more: string[]): Promise<{ commands: string[][]; err: string }> {
  const { out, err } = await quorateutl("snapshot", "restore", file, "--cluster", threeMembers, ...more);
  return { commands: [...out.matchAll(/^ {2}quorateutl (.*)$/gm)].map(([, words = ""]) => words.split(" ")), err };
}

/** Restores one member. Returns its database, and the revision that is stored there. */
async function restoreMember(args: readonly string[] = []): Promise<{ db: string; revision: number; err: string }> {
  const dataDir = scratch.path("member");
  const { code, err } = await quorateutl(...args, "--data-dir", dataDir);
  expect(code, err).toBe(0);
  const db = join(dataDir, "member/snap/db");
  const status = await quorateutl("snapshot", "status", db, "-w", "json");
  return { db, revision: (JSON.parse(status.out) as { revision: number }).revision, err };
}

describe("snapshot restore", () => {
  test("--cluster prints a command for each machine, and these commands restore one cluster", async () => {
    const file = backup();
    setClock("2030-01-01T00:00Z");
    const plan = await quorateutl("snapshot", "restore", file, "--cluster", threeMembers);
    expect([plan.code, plan.err]).toEqual([0, ""]);
    expect(plan.out).toContain("The backup ends at 382, the cluster continues at 1893456000000000.");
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

  test("each restore gets a higher revision than the one before, whichever backup it uses", async () => {
    const older = backup();
    const newer = (await restoreMember(["snapshot", "restore", older, "--bump-revision=9", "--mark-compacted"])).db;
    let last = { db: "", revision: 0, err: "" };
    // The empty names stand for a backup of the cluster that was restored last.
    for (const [second, file] of [newer, older, older, "", older, "", "", newer].entries()) {
      setClock(`2030-01-01T00:00:0${second}Z`);
      const plan = await printCommands(file || last.db, "--skip-hash-check");
      const restored = await restoreMember(plan.commands[0]);
      expect([plan.err, restored.err]).toEqual(["", ""]);
      expect(restored.revision).toBeGreaterThan(last.revision);
      last = restored;
    }
  });

  test("printed commands give one revision at any time, and warn when they are older than an hour", async () => {
    setClock("2030-01-01T00:00Z");
    const { commands } = await printCommands(backup());
    const results = [];
    for (const [at, time] of ["2029-12-31T23:55Z", "2030-01-01T00:40Z", "2030-01-01T02:00Z"].entries()) {
      setClock(time);
      const { revision, err } = await restoreMember(commands[at]);
      results.push([revision, err]);
    }
    const revision = Date.UTC(2030, 0) * 1000;
    const old = expect.stringMatching(/^Warning: these commands were printed more than an hour ago/) as unknown;
    expect(results).toEqual([
      [revision, ""],
      [revision, ""],
      [revision, old],
    ]);
  });

  test("a printed command keeps its revision without --bump-revision, and refuses another one", async () => {
    const [command = []] = (await printCommands(backup())).commands;
    const without = command.toSpliced(command.indexOf("--bump-revision"), 2);
    expect((await restoreMember(without)).revision).toBe((await restoreMember(command)).revision);
    const changed = await quorateutl(...without, "--bump-revision=5", "--data-dir", scratch.path("changed"));
    expect([changed.code, changed.err]).toEqual([128, expect.stringContaining("was printed with --bump-revision ")]);
  });

  test.each([
    [`--cluster=${threeMembers} --name=a`, 1_000_000_382],
    [`--cluster=${threeMembers} --name=a --bump-revision=7`, 389],
    [`--cluster=${threeMembers} --name=a --bump-revision=0`, 382],
    ["--bump-revision=7 --mark-compacted", 389],
    ["--name=default", 382],
  ])("the typed options %s give revision %d, and a warning that it may be too low", async (options, revision) => {
    expect(await restoreMember(["snapshot", "restore", backup(), ...options.split(" ")])).toMatchObject({
      revision,
      err: expect.stringContaining("this command cannot ensure that the revision rises") as unknown,
    });
  });

  test("a plan warns if the clock was never set, or if the backup is ahead of it, and revisions stay safe integers", async () => {
    const bumped = ["--skip-hash-check", `--bump-revision=${2 ** 52}`, "--mark-compacted"];
    const ahead = await restoreMember(["snapshot", "restore", backup(), ...bumped]);
    for (const [time, file, revision] of [
      ["2030-01-01", ahead.db, ahead.revision],
      ["1970-01-02", backup(), 382],
    ] as const) {
      setClock(time);
      const plan = await printCommands(file, "--skip-hash-check");
      expect(plan.err).toMatch(/^Warning: the revision cannot be taken from the clock/);
      expect((await restoreMember(plan.commands[0])).revision).toBe(revision + 1_000_000_000);
    }
    for (const how of [`--cluster=${threeMembers}`, `--data-dir=${scratch.path("full")}`]) {
      const run = await quorateutl("snapshot", "restore", ahead.db, ...bumped, how);
      expect([run.code, run.err]).toEqual([128, expect.stringContaining("--bump-revision must be at most 4496")]);
    }
  });

  test("spaces, quotation marks and a carriage return in --cluster and --name give the cluster of the clean form", async () => {
    const restore = async (cluster: string, name: string): Promise<string[]> => {
      const own = ["--cluster", cluster, "--name", name, "--data-dir", scratch.path("typed")];
      return identities((await quorateutl("snapshot", "restore", backup(), ...own)).out);
    };
    const clean = await restore(threeMembers, "b");
    expect(clean).toHaveLength(4);
    expect(await restore(threeMembers.replaceAll(",", ", "), "b")).toEqual(clean);
    expect(await restore(`"${threeMembers.replaceAll("=", " = ")},"\r`, "'b'\r")).toEqual(clean);
    const split = await quorateutl("snapshot", "restore", backup(), "--cluster", ...threeMembers.split(/(?<=,)/));
    expect([split.code, split.err]).toEqual([128, expect.stringContaining("a space after a comma ends the list")]);
  });

  test("every command says that a backup is compressed, encoded or empty", async () => {
    const whole = readFileSync(backup());
    const forms = {
      "compressed with gzip": gzipSync(whole),
      "encoded with base64": whole.toString("base64"),
      empty: "",
    };
    const dataDir = scratch.path("packed");
    const restore = ["snapshot", "restore", "--data-dir", dataDir];
    const plan = ["snapshot", "restore", "--cluster", threeMembers];
    for (const [form, content] of Object.entries(forms)) {
      const file = scratch.path("packed.db");
      writeFileSync(file, content);
      for (const command of [
        restore,
        [...restore, "--skip-hash-check"],
        plan,
        ["snapshot", "status"],
        ["check"],
        ["hashkv"],
      ]) {
        const { code, err } = await quorateutl(...command, file);
        expect([code, errors(err)]).toEqual([1, [`Error: ${file} is not a database: it is ${form}`]]);
      }
    }
    expect(existsSync(dataDir)).toBe(false);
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

  test("the plan for a backup with authentication says that its users stay", async () => {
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
    expect((await quorateutl(...args)).out).toContain(
      "Authentication is enabled, with the users and passwords of the backup",
    );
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
