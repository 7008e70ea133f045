/** Snapshots and the WAL of a member with etcd's flags, on a real file system that is small. */
import { execFileSync } from "node:child_process";
import { Client } from "@quorate/client";
import { expect, test, type TestContext } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, runProgram, ServerCluster } from "../support/index.ts";
import { canHaveOwnNetwork } from "../support/own-network.ts";

const long = { timeout: 300_000 };
const value = Buffer.alloc(1e6, "v");

/** Starts a member with 40 MB of keys, and a reader that has stopped after the first part of a snapshot. */
async function startWithReader(diskMib: number, skip: TestContext["skip"]) {
  const scope = scopeOfTest();
  const dir = scope.dir("disk");
  const mounted = await runProgram("mount", ["-t", "tmpfs", "-o", `size=${diskMib}m`, "tmpfs", dir]).catch(
    () => undefined,
  );
  if (mounted?.code !== 0) skip("this user cannot mount a file system");
  scope.defer(() => void execFileSync("umount", ["-l", dir]));
  // With this much memory, a member saves its Raft snapshots as seldom as it can.
  const flags = [`--quota-backend-bytes=${128 * 2 ** 20}`, "--memory-limit=16GiB"];
  const { endpoints } = await ServerCluster.start(scope, { program: "quorate", members: 1, dir, flags });
  const [writer, reader] = [new Client({ endpoints }), new Client({ endpoints })];
  for (const client of [writer, reader]) scope.defer(() => client.close());
  const write = async (megabytes: number): Promise<void> => {
    for (let at = 1; at <= megabytes; at++) {
      const { header } = await writer.put({ key: Buffer.from(`k${at % 40}`), value }, { timeoutMs: 30_000 });
      if (at % 20 === 0) await writer.compact({ revision: header?.revision, physical: true }, { timeoutMs: 30_000 });
    }
  };
  await write(40);
  const snapshot = reader.snapshot();
  await snapshot.next();
  return { write, reader, snapshot };
}

async function bytesOf(snapshot: ReturnType<Client["snapshot"]>): Promise<number> {
  let bytes = 0;
  for await (const { blob } of snapshot) bytes += blob.length;
  return bytes;
}

test.for([
  [850, 540],
  [700, 1200],
])(
  "a slow reader cannot fill a disk of %i MiB while %i MB are written",
  long,
  async ([diskMib, megabytes], { skip }) => {
    const { write, reader, snapshot } = await startWithReader(diskMib, skip);
    await write(megabytes);
    await expect(bytesOf(snapshot)).rejects.toThrow("has aborted the snapshot");
    expect(await bytesOf(reader.snapshot())).toBeGreaterThan(40e6);
  },
);

test("a backup during some writes succeeds on a disk that is smaller than the reserve", long, async ({ skip }) => {
  const { write, snapshot } = await startWithReader(350, skip);
  await write(20);
  expect(await bytesOf(snapshot)).toBeGreaterThan(38e6);
});

test.runIf(canHaveOwnNetwork)(
  "a member does not fill a disk of 110 MB for a WAL segment that cannot fit",
  long,
  async () => {
    const scope = scopeOfTest();
    const dir = scope.dir("disk");
    const [member] = (await ServerCluster.create(scope, { program: "quorate", members: 1, dir })).members;
    const script = 'mount -t tmpfs -o size=110000000 tmpfs "$0" && exec "$@"';
    const args = [
      "--mount",
      "sh",
      "-c",
      script,
      dir,
      ownBinary("quorate"),
      ...member.flags,
      "--backend-batch-interval=1ms",
    ];
    const process = scope.spawn({ name: "m1", command: "unshare", args });
    await process.waitForOutput(/ready to serve client requests/);
    const client = new Client({ endpoints: [member.clientUrl] });
    scope.defer(() => client.close());
    // 70 MB of WAL, and a database that keeps growing to 20 MB.
    const write = async (writer: number): Promise<void> => {
      for (let at = 0; at < 875; at++) {
        const key = Buffer.from(`${writer}/${at}`);
        await client.put({ key, value: value.subarray(0, 2500) }, { timeoutMs: 30_000 });
        await client
          .put({ key, value: value.subarray(0, 7500), lease: 1n }, { timeoutMs: 30_000 })
          .catch(() => undefined);
      }
    };
    await Promise.all(Array.from({ length: 8 }, (_, writer) => write(writer)));
    expect(process.output).not.toContain("ENOSPC");
    expect(process.output).toContain("created a new WAL segment");
  },
);
