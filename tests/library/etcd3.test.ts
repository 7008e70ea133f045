/** What docs/reference/client.md says about locks and elections. */
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import { clusterOfTest } from "./support.ts";

test("a lock of npm etcd3 excludes none of ours, and its election excludes lead only under its own prefix", async () => {
  const cluster = await clusterOfTest();
  const etcd = cluster.client();
  const old = new Etcd3({ hosts: cluster.endpoints });
  onTestFinished(() => old.close());
  const lock = await old.lock("job").acquire();
  expect(await (await etcd.session()).tryLock("job")).toBeDefined();
  await lock.release();
  const campaign = old.election("cron").campaign("old");
  await campaign.wait();
  expect(await etcd.lead("cron", () => "runs")).toBe("runs");
  await expect(etcd.lead("election/cron", () => "runs", { timeoutMs: 500 })).rejects.toThrow(
    "context deadline exceeded",
  );
  await campaign.resign();
  expect(await etcd.lead("election/cron", () => "runs")).toBe("runs");
});
