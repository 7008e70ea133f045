/** A member joins over a link that `tc` limits. It catches up while clients write, or the status says why not. */
import { randomBytes } from "node:crypto";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { pause, Scope, scaled, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork } from "../support/own-network.ts";
import { RemoteJoin } from "../support/remote-join.ts";

const timeout = 400_000;
const compacted = ["--snapshot-count=100", "--snapshot-catchup-entries=10"];

let scope;
beforeEach(() => {
  scope = new Scope();
});
afterEach(() => scope.close());

/** By default, the values do not compress, so that the snapshot takes its time. */
async function filled(megabytes, options, newValue = () => randomBytes(100_000)) {
  const cluster = await RemoteJoin.start(scope, { program: "quorate", members: 1, ...options });
  for (let i = 0; i < megabytes * 10; i++)
    await cluster.client.put({ key: Buffer.from(`busy/${i % 10}`), value: newValue() });
  return cluster;
}

const transferWith = (cluster, holds) =>
  waitFor(
    "the status of the transfer",
    async () => {
      const { members } = JSON.parse((await cluster.ctl("member", "status", "-w", "json")).stdout);
      return members.map(({ transfer }) => transfer).find((transfer) => transfer !== undefined && holds(transfer));
    },
    { timeoutMs: 90_000, intervalMs: 2000 },
  );

async function expectAdvice(cluster, advice) {
  for (const command of [["member", "status"], ["doctor"]]) {
    expect((await cluster.ctl(...command)).stdout.replaceAll(/\s+/g, " ")).toMatch(advice);
  }
}

const succeeded = (command) => command.waitForOutput(/Operation \w+ succeeded/, timeout);

describe.skipIf(!canHaveOwnNetwork)("a join over a slow link", { timeout }, () => {
  test("a slow snapshot costs no write although history fills the quota", async () => {
    const flags = [`--quota-backend-bytes=${128 * 2 ** 20}`, ...compacted];
    const cluster = await filled(130, { program: "start", members: 3, flags });
    await cluster.limitLink(scaled(30, 6));
    const replace = async () => succeeded(await cluster.apply("--remove=m3"));
    const { errors } = await cluster.writesDuring(scaled(1_500_000, 300_000), 100_000, replace);
    expect([errors, cluster.snapshots]).toEqual([[], 1]);
  });

  test("a learner needs one snapshot although the writes meanwhile exceed the memory of the log", async () => {
    const cluster = await filled(80, { flags: ["--memory-limit=192MiB"] });
    await cluster.limitLink(40);
    const { errors } = await cluster.writesDuring(2e6, 20_000, async () => {
      const command = await cluster.apply();
      expect(await transferWith(cluster, ({ leftMs }) => leftMs > 0)).toMatchObject({ failures: 0, obstacle: "" });
      await succeeded(command);
      expect(command.output).toMatch(/far: [\d.]+ of [\d.]+ MB sent, \d+ s left/);
    });
    expect([errors, cluster.snapshots]).toEqual([[], 1]);
  });

  test("a snapshot that compresses arrives in less than half the time, and its time left is true", async () => {
    const newValue = () => Buffer.concat([randomBytes(20_000), Buffer.alloc(80_000, "v")]);
    const cluster = await filled(100, { flags: compacted }, newValue);
    await cluster.limitLink(8);
    const command = await cluster.apply();
    const startedMs = performance.now();
    const { leftMs } = await transferWith(cluster, (one) => one.leftMs > 0 && one.sentBytes > one.totalBytes / 2);
    const halfMs = performance.now();
    await succeeded(command);
    expect(Math.abs(Math.log2(leftMs / (performance.now() - halfMs)))).toBeLessThan(1);
    expect([performance.now() - startedMs < 50_000, cluster.snapshots]).toEqual([true, 1]);
  });

  test("a repeated promotion of a second member succeeds only when it has nearly all entries", async () => {
    const cluster = await filled(0, {});
    for (let i = 0; i < 30; i++)
      await Promise.all(Array.from({ length: 100 }, () => cluster.client.put({ key: Buffer.from("k") })));
    for (let i = 0; i < 30; i++) await cluster.client.put({ key: Buffer.from("k"), value: Buffer.alloc(1e6) });
    await cluster.limitLink(20);
    // A put times out after less than the 12 s that the last hundredth of the entries needs.
    const writes = await cluster.writesDuring(1000, 100, () => cluster.addAndPromote(timeout).then(() => pause(1000)));
    expect(writes.errors).toEqual([]);
  });

  test("a join to a small disk names the cause, and succeeds after the disk was enlarged", async () => {
    const cluster = await filled(60, { flags: compacted });
    await cluster.far.run("sh", "-c", "mkdir data; mount -t tmpfs -o size=170m,mode=700 none data");
    const command = await cluster.apply();
    const transfer = await transferWith(cluster, ({ failures }) => failures > 1);
    expect(transfer).toMatchObject({ obstacle: "disk-full", lastFailure: expect.stringContaining("ENOSPC") });
    await expectAdvice(cluster, /far does not catch up.*its disk has no space for the snapshot.*Enlarge the disk/);
    await cluster.far.run("mount", "-o", "remount,size=600m", "data");
    await succeeded(command);
  });

  test("a join that the writes outrun says so, and ends at its --wait-timeout", async () => {
    const cluster = await filled(40, { flags: compacted });
    await cluster.limitLink(6);
    await cluster.writesDuring(2e6, 100_000, async () => {
      const command = await cluster.apply("--wait-timeout=45s");
      await transferWith(cluster, ({ obstacle }) => obstacle === "outrun");
      await expectAdvice(cluster, /The writes outrun its link/);
      await command.waitForOutput(/clients write faster.*the time limit of 45 s is over/, timeout);
    });
  });

  test.each([
    ["the handshake", 1000, 12, compacted],
    ["entries", 1500, 1, []],
    ["a snapshot", 1500, 12, compacted],
  ])(
    "if %s cannot pass a small MTU, the advice names it, and the join succeeds after the repair",
    async (_, packetBytes, megabytes, flags) => {
      const cluster = await filled(megabytes, { flags });
      await cluster.limitLink(100, packetBytes);
      const command = await cluster.apply();
      await transferWith(cluster, ({ obstacle }) => obstacle === "blocked");
      await expectAdvice(cluster, /MTU/);
      await cluster.limitLink(100);
      await succeeded(command);
    },
  );
});
