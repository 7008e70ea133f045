/** `snapshot restore` with real files of etcd, and next to etcdutl. `restore-command.test.ts` has the rules. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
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

describe("snapshot restore", () => {
  test("--cluster prints a command for each machine, and these commands restore one cluster", async () => {
    const file = backup();
    setClock("2030-01-01T00:00Z");
    const plan = await quorateutl("snapshot", "restore", file, "--cluster", threeMembers);
    expect([plan.code, plan.err]).toEqual([0, ""]);
    expect(plan.out).toContain("The restored revision is 382, and the cluster continues at 7888320000000.");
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

  test("--skip-hash-check restores a copied database file", async () => {
    const file = join(scratch.dataDir("etcd-3.6/single.data.tar.gz"), "member/snap/db");
    const dataDir = scratch.path("restored");
    const run = await quorateutl("snapshot", "restore", file, "--data-dir", dataDir, "--skip-hash-check");
    expect([run.code, readdirSync(join(dataDir, "member"))]).toEqual([0, ["snap", "wal"]]);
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
