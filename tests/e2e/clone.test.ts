/** A copy of a new member, whose database has no members yet, starts on another machine. */
import { cpSync } from "node:fs";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { bootstrapCluster, ctl, ServerCluster } from "../support/index.ts";
import { at, expectKey, put, valueAt } from "./support/lost-disks.ts";

test("a clone stays out of the cluster of its original, even if only its log has the members", async () => {
  const scope = scopeOfTest();
  const cluster = await ServerCluster.create(scope, { program: "quorate" });
  await bootstrapCluster(cluster, () => ["--backend-batch-interval=10m"]);
  const [m1, , m3] = cluster.members;
  await put(m1, "production");
  await expectKey(m3, "production");
  await m3.kill();
  const [clone] = (await ServerCluster.create(scope, { program: "quorate", members: 1 })).members;
  cpSync(m3.dataDir, clone.dataDir, { recursive: true });
  const own = clone.flags.filter((flag) => !/^--(initial-cluster|name)/.test(flag));
  clone.flags = ["start", `--peers=${clone.peerUrl}`, "--insecure", ...own];
  await clone.start().waitForOutput(/calls only the members to which --peers leads|ready to serve client requests/);
  expect((await ctl(["put", "drill", "drill", "--command-timeout=3s"], at(clone))).code).not.toBe(0);
  expect(await valueAt(m1, "drill")).toBe("");
});
