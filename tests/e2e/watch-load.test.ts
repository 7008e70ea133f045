/**
 * Tests demanding and misbehaving clients of the Watch service. QUORATE_PROGRAM=etcd-3.6 runs these tests with real
 * etcd.
 */
import { encodeCompactionRequest } from "@quorate/api";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { resetPeak, usageOf } from "../bench/usage.ts";
import { ManyWatches } from "../bench/watch/many-watches.ts";
import { scaled, Scope, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";
import { bytes, KvClient } from "./support/kv-client.ts";
import { connectTo, openWatches } from "./support/watches.ts";

const scope = new Scope();
afterAll(() => scope.close());

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";

/** Returns a function that returns by how many MiB the member's memory has grown at most since now. */
function memoryFromNow({ process }: ServerMember): () => number {
  resetPeak([process.pid]);
  const before = usageOf([process.pid]).peakMegabytes;
  return () => usageOf([process.pid]).peakMegabytes - before;
}

/** Returns the numbers of streams and watches in a member's metrics. */
async function openAt({ clientUrl }: ServerMember): Promise<number[]> {
  const page = await (await fetch(`${clientUrl}/metrics`)).text();
  return ["watch_stream", "watcher"].map((name) =>
    Number(new RegExp(`^etcd_debugging_mvcc_${name}_total (\\S+)`, "m").exec(page)?.[1]),
  );
}

test("a member frees the watches of broken connections", async () => {
  // Node enlarges its young generation for many rounds, which would look like a leak.
  const nodeOptions = program === "quorate" ? ["--max-semi-space-size=4"] : [];
  const [member] = (await ServerCluster.start(scope, { program, members: 1, nodeOptions })).members;
  const client = new KvClient(member.clientUrl);
  scope.defer(() => client.close());
  const memory: number[] = [];
  const growth = memoryFromNow(member);
  for (let round = 0; round < 8; round++) {
    const watches = new ManyWatches(member.clientUrl, { connections: 50, streams: 100 });
    await watches.watch(10_000, (i) => ({ key: bytes(`cut/${i % 100}`) }));
    await client.put("cut/1", "v", 30_000);
    await watches.received(100);
    expect(await openAt(member)).toEqual([100, 10_000]);
    watches.close();
    await waitFor("the member to free the watches", async () => (await openAt(member)).every((count) => count === 0));
    memory.push(growth());
  }
  // Later rounds can reuse the memory of the first ones.
  expect((memory.at(-1) as number) - (memory[2] as number), `MiB after each round: ${memory.join(", ")}`).toBeLessThan(
    30,
  );
});

describe("a member with watches", () => {
  let member: ServerMember;
  let client: KvClient;
  const put = async (key: string, value: Uint8Array | string): Promise<number> =>
    (await client.put(key, value, 30_000)).header?.revision ?? 0;

  beforeAll(async () => {
    const cluster = await ServerCluster.start(scope, { program, members: 1 });
    member = cluster.members[0] as ServerMember;
    client = new KvClient(member.clientUrl);
    scope.defer(() => client.close());
  });

  test("a member uses limited memory to send values of 1.4 MB to 500 watch streams", {
    timeout: 120_000,
  }, async () => {
    const growth = memoryFromNow(member);
    const watches = new ManyWatches(member.clientUrl, { connections: 50, streams: 500 });
    await watches.watch(500, () => ({ key: bytes("huge") }));
    const value = Buffer.alloc(1_400_000, "x");
    for (let i = 1; i <= scaled(1, 4); i++) {
      await put("huge", value);
      await watches.received(i * 500);
    }
    watches.close();
    // A copy of one value for each watch would need 700 MB.
    expect(growth()).toBeLessThan(300);
  });

  test("200 watchers that do not read use limited memory, block no other client, and get every event later", {
    timeout: 120_000,
  }, async () => {
    const growth = memoryFromNow(member);
    const stalled = await Promise.all(
      Array.from({ length: 200 }, async () => {
        const own = connectTo(scope, member.clientUrl, { streamWindowBytes: 65_535, connectionWindowBytes: 65_535 });
        return (await openWatches(own, [{ key: "stalled" }]))[0];
      }),
    );
    for (const watch of stalled) watch?.pause();
    const value = Buffer.alloc(100_000, "x");
    const revisions: number[] = [];
    // The watchers read again only after the last put, so a put that waited for them would never end.
    for (let i = 0; i < scaled(50, 200); i++) revisions.push(await put("stalled", value));
    // Each watch waits for 5 MB or more.
    expect(growth()).toBeLessThan(200);
    for (const watch of stalled.slice(0, 20)) watch?.resume();
    for (const watch of stalled.slice(20)) watch?.cancel();
    await waitFor("all events", () => stalled.slice(0, 20).every((watch) => watch?.last === revisions.at(-1)), {
      timeoutMs: 60_000,
    });
    for (const watch of stalled.slice(0, 20)) expect(watch?.revisions).toEqual(revisions);
    for (const watch of stalled) watch?.cancel();
  });

  test("a watch loses no event while thousands of others are created and cancelled", async () => {
    const own = connectTo(scope, member.clientUrl);
    const [steady] = await openWatches(own, [{ key: "storm/", rangeEnd: "storm0" }]);
    const revisions: number[] = [];
    let isStorming = true;
    const writer = (async () => {
      while (isStorming) revisions.push(await put(`storm/${revisions.length % 50}`, "v"));
    })();
    for (let round = 0; round < scaled(10, 20); round++) {
      const watches = await openWatches(
        own,
        Array.from({ length: 200 }, (_, i) => ({ key: `storm/${i % 50}`, startRevision: i % 2 === 0 ? 0 : 2 })),
      );
      for (const watch of watches) watch.cancel();
    }
    isStorming = false;
    await writer;
    await waitFor("the last event", () => steady?.last === revisions.at(-1));
    expect(steady?.revisions).toEqual(revisions);
    steady?.cancel();
    await waitFor("the member to free the watches", async () => (await openAt(member)).every((count) => count === 0));
  });

  test("watches from past revisions get all events, or fail with the compact revision, while history is compacted", async () => {
    const own = connectTo(scope, member.clientUrl);
    const first = await put("race", "v");
    let last = first;
    let writing = true;
    const writer = (async () => {
      while (writing) last = await put("race", "v");
    })();
    const compactor = (async () => {
      while (writing) {
        await waitFor("more revisions", () => last > first + 60);
        await client
          .call("/etcdserverpb.KV/Compact", encodeCompactionRequest({ revision: last - 50 }), () => undefined)
          .catch(() => undefined); // The revision was compacted already.
      }
    })();
    let compacted = 0;
    let complete = 0;
    for (let round = 0; round < scaled(5, 40) || Math.min(compacted, complete) <= 20; round++) {
      const starts = Array.from({ length: 20 }, (_, i) => Math.max(first, last - 10 * i));
      const until = last;
      const watches = await openWatches(
        own,
        starts.map((startRevision) => ({ key: "race", startRevision })),
      );
      await waitFor("all watches to have the last event or to be compacted", () =>
        watches.every((watch) => watch.last >= until || watch.compactRevision > 0),
      );
      watches.forEach((watch, i) => {
        const expected = watch.revisions.map((_, at) => (starts[i] as number) + at);
        expect(watch.revisions).toEqual(expected);
        if (watch.compactRevision > 0) {
          compacted += 1;
          expect(watch.compactRevision).toBeGreaterThan((starts[i] as number) + watch.revisions.length);
        } else {
          complete += 1;
        }
        watch.cancel();
      });
    }
    writing = false;
    await Promise.all([writer, compactor]);
    expect(Math.min(compacted, complete)).toBeGreaterThan(20);
  });
});
