import { expect, test } from "vitest";
import { MemoryCluster } from "../../testing/cluster.ts";

test("two members that remove each other do not hand the leadership back and forth for ever", async () => {
  const cluster = await MemoryCluster.start(2, { overrides: { strictReconfigCheck: false } });
  await cluster.clock.advance(6000);
  const [a, b] = cluster.up();
  const { term } = a;
  // Without a leader, both requests wait in their queues.
  cluster.isolate("m1");
  await cluster.clock.advance(3000);
  const removals = [a.changes.remove(b.id), b.changes.remove(a.id)];
  cluster.heal();
  await cluster.settle(Promise.any(removals));
  expect(Math.max(a.term, b.term) - term).toBeLessThan(6);
});
