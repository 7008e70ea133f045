import { expect, test } from "vitest";
import { MemoryPool } from "./memory-pool.ts";

/** In the order incomplete requests, requests, open calls, responses, watches, connections. */
const limitsOf = (pool: MemoryPool): number[] => Object.values(pool.budgets).map(({ bytesMax }) => bytesMax);

test.each([
  ["nothing", {}, [800, 800, 450, 600, 450, 1500]],
  ["less than the reserves", { requests: 50, watches: 30 }, [800, 800, 450, 600, 450, 1500]],
  ["many responses", { responses: 600 }, [350, 350, 450, 600, 450, 1500]],
  ["a response that is larger than the pool", { responses: 5000 }, [350, 350, 450, 600, 450, 1500]],
  ["watches, which count one and a half times", { watches: 200 }, [550, 550, 300, 412, 450, 1000]],
  ["all watches and open calls that fit", { watches: 450, openCalls: 50 }, [150, 150, 50, 112, 450, 200]],
  ["connections, which count half", { connections: 400 }, [600, 600, 350, 450, 350, 1500]],
  ["all connections that fit", { connections: 1500 }, [50, 50, 50, 50, 50, 1500]],
])("the budgets of a pool of 1,000 that holds %s get what the others have left", (_, used, limits) => {
  const pool = new MemoryPool(1000);
  for (const [name, bytes] of Object.entries(used)) pool[name].add(bytes);
  expect(limitsOf(pool)).toEqual(limits);
  for (const [name, bytes] of Object.entries(used)) pool[name].add(-bytes);
  expect(limitsOf(pool)).toEqual([800, 800, 450, 600, 450, 1500]);
});

test.each([
  [500, 400],
  [600, 300],
  [5000, 100],
])("next to connections of %i in a pool of 1,000, a cache of 400 may keep %i", (connectionBytes, cacheBytes) => {
  const pool = new MemoryPool(1000);
  pool.connections.add(connectionBytes);
  expect(pool.cacheBytesMax(400)).toBe(cacheBytes);
});

test("a pool tells once how much the requests held when one was refused", () => {
  const pool = new MemoryPool(1000);
  pool.responses.add(700);
  pool.incompleteRequests.add(20);
  expect([pool.requests.tryAdd(300), pool.takeRefusal()]).toEqual([true, Number.POSITIVE_INFINITY]);
  expect([pool.requests.tryAdd(100), pool.takeRefusal()]).toEqual([false, 320]);
  expect(pool.takeRefusal()).toBe(Number.POSITIVE_INFINITY);
});

test("a quiet connection gets a few watches after others have taken all room for them", () => {
  const pool = new MemoryPool(1_000_000);
  pool.openCalls.add(100_000);
  pool.watches.add(450_000, { address: "leak" });
  const quiet = { address: "quiet" };
  expect(Array.from({ length: 100 }, () => pool.watches.tryAdd(500, quiet)).filter(Boolean)).toHaveLength(32);
});

test.each([
  ["as many as it needs", 1400, 0, 900],
  ["none if it is the larger holder", 600, 500, 600],
])("a full budget closes idle connections: %s", (_, connectionBytes, requestBytes, leftBytes) => {
  const pool = new MemoryPool(1000);
  pool.connections.add(connectionBytes);
  pool.closeIdleConnection = () => (pool.connections.add(-10), true);
  pool.requests.add(requestBytes + 1);
  expect([pool.requests.tryAdd(349), pool.connections.bytes]).toEqual([requestBytes === 0, leftBytes]);
});
