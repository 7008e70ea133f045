/** `hashkv`, `defrag` and `migrate` on data of real etcd, compared with etcdutl where it is installed. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { silentLogger } from "@quorate/base";
import { Backend } from "@quorate/backend";
import { NodeClock, NodeDisk } from "@quorate/platform";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { etcdutl, golden, quorateutl, runEtcdutl, Scratch } from "../testing/utl.ts";

const versions = ["3.4", "3.5", "3.6", "3.7"] as const;
let scratch: Scratch;
beforeAll(() => {
  scratch = new Scratch();
});
afterAll(() => scratch.remove());

/** The lines for the user, without log lines. */
const errors = (text: string): string[] => text.split("\n").filter((line) => line.startsWith("Error: "));

describe("quorateutl on data of real etcd", () => {
  test.each(versions)(
    "hashkv prints the hash in the manifest of etcd %s and does not change the file",
    async (version) => {
      const file = join(scratch.dataDir(`etcd-${version}/single.data.tar.gz`), "member/snap/db");
      const before = readFileSync(file);
      const { stages } = JSON.parse(readFileSync(join(golden, `etcd-${version}/single.manifest.json`), "utf8")) as {
        stages: { hashkv: { revision?: number; hash: number; compact_revision: number }[] }[];
      };
      const { code, out, err } = await quorateutl("hashkv", file, "-w", "json");
      const found = JSON.parse(out) as { hash: number; compactRevision: number };
      const last = stages.at(-1)?.hashkv.map(({ hash }) => hash) ?? [];
      expect([code, err, last.includes(found.hash)]).toEqual([0, "", true]);
      expect(readFileSync(file).equals(before)).toBe(true);
    },
  );

  // Etcdutl 3.6 panics for a database with leases, and draws tables in another way than 3.7.
  test.skipIf(!existsSync(etcdutl("3.7")))(
    "hashkv and etcdutl 3.7 print the same for each format and revision",
    async () => {
      const file = join(scratch.dataDir("etcd-3.6/single.data.tar.gz"), "member/snap/db");
      const copy = scratch.copy(file);
      const cases = ["-w simple", "-w json", "-w fields", "-w protobuf", "--rev 350", "--rev 5", "--rev 999"];
      for (const options of cases) {
        const words = options.split(" ");
        expect(await quorateutl("hashkv", file, ...words), options).toEqual(
          runEtcdutl("3.7", ["hashkv", copy, ...words]),
        );
      }
    },
  );

  test.skipIf(!existsSync(etcdutl("3.7")))(
    "migrate converts and refuses the same versions as etcdutl 3.7",
    async () => {
      const cases = ["3.4 3.6", "3.5 3.7", "3.6 3.5", "3.7 3.6", "3.7 3.7", "3.7 3.8", "3.7 3.4", "3.7 3"];
      for (const each of cases) {
        const [version, target = ""] = each.split(" ");
        const ours = scratch.dataDir(`etcd-${version}/single.data.tar.gz`);
        const theirs = scratch.copy(ours);
        const run = await quorateutl("migrate", "--data-dir", ours, "--target-version", target);
        const real = runEtcdutl("3.7", ["migrate", "--data-dir", theirs, "--target-version", target]);
        expect([run.code, errors(run.err)], each).toEqual([real.code, errors(real.err)]);
        const statuses = [ours, theirs].map((dir) => quorateutl("snapshot", "status", join(dir, "member/snap/db")));
        const [status, realStatus] = await Promise.all(statuses);
        expect(status, each).toEqual(realStatus);
      }
    },
  );

  test("migrate --force sets a version that the check refuses, and says so", async () => {
    const dir = scratch.dataDir("etcd-3.6/single.data.tar.gz");
    const { code, err } = await quorateutl("migrate", "--data-dir", dir, "--target-version", "3.8", "--force");
    expect([code, err]).toEqual([0, expect.stringContaining("the storage version is changed although a check failed")]);
    const { out } = await quorateutl("snapshot", "status", join(dir, "member/snap/db"), "-w", "json");
    expect(JSON.parse(out)).toMatchObject({ version: "3.8.0" });
  });

  test("defrag removes free pages and keeps all keys", async () => {
    const dir = scratch.dataDir("etcd-3.7/single.data.tar.gz");
    const file = join(dir, "member/snap/db");
    const status = async () => JSON.parse((await quorateutl("snapshot", "status", file, "-w", "json")).out) as object;
    const before = await status();
    const { code, err } = await quorateutl("defrag", "--data-dir", dir);
    expect([code, err]).toEqual([0, expect.stringContaining("finished defragmenting directory")]);
    expect(await status()).toEqual({ ...before, totalSize: 69_632 });
  });

  test("no command touches the database of a running member", async () => {
    const dir = scratch.dataDir("etcd-3.7/single.data.tar.gz");
    const file = join(dir, "member/snap/db");
    const options = { pageCacheBytesMax: 1_000_000, batchIntervalMs: 100, batchLimit: 100, logger: silentLogger };
    const running = await Backend.open(new NodeDisk(), file, { ...options, clock: new NodeClock() });
    try {
      const commands = [
        ["hashkv", file],
        ["defrag", "--data-dir", dir],
        ["migrate", "--data-dir", dir, "--target-version", "3.6"],
      ];
      for (const command of commands) {
        const { code, err } = await quorateutl(...command, "--timeout", "100ms");
        expect([code, err]).toEqual([1, expect.stringContaining("the database is in use by another process")]);
      }
    } finally {
      await running.close();
    }
  });
});

// As printed by etcdutl 3.7.3.
test.each([
  [["hashkv", "nofile"], 1, "Error: stat nofile: no such file or directory\n"],
  [["hashkv"], 1, "Error: accepts 1 arg(s), received 0\n"],
  [
    ["defrag", "--data-dir", "nodir"],
    1,
    "Error: Failed to defragment etcd data[nodir] (stat nodir/member/snap/db: no such file or directory)\n",
  ],
  [
    ["migrate", "--data-dir", "nodir", "--target-version", "3.6"],
    1,
    "Error: stat nodir/member/snap/db: no such file or directory\n",
  ],
  [["migrate", "--data-dir", "nodir"], 1, 'Error: required flag(s) "target-version" not set\n\n'],
])("quorateutl %j fails like etcdutl", async (args, code, err) => {
  expect(await quorateutl(...args)).toMatchObject({ code, err });
});
