import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "vitest";
import {
  ctl,
  ctlOk,
  ownBinary,
  realBinary,
  runProgram,
  Scope,
  ServerCluster,
  serverCommand,
  waitFor,
} from "../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());

/** Returns the quota in the status and in the metrics of a new member, as text. */
async function shownQuota(program: string, quota: string): Promise<readonly (string | undefined)[]> {
  const flags = [`--quota-backend-bytes=${quota}`];
  const cluster = await ServerCluster.start(scope, { program, members: 1, flags });
  const { endpoints } = cluster;
  const status = await ctlOk(["endpoint", "status", "-w", "json"], { program: "etcdctl-3.6", endpoints });
  const metrics = await (await fetch(`${endpoints[0]}/metrics`)).text();
  await cluster.stop();
  return [/"dbSizeQuota":(-?\d+)/.exec(status)?.[1], /^etcd_server_quota_backend_bytes (.*)$/m.exec(metrics)?.[1]];
}

const largeValue = "x".repeat(100_000);

/** Twice fills a member and frees space. Returns the output of etcdctl for each step. */
async function recoverTwice(program: string): Promise<readonly string[]> {
  const flags = [`--quota-backend-bytes=${4 * 1024 * 1024}`];
  const cluster = await ServerCluster.start(scope, { program, members: 1, flags });
  const options = { program: "etcdctl-3.6", endpoints: cluster.endpoints };
  const seen: string[] = [];
  const step = async (...args: string[]): Promise<void> => {
    const { code, stdout, stderr } = await ctl(args, options);
    const text = `${stdout}${stderr}`
      .replace(/^\{"level".*\n/gm, "")
      .replaceAll(cluster.endpoints[0] ?? "", "ENDPOINT")
      .replaceAll(/memberID:\d+/g, "memberID:ID")
      .replaceAll(/took (= )?[\d.]+[mµ]?s/g, "took T");
    seen.push(`${args.slice(0, 2).join(" ")} => ${code} ${text}`);
  };
  for (let round = 0; round < 2; round++) {
    await fill(options);
    await step("alarm", "list");
    await step("endpoint", "health");
    await step("put", "after", "v");
    await step("get", "full", "--keys-only");
    await step("del", "full");
    const status = await ctlOk(["endpoint", "status", "-w", "json"], options);
    const revision = /"revision":(\d+)/.exec(status)?.[1] ?? "";
    expect((await ctl(["compact", "--physical", revision], options)).code).toBe(0);
    // Without a defragmentation, the file keeps its size.
    await step("alarm", "disarm");
    await step("put", "full", largeValue);
    await step("alarm", "list");
    await step("defrag");
    await step("alarm", "disarm");
    await step("alarm", "list");
    await step("put", "after", "v");
    await step("endpoint", "health");
  }
  await cluster.stop();
  return seen;
}

/** Overwrites one key until the member refuses. */
async function fill(options: Parameters<typeof ctl>[1]): Promise<void> {
  for (let i = 0; i < 100; i++) {
    const { code, stderr } = await ctl(["put", "full", largeValue], options);
    if (code === 0) continue;
    expect(stderr).toContain("database space exceeded");
    return;
  }
  throw new Error("the quota was never reached");
}

describe.skipIf(realBinary("etcd-3.6") === undefined)("the quota of the database", () => {
  test.each(["-1", "0", "9223372036854775807"])(
    "status and metrics show --quota-backend-bytes=%s like etcd 3.6",
    async (quota) => {
      const [real, ours] = await Promise.all([shownQuota("etcd-3.6", quota), shownQuota("quorate", quota)]);
      expect(real).not.toContain(undefined);
      expect(ours).toEqual(real);
    },
  );

  test("compact, defrag and alarm disarm make a full member accept writes again, as in etcd 3.6, also the second time", async () => {
    const [real, ours] = await Promise.all([recoverTwice("etcd-3.6"), recoverTwice("quorate")]);
    expect(ours).toEqual(real);
    const lines = (start: string): string[] => ours.filter((line) => line.startsWith(start));
    expect(lines("put full => 1 Error: etcdserver: mvcc: database space exceeded").length).toBe(2);
    expect(lines("put after => 0 OK").length).toBe(2);
  });
});

test.for([
  ["a restore", "quorate"],
  ["a restore", "etcd-3.6"],
  ["a forced start", "quorate"],
])(
  "after %s with NOSPACE, compact, defrag and disarm let %s write again",
  { timeout: 90_000 },
  async ([how, program], { skip }) => {
    skip(serverCommand(program) === undefined);
    const flags = [`--quota-backend-bytes=${2 * 1024 * 1024}`];
    const cluster = await ServerCluster.start(scope, { program, members: 1, flags });
    const [member] = cluster.members;
    const options = { endpoints: cluster.endpoints };
    const revisionNow = async () =>
      /"revision":(\d+)/.exec(await ctlOk(["endpoint", "status", "-w", "json"], options))[1];
    for (let i = 0; (await ctl(["put", `full${i}`, largeValue], options)).code === 0; i++) expect(i).toBeLessThan(100);
    await ctlOk(["del", "full", "--prefix"], options);
    const old = await revisionNow();
    const file = join(scope.dir(), "full.db");
    await ctlOk(["snapshot", "save", file], options);
    await member.stop();
    if (how === "a restore") {
      rmSync(member.dataDir, { recursive: true });
      const { name, dataDir, peerUrl } = member;
      const own = [
        `--name=${name}`,
        `--initial-cluster=${name}=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      ];
      const restore = ["snapshot", "restore", file, `--data-dir=${dataDir}`, ...own];
      expect(await runProgram(ownBinary("quorateutl"), restore)).toMatchObject({ code: 0 });
    } else member.flags.push("--force-new-cluster");
    member.start();
    await waitFor("the alarm", async () => (await ctl(["alarm", "list"], options)).stdout.includes("NOSPACE"));
    expect((await ctl(["get", "full0", `--rev=${old}`], options)).stderr).toContain("has been compacted");
    for (const step of [
      ["compact", "--physical", await revisionNow()],
      ["defrag"],
      ["alarm", "disarm"],
      ["put", "k", "v"],
    ])
      await ctlOk(step, options);
  },
);
