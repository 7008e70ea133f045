/** The client's progress requests at real etcd, where "created" can overtake a progress notification. */
import { Client } from "@quorate/client";
import { afterAll, expect, test } from "vitest";
import { realBinary, Scope, ServerCluster } from "../../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

test.skipIf(realBinary("etcd-3.6") === undefined)(
  "a watch from an old revision gets its events from etcd if progress was requested just before",
  async () => {
    const { endpoints } = await ServerCluster.start(scope, { program: "etcd-3.6", members: 1 });
    const client = new Client({ endpoints, timeoutMs: 20_000 });
    scope.defer(() => client.close());
    const old = Buffer.from("old");
    const busy = Buffer.from("busy");
    const startRevision = (await client.put({ key: old })).header?.revision ?? 0;
    // Each event of these watches needs a read of the previous value, so that etcd's queue is rarely empty.
    const readers = Array.from({ length: 20 }, async () => {
      for await (const _ of client.watch({ key: busy, prevKv: true }));
    });
    for (let round = 0; round < 20; round++) {
      const puts = Array.from({ length: 4 }, () => client.put({ key: busy, value: new Uint8Array(10_000) }));
      await Promise.race(puts);
      client.requestProgress();
      await Promise.resolve();
      const watch = client.watch({ key: old, startRevision });
      expect((await watch.next()).value?.events).toMatchObject([{ kv: { modRevision: startRevision } }]);
      await Promise.all([...puts, watch.return?.()]);
    }
    await client.close();
    await Promise.all(readers);
  },
);
