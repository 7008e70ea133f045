/** The workloads for watches. They use one member. The clients run in this process and only count events. */
import { pause } from "../../support/index.ts";
import { databaseStatus } from "../member-calls.ts";
import { memoryOf } from "../memory.ts";
import { type Bench, cpuMicrosOf, grouped, type Workload } from "../own-clients/bench.ts";
import { keyOf, p99, putAll, putAtRate } from "../own-clients/writers.ts";
import { ManyWatches } from "./many-watches.ts";

/** 100,000 watches on 100 streams observe one key each, with 1,000 puts per second. */
async function measureManyKeys(bench: Bench): Promise<void> {
  const watches = bench.quick ? 10_000 : 100_000;
  const perSecond = 1_000;
  const seconds = bench.quick ? 2 : 15;
  const puts = perSecond * seconds;
  // This step has no common factor with the number of keys, so all keys are reached.
  const keyAt = (i: number): Uint8Array => keyOf("keys/", (i * 7_919) % watches);
  const crowd = new ManyWatches(bench.member.clientUrl, { connections: 20, streams: 100 });
  try {
    await crowd.watch(watches, (i) => ({ key: keyOf("keys/", i) }));
    let written = 0;
    const write = async (count: number): Promise<void> => {
      written += count;
      await putAtRate(bench.client, { perSecond, keyAt, isOver: (i) => i >= count });
      await crowd.received(written);
    };
    await write(puts / 5);
    const micros = await cpuMicrosOf(bench, () => write(puts));
    await write(puts / 5);
    const what = `${grouped(watches)} watches of a key each, ${grouped(perSecond)} puts/s`;
    bench.record(`${what}: CPU, µs a put`, micros / puts, { atMost: 0.7 });
  } finally {
    crowd.close();
  }
}

/** The memory of an idle watch, computed from the difference between a quarter of the watches and all. */
async function measureIdle(bench: Bench): Promise<void> {
  const all = bench.quick ? 20_000 : 200_000;
  const few = all / 4;
  const settleMs = bench.quick ? 1_000 : 5_000;
  const crowd = new ManyWatches(bench.member.clientUrl, { connections: 20, streams: 100 });
  const requestOf = (i: number): { key: Uint8Array } => ({ key: keyOf("idle/", i) });
  const bytes = async (): Promise<number> => {
    await pause(settleMs);
    return memoryOf(bench.member.process.pid).rssMegabytes * 2 ** 20;
  };
  try {
    await crowd.watch(few, requestOf);
    const before = await bytes();
    await crowd.watch(all - few, requestOf);
    const slope = ((await bytes()) - before) / (all - few);
    bench.record(`${grouped(few)} to ${grouped(all)} idle watches: RSS, bytes a watch`, slope, { atMost: 0.7 });
  } finally {
    crowd.close();
  }
}

/** 10,000 watches of a key with 10 events start 100,000 revisions in the past. Meanwhile, other clients put keys. */
async function measureCatchUp(bench: Bench): Promise<void> {
  const watches = bench.quick ? 1_000 : 10_000;
  const eventsEach = 10;
  const revisions = watches * eventsEach;
  const { revision } = await databaseStatus(bench.member.clientUrl);
  await putAll(bench.client, { count: revisions, clients: 256, keyAt: (i) => keyOf("past/", i % watches) });
  const crowd = new ManyWatches(bench.member.clientUrl, { connections: 20, streams: 20 });
  try {
    let caughtUp = false;
    const startedMs = performance.now();
    const others = putAtRate(bench.client, {
      perSecond: 500,
      keyAt: (i) => keyOf("others/", i % 100),
      isOver: () => caughtUp,
    });
    try {
      await crowd.watch(watches, (i) => ({ key: keyOf("past/", i), startRevision: revision + 1 }));
      await crowd.received(revisions);
    } finally {
      caughtUp = true;
    }
    const what = `${grouped(watches)} watches from ${grouped(revisions)} revisions ago`;
    bench.record(`${what}: ms until all are level`, performance.now() - startedMs, { atMost: 1 });
    bench.record(`${what}: p99 ms of others' puts`, p99(await others), { atMost: 1 });
  } finally {
    crowd.close();
  }
}

/** The workloads for watches by name, for `--only`. */
export const watchWorkloads: Readonly<Record<string, Workload>> = {
  "watch-keys": { members: 1, run: measureManyKeys },
  "watch-idle": { members: 1, run: measureIdle },
  "watch-catch-up": { members: 1, run: measureCatchUp },
};
