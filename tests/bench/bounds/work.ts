/** How long clients wait while members do other work. */
import { connectTo, openWatches } from "../../e2e/support/watches.ts";
import { type ServerMember, statuses, waitFor } from "../../support/index.ts";
import { fillMebibytes } from "../backup.ts";
import { prefix, prefixEnd } from "../load.ts";
import { databaseStatus, fill, withClient } from "../member-calls.ts";
import { probeEnvironment, TurnRecord } from "../turn-record.ts";
import { rangeAll } from "../turns.ts";
import { writePauseMs } from "./faults.ts";
import { durationMs, startCluster, type Trial } from "./trial.ts";

const key = Buffer.from("k");

export async function large({ scope, keys, expectBelow }: Trial): Promise<void> {
  const cluster = await startCluster(scope, { env: probeEnvironment });
  const { members, endpoints } = cluster;
  const leader = await cluster.leader();
  const follower = members.find((member) => member !== leader) as ServerMember;
  const termNow = async (): Promise<number> => Math.max(...(await statuses({ endpoints })).map(({ term }) => term));
  const firstTerm = await termNow();
  const turns = new TurnRecord(members);
  const during = async (what: string, action: () => Promise<unknown>): Promise<void> => {
    await turns.forget();
    await action();
    expectBelow(`longest turn: ${what}, ms`, (await turns.longestMs()) ?? Number.NaN, 50);
  };
  await during(`${keys} keys written`, () => fill(leader.clientUrl, keys, 64));
  await during("all keys read at the leader", () => rangeAll(leader, keys));
  await during("all keys read at a follower", () => rangeAll(follower, keys));
  await during("pages and a count", () =>
    withClient(follower.clientUrl, async (client) => {
      const range = { key: Buffer.from(prefix), rangeEnd: Buffer.from(prefixEnd) };
      for (let i = 0; i < 200; i++) await client.range({ ...range, limit: 10 });
      await client.range({ ...range, countOnly: true });
    }),
  );
  await during("values of 1.5 MB", async () => {
    for (const url of endpoints) {
      await withClient(url, async (client) => {
        await client.put({ key, value: Buffer.alloc(1_500_000, "x") });
        await client.range({ key });
      });
    }
  });
  expectBelow("elections meanwhile", (await termNow()) - firstTerm, 1);
}

export async function defragment({ scope, expectBelow }: Trial): Promise<void> {
  const cluster = await startCluster(scope);
  const { clientUrl } = await cluster.leader();
  await withClient(clientUrl, async (client) => {
    for (let round = 0; round < 3; round++) await fillMebibytes(client, 8);
    await client.compact({ revision: (await databaseStatus(clientUrl)).revision, physical: true });
  });
  const pauseMs = await writePauseMs(cluster, async () => {
    for (const url of cluster.endpoints) await withClient(url, (client) => client.defragment());
  });
  expectBelow("pause of writes while each member defragments, ms", pauseMs, 1000);
}

export async function watchers({ scope, expectBelow }: Trial): Promise<void> {
  const [url = ""] = (await startCluster(scope, { members: 1 })).endpoints;
  const windows = { streamWindowBytes: 65_535, connectionWindowBytes: 65_535 };
  const opened = Array.from({ length: 200 }, () => openWatches(connectTo(scope, url, windows), [{ key: "k" }]));
  const stalled = (await Promise.all(opened)).flat();
  for (const watch of stalled) watch.pause();
  await withClient(url, async (client) => {
    const value = Buffer.alloc(100_000, "x");
    const times: number[] = [];
    while (times.length < 200) times.push(await durationMs(() => client.put({ key, value })));
    expectBelow("longest put while 200 watchers do not read, ms", Math.max(...times), 2000);
  });
  for (const watch of stalled) watch.cancel();
}

export async function expiry({ scope, expectBelow }: Trial): Promise<void> {
  const [url = ""] = (await startCluster(scope, { members: 1 })).endpoints;
  await withClient(url, async (client) => {
    const { id } = await client.leaseGrant(3);
    const lifeMs = await durationMs(async () => {
      await client.put({ key, lease: id });
      await waitFor("the key to go", async () => (await client.range({ key })).count === 0);
    });
    expectBelow("life of a key with a lease of 3 s, ms", lifeMs, 6000);
  });
}
