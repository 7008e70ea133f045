/** An operator follows the printed advice, and gets back every write that a directory still had. */
import { cpSync, readdirSync, readFileSync, renameSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ctl, ctlOk, ownBinary, type ServerMember, waitFor } from "../support/index.ts";
import { doctor, doctorOfDirectories, follow, kinds, startCluster, writeLastTo } from "./support.ts";

const long = { timeout: 150_000 };
const at = ({ clientUrl }: ServerMember) => ({ program: ownBinary("quoratectl"), endpoints: [clientUrl] });
const read = async (member: ServerMember, key: string) =>
  JSON.parse(await waitFor(`a read of ${key}`, () => ctlOk(["get", key, "-w", "json"], at(member))));

test("status and both doctors advise quorate recover for a copy that holds the most", long, async () => {
  const { cluster, trio } = await startCluster({ program: "quorate" });
  const [behind, copied, lost] = trio;
  await behind.stop();
  await writeLastTo(copied);
  await Promise.all([lost.kill(), copied.kill()]);
  renameSync(copied.dataDir, `${copied.dataDir}.original`);
  cpSync(`${copied.dataDir}.original`, copied.dataDir, { recursive: true });
  const { recovery } = await doctorOfDirectories(behind.dataDir, copied.dataDir);
  expect(recovery?.steps.at(-1)).toMatchObject({ command: `quorate recover --peers ${copied.peerUrl} --insecure` });

  for (const member of [behind, copied]) member.start();
  for (const member of [behind, copied]) {
    const status = async (): Promise<string> => (await ctl(["member", "status"], at(member))).stdout;
    await expect.poll(status, { timeout: 60_000 }).toContain("run `quorate recover --peers ");
  }
  const finding = (await doctor(cluster.endpoints)).find("no-quorum");
  expect(finding.evidence[2]).toContain("survivor 1: m2 (voter, a copy)");
  await follow(finding, cluster, "they are lost for good");
  expect((await read(behind, "last")).count).toBe(1);
});

function zeroEndOfLog(dataDir: string): void {
  const dir = join(dataDir, "member/wal");
  const path = join(dir, readdirSync(dir).findLast((name) => name.endsWith(".wal")) ?? "");
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill(0, bytes.lastIndexOf("value") - 5000));
}

test.each([
  ["the end of its WAL", zeroEndOfLog],
  ["its database", (dataDir: string) => truncateSync(join(dataDir, "member/snap/db"), 9000)],
])("the only member gets all keys back after it has lost %s", long, async (_, damage) => {
  const { cluster, trio, etcd } = await startCluster({ program: "quorate", members: 1 });
  const [member] = trio;
  for (let key = 0; key < 20; key++) await etcd.keyspace("").put(`k${key}`, "value".repeat(100));
  await member.stop();
  damage(member.dataDir);
  member.start();
  await member.process.waitForOutput(/quorateutl doctor \S+, which tells how to get the data back(?!;)/);
  await member.process.waitForExit();
  const report = await doctorOfDirectories(member.dataDir);
  expect(JSON.stringify(report)).not.toContain("--rejoin");
  await follow(report.recovery ?? { steps: [] }, cluster);
  expect((await read(member, "k19")).kvs).toMatchObject([{ mod_revision: 21 }]);
});

test(
  "after the forced start of a member that lags, a resumed watch fails, and new members get the same revisions",
  long,
  async () => {
    const { cluster, trio } = await startCluster({
      program: "quorate",
      members: ["quorate", "quorate", kinds.at(-1) ?? ""],
    });
    const [behind, ahead] = trio;
    await behind.stop();
    await writeLastTo(ahead);
    const seen = (await read(ahead, "last")).header.revision;
    await Promise.all(trio.map((member) => member.kill()));
    await follow((await doctorOfDirectories(behind.dataDir)).recovery ?? { steps: [] }, cluster);
    await writeLastTo(behind);
    const { kvs } = await read(behind, "last");
    expect(kvs[0].mod_revision).toBeGreaterThan(seen);
    expect(kvs[0].mod_revision).toBeLessThan(1e14);
    for (const member of trio) {
      expect((await read(member, "last")).kvs).toEqual(kvs);
      expect((await ctl(["watch", "last", `--rev=${seen + 1}`], at(member))).stderr).toContain("has been compacted");
    }
  },
);
