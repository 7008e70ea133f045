/** Members that separate commands have restored. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { buildRelease, hasRelease, previousRelease } from "../releases/program.ts";
import {
  ctl,
  ctlOk,
  initialCluster,
  ownBinary,
  realBinary,
  runProgram,
  startFront,
  Scope,
  ServerCluster,
  serverCommand,
} from "../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());
const slow = { timeout: 240_000 };

/** Returns two snapshots with one revision. Only the first one has the user eve. */
async function snapshots(): Promise<string[]> {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: ["--bcrypt-cost=4"] });
  const files = ["with", "without"].map((name) => join(scope.dir(), `${name}.db`));
  const lines = [
    "put k v",
    "user add eve:e",
    `snapshot save ${files[0]}`,
    "user delete eve",
    `snapshot save ${files[1]}`,
  ];
  for (const line of lines) await ctlOk(line.split(" "), { endpoints: cluster.endpoints });
  await cluster.stop();
  return files;
}

async function restore(tool: string, file: string, ...flags: string[]): Promise<void> {
  expect(await runProgram(tool, ["snapshot", "restore", file, ...flags])).toMatchObject({ code: 0 });
}

/** Each machine has a tool, a snapshot, and further flags. */
async function restoredCluster(...machines: [string, string, ...string[]][]): Promise<ServerCluster> {
  const cluster = await ServerCluster.create(scope, { program: "quorate", members: machines.length });
  const all = `--initial-cluster=${cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()}`;
  for (const [at, { name, dataDir, peerUrl }] of cluster.members.entries())
    await restore(
      ...machines[at],
      all,
      `--name=${name}`,
      `--data-dir=${dataDir}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    );
  return cluster;
}

test("members from snapshots with other users serve only after a restore from the same one", slow, async () => {
  const [older, newer] = await snapshots();
  const tool = ownBinary("quorateutl");
  const mixed = await restoredCluster([tool, older], [tool, newer]);
  mixed.startAll();
  for (const member of mixed.members) await member.process.waitForOutput(/need the same snapshot/);
  expect((await ctl(["put", "k", "w", "--command-timeout=3s"], { endpoints: mixed.endpoints })).code).not.toBe(0);
  await mixed.stop();
  const same = await restoredCluster([tool, newer], [tool, newer]);
  same.startAll();
  await same.ready();
  await ctlOk(["put", "k", "w"], { endpoints: same.endpoints });
});

test.each([
  ["other users", 1, []],
  ["other options", 0, ["--bump-revision=0"]],
])("a third member that was restored with %s stays out, and says why", slow, async (_what, at, flags) => {
  const files = await snapshots();
  const tool = ownBinary("quorateutl");
  const cluster = await restoredCluster([tool, files[0]], [tool, files[0]], [tool, files[at], ...flags]);
  const [m1, m2, m3] = cluster.members;
  for (const member of [m1, m2]) member.start();
  await m1.ready();
  await m3.start().waitForOutput(/need the same snapshot/);
  await ctlOk(["put", "k", "w"], { endpoints: [m1.clientUrl] });
  expect((await ctl(["get", "k", "--command-timeout=2s"], { endpoints: [m3.clientUrl] })).code).not.toBe(0);
});

test.runIf(hasRelease(previousRelease))(
  "the previous release and this one restore and serve one snapshot together",
  slow,
  async () => {
    const [file] = await snapshots();
    const old = await buildRelease(scope, previousRelease);
    const cluster = await restoredCluster(
      [ownBinary("quorateutl"), file],
      [old.replace(/quorate\.mjs$/, "quorateutl.mjs"), file],
    );
    cluster.members[1].program = old;
    cluster.startAll();
    await cluster.ready();
    await ctlOk(["put", "k", "w"], { endpoints: cluster.endpoints });
  },
);

test.skipIf(realBinary("etcdutl-3.6") === undefined)(
  "members that etcdutl and quorateutl have restored from one snapshot serve together",
  slow,
  async () => {
    const [file] = await snapshots();
    const cluster = await restoredCluster(
      [ownBinary("quorateutl"), file, "--bump-revision=0"],
      [realBinary("etcdutl-3.6"), file],
    );
    cluster.startAll();
    await cluster.ready();
    await ctlOk(["put", "k", "w"], { endpoints: cluster.endpoints });
  },
);

for (const [program, ...flags] of [["quorate"], ["quorate", "--force-new-cluster"], ["etcd-3.6"]])
  test.skipIf(serverCommand(program) === undefined)(
    `a second member joins ${[program, ...flags].join(" ")} after a restore with only --data-dir, and doctor's advice`,
    slow,
    async () => {
      const [file] = await snapshots();
      const cluster = await ServerCluster.create(scope, { program, members: 1, flags });
      const [first] = cluster.members;
      await restore(ownBinary("quorateutl"), file, `--data-dir=${first.dataDir}`);
      cluster.startAll();
      await cluster.ready();
      const at = { endpoints: [first.clientUrl] };
      const { stdout } = await runProgram(ownBinary("quoratectl"), ["doctor", `--endpoints=${first.clientUrl}`]);
      const advice = /member update \S+ \S+/.exec(stdout)?.[0];
      expect(advice !== undefined, stdout).toBe(program !== "quorate");
      if (advice !== undefined) await ctlOk(advice.split(" "), at);
      const second = await cluster.join();
      await ctlOk(["member", "add", second.name, `--peer-urls=${second.peerUrl}`], at);
      second.flags = second.flags.filter((flag) => !flags.includes(flag));
      second.start();
      await second.ready();
      expect(await ctlOk(["get", "k"], { endpoints: [second.clientUrl] })).toBe("k\nv\n");
    },
  );

test("a watch that resumes after a second restore of one snapshot ends as compacted", slow, async () => {
  const [file] = await snapshots();
  const tool = ownBinary("quorateutl");
  const cluster = await restoredCluster([tool, file], [tool, file]);
  const { endpoints } = cluster;
  cluster.startAll();
  await cluster.ready();
  const command = realBinary("etcdctl-3.7") ?? "";
  const revision = JSON.parse(await ctlOk(["put", "k", "first", "-w", "json"], { endpoints })).header.revision;
  const watch = scope.spawn({
    name: "watch",
    command,
    args: [`--endpoints=${endpoints.join()}`, "watch", "k", `--rev=${revision}`],
  });
  await ctlOk(["put", "k", "second"], { endpoints });
  await watch.waitForOutput(/second/);
  await cluster.stop();
  const all = `--initial-cluster=${initialCluster(cluster.members)}`;
  for (const { name, dataDir, peerUrl } of cluster.members) {
    rmSync(dataDir, { recursive: true });
    await restore(
      tool,
      file,
      all,
      `--name=${name}`,
      `--data-dir=${dataDir}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    );
  }
  cluster.startAll();
  await watch.waitForOutput(/required revision has been compacted/, 60_000);
  const { address } = await startFront(scope, { program: "grpc-proxy", endpoints });
  const args = [`--endpoints=${address}`, "watch", "k", `--rev=${revision + 2}`];
  await scope.spawn({ name: "proxied", command, args }).waitForOutput(/required revision has been compacted/, 60_000);
});
