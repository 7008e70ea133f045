/** Members that lack CPU by the kernel's own counts. */
import { existsSync, mkdirSync, rmdirSync, writeFileSync } from "node:fs";
import { encodePutRequest, KVMethods } from "@quorate/api";
import { expect, test } from "vitest";
import { callDuring } from "../bench/paced-calls.ts";
import { scopeOfTest } from "../library/support.ts";
import { startBusyLoops } from "../support/busy-loops.ts";
import { pause, ServerCluster } from "../support/index.ts";
import { doctor } from "./support.ts";

const patience = { timeout: 90_000, interval: 500 };
const request = encodePutRequest({ key: Buffer.from("k"), value: Buffer.alloc(10_000) });
const putDuring = (work, urls, perSecond) =>
  callDuring(work, { urls, perSecond, timeoutMs: 30_000, method: KVMethods.put, requestAt: () => request });

async function expectFinding(cluster, evidence) {
  const findings = async () => JSON.stringify((await doctor(cluster.endpoints)).findings);
  await pause(10_000);
  await expect.poll(findings, patience).toContain(evidence);
  for (const { process } of cluster.members) expect(process.output).not.toMatch(/the disk of the \w+ is slow/);
}

test.skipIf(!existsSync("/proc/thread-self/schedstat")).each([4, 12])(
  "doctor names the wait for a core next to %i busy loops for each core, and no member blames its disk",
  async (perCore) => {
    const cluster = await ServerCluster.start(scopeOfTest(), { program: "quorate" });
    const loops = startBusyLoops(scopeOfTest(), { perCore });
    await putDuring(expectFinding(cluster, "waits for a core"), cluster.endpoints, 100);
    await loops.close();
    await expect.poll(async () => (await doctor(cluster.endpoints)).names, patience).toEqual([]);
  },
);

const [root, limitFile] = existsSync("/sys/fs/cgroup/cpu")
  ? ["/sys/fs/cgroup/cpu", "cpu.cfs_quota_us"]
  : ["/sys/fs/cgroup", "cpu.max"];

test.skipIf(process.getuid?.() !== 0 || !existsSync(root))("doctor names an exhausted CPU limit of 300m", async () => {
  const group = `${root}/quorate-test-${process.pid}`;
  mkdirSync(group);
  scopeOfTest().defer(() => rmdirSync(group));
  const cluster = await ServerCluster.start(scopeOfTest(), { program: "quorate", members: 1 });
  writeFileSync(`${group}/${limitFile}`, "30000");
  writeFileSync(`${group}/cgroup.procs`, String(cluster.members[0].process.pid));
  await putDuring(expectFinding(cluster, "its CPU limit stops it"), cluster.endpoints, 1000);
  await cluster.stop();
});
