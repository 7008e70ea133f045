import { expect, test, vi } from "vitest";
import { StoreError } from "../errors.ts";
import { runAgent } from "./agent.ts";
import { newMetrics } from "./metrics.ts";

test("an agent whose empty target lacks its volume says so, and neither saves a snapshot nor exits", async () => {
  const stop = new AbortController();
  const log = vi.fn(() => stop.abort());
  const client = { range: () => Promise.resolve({ header: { clusterId: 1n, revision: 5 } }), snapshot: vi.fn() };
  const store = { findUnmounted: () => new StoreError("away", "not mounted", "Mount it.") };
  const target = { store, recipients: [], timelines: () => Promise.resolve([]) };
  const clock = { read: () => ({ earliestMs: 0, latestMs: 0 }) };
  await runAgent({ client, target, clock, logger: { log }, metrics: newMetrics(), signal: stop.signal });
  expect(log.mock.calls).toEqual([
    ["warn", "cannot record the cluster", { error: "not mounted", advice: "Mount it." }],
  ]);
  expect(client.snapshot).not.toHaveBeenCalled();
});
