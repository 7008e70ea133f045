/** `quorateutl doctor` reads the directories of stopped members. */
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { programs, scopeOfTest } from "../library/support.ts";
import { doctorOfDirectories as doctor, expectHealthy, follow, kinds, startCluster, writeLastTo } from "./support.ts";

const filesIn = (dir: string): string[] =>
  readdirSync(dir, { recursive: true, withFileTypes: true }).map((entry) => {
    const path = join(entry.parentPath, entry.name);
    return `${path} ${statSync(path).mtimeMs} ${entry.isFile() ? createHash("sha1").update(readFileSync(path)).digest("hex") : ""}`;
  });

const walOf = (dir: string): string =>
  join(dir, "member/wal", readdirSync(join(dir, "member/wal")).find((name) => name.endsWith(".wal")) ?? "");

test.each(programs)("the directories of %s are fine after a crash, and stay unchanged", async (program) => {
  const { cluster, trio, etcd } = await startCluster({ program, flags: ["--snapshot-count=20"] });
  for (let at = 0; at < 50; at++) await etcd.keyspace("").put("a", String(at));
  expect((await doctor(trio[0].dataDir)).findings).toMatchObject([{ code: "directory-in-use" }]);
  await Promise.all(cluster.members.map((member) => member.kill()));
  const before = filesIn(trio[0].dataDir);
  const report = await doctor(
    `${trio[0].dataDir}/`,
    join(trio[1].dataDir, "member"),
    join(trio[2].dataDir, "member/snap/db"),
  );
  expect(report).toMatchObject({
    findings: [],
    recovery: { steps: [{ text: expect.stringContaining("3 of 3 voters, which is a quorum") }] },
  });
  expect(filesIn(trio[0].dataDir)).toEqual(before);
});

describe.each(kinds)("%s", (program) => {
  test("the runbook continues from the directory with the last write", { timeout: 150_000 }, async () => {
    const { cluster, trio, etcd } = await startCluster({ program, members: 4 });
    const [behind, ahead] = trio;
    await behind.stop();
    await writeLastTo(ahead);
    await Promise.all(cluster.members.map((member) => member.kill()));
    const { findings, recovery = { evidence: [], steps: [] } } = await doctor(behind.dataDir, ahead.dataDir);
    expect([findings, recovery.evidence]).toEqual([
      [],
      [expect.stringMatching(/^rank 1: m2 /), expect.stringMatching(/^rank 2: m1 /)],
    ]);
    await follow({ steps: recovery.steps.filter(({ text, on }) => !(on ?? text).includes("m4")) }, cluster);
    await expectHealthy(cluster.endpoints.slice(0, 3));
    expect((await etcd.keyspace("").get("last"))?.value).toBe("acknowledged");
  });

  test("damaged, incomplete, copied, forked and foreign directories are named", { timeout: 150_000 }, async () => {
    const [
      {
        trio: [member],
        etcd,
      },
      other,
    ] = await Promise.all([startCluster({ program, members: 1 }), startCluster({ program, members: 1 })]);
    const folder = scopeOfTest().dir();
    const copy = (name: string): string => (
      cpSync(member.dataDir, join(folder, name), { recursive: true }), join(folder, name)
    );
    const runAndWrite = async (value: string): Promise<void> => {
      member.start();
      await member.ready();
      for (let at = 0; at < 5; at++) await etcd.keyspace("").put(`k${at}`, value.repeat(200));
      await member.stop();
    };
    await Promise.all([member.stop(), other.cluster.stop()]);
    const old = copy("old");
    await runAndWrite("first");
    const first = copy("first");
    const codes = async (...dirs: string[]): Promise<string[]> =>
      (await doctor(...dirs)).findings.map(({ code }) => code);
    const damaged = (name: string, damage: (dir: string) => void): string => (damage(copy(name)), join(folder, name));
    const cases = {
      "log-damaged": (dir) =>
        writeFileSync(walOf(dir), readFileSync(walOf(dir), "latin1").replace("firstfirst", "firstworst"), "latin1"),
      "log-missing": (dir) => rmSync(join(dir, "member/wal"), { recursive: true }),
      "log-truncated": (dir) => cpSync(walOf(old), walOf(dir)),
      "database-missing": (dir) => rmSync(join(dir, "member/snap/db")),
      "database-damaged": (dir) => truncateSync(join(dir, "member/snap/db"), 9000),
      "directory-empty": (dir) => (rmSync(dir, { recursive: true }), mkdirSync(dir)),
    } satisfies Record<string, (dir: string) => unknown>;
    const dirs = Object.entries(cases).map(([code, damage]) => damaged(code, damage));
    expect((await doctor(...dirs)).names).toEqual(Object.keys(cases).map((code) => `${code} ${join(folder, code)}`));
    expect((await doctor(old, first)).findings).toMatchObject([
      { code: "member-twice", steps: [{ text: expect.stringContaining(`Start only ${first}`) }] },
    ]);
    expect(await codes(first, other.trio[0].dataDir)).toEqual(["different-clusters"]);
    rmSync(member.dataDir, { recursive: true });
    cpSync(old, member.dataDir, { recursive: true });
    await runAndWrite("second");
    expect(await doctor(first, member.dataDir)).toMatchObject({ names: ["split-cluster"] });
  });
});
