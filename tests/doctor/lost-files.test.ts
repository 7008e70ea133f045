/** The only member has lost a file. What is left still holds all keys. */
import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import { bootstrapCluster } from "../support/bootstrap.ts";
import { realBinary, ServerCluster, type ServerMember } from "../support/index.ts";
import { doctor, doctorOfDirectories, follow, startCluster } from "./support.ts";

const hasEtcd = realBinary("etcd-3.7") !== undefined;
const keysOf = ({ clientUrl }: ServerMember) =>
  clientOfTest({ endpoints: [clientUrl], timeoutMs: 30_000 }).keyspace("");
const databaseOf = ({ dataDir }: ServerMember) => join(dataDir, "member/snap/db");
const names = Array.from({ length: 20 }, (_, at) => `key${at}`);

async function writeAndStop(member: ServerMember): Promise<void> {
  const keys = keysOf(member);
  for (const name of names) await keys.put(name, name);
  await member.stop();
}

async function expectAllKeys(member: ServerMember): Promise<void> {
  const keys = keysOf(member);
  expect(await Promise.all(names.map(async (name) => (await keys.get(name))?.value))).toEqual(names);
}

test.each([
  ["no snapshot", 10_000, false],
  ["snapshots", 5, true],
])(
  "both doctors lead quorate start from a damaged database and a WAL with %s to all keys",
  async (_, count, restores) => {
    const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", members: 1 });
    const [member] = cluster.members;
    await bootstrapCluster(cluster, () => [`--snapshot-count=${count}`]);
    await writeAndStop(member);
    truncateSync(databaseOf(member), 9000);
    await member.start().waitForOutput(/waits for its cluster/);
    const online = JSON.stringify((await doctor(cluster.endpoints)).findings);
    expect(online).toContain(`quorateutl doctor ${member.dataDir}`);
    const { steps } = (await doctorOfDirectories(member.dataDir)).recovery;
    const init = steps.find(({ command }) => command?.startsWith("quorate init"));
    expect(init !== undefined).toBe(restores);
    if (init === undefined) await follow({ steps }, cluster);
    else {
      await member.stop();
      const asItSays = [
        { text: "", command: `mv ${member.dataDir} ${member.dataDir}.old` },
        { text: "Start the machines." },
        { text: "", command: `${init.command} --peers ${member.peerUrl} --insecure` },
      ];
      await follow({ steps: [...steps.slice(0, steps.indexOf(init)), ...asItSays] }, cluster);
    }
    await expectAllKeys(member);
  },
);

test.runIf(hasEtcd)(
  "doctor finds a damaged key in a page without a checksum, and its steps bring back all keys",
  async () => {
    const { cluster, trio } = await startCluster({ program: "etcd-3.7", members: 1 });
    const [member] = trio;
    await writeAndStop(member);
    const path = databaseOf(member);
    writeFileSync(path, readFileSync(path, "latin1").replaceAll("\n\x04key1", "\n\x7fkey1"), "latin1");
    const { findings, recovery } = await doctorOfDirectories(member.dataDir);
    expect(findings).toMatchObject([{ code: "database-damaged" }]);
    member.program = "quorate";
    await follow(recovery, cluster);
    await expectAllKeys(member);
  },
);

test.runIf(hasEtcd)("a directory without .snap files and its first segment opens as with etcd 3.7", async () => {
  const { trio, etcd } = await startCluster({ program: "etcd-3.7", members: 1, flags: ["--snapshot-count=5"] });
  const [member] = trio;
  const { dataDir } = member;
  // This fills the first segment.
  for (let at = 0; at < 48; at++) await etcd.keyspace("").put("large", "x".repeat(1_400_000));
  await writeAndStop(member);
  for (const name of readdirSync(dataDir, { recursive: true }))
    if (/\.snap$|0{16}-0{16}\.wal$/.test(name)) rmSync(join(dataDir, name));
  expect((await doctorOfDirectories(dataDir)).findings).toEqual([]);
  cpSync(dataDir, `${dataDir}.kept`, { recursive: true });
  for (const program of ["etcd-3.7", "quorate"]) {
    member.program = program;
    member.start();
    await member.ready();
    await expectAllKeys(member);
    await member.stop();
    rmSync(dataDir, { recursive: true });
    cpSync(`${dataDir}.kept`, dataDir, { recursive: true });
  }
});
