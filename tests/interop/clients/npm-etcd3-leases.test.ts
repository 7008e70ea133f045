/** Leases, locks and elections of the npm package `etcd3`, with a cluster of Quorate whose leaders are killed. */
import { EtcdLockFailedError, Etcd3 } from "etcd3";
import { afterAll, expect, test } from "vitest";
import { pause, Scope, ServerCluster, waitFor } from "../../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";
const ttlSeconds = 4;

test("npm etcd3 keeps its lease, its lock and its election when leaders are killed", { timeout: 120_000 }, async () => {
  const cluster = await ServerCluster.start(scope, { program, members: 3 });
  const newClient = (): Etcd3 => {
    const client = new Etcd3({ hosts: cluster.endpoints });
    scope.defer(() => client.close());
    return client;
  };
  const holder = newClient();
  const other = newClient();
  const lost: unknown[] = [];

  const lease = holder.lease(ttlSeconds);
  lease.on("lost", (error) => lost.push(error));
  await lease.put("service/1").value("here");
  const lock = holder.lock("job").ttl(ttlSeconds);
  await lock.acquire();
  const campaign = holder.election("leader", ttlSeconds).campaign("first");
  campaign.on("error", (error: unknown) => lost.push(error));
  await new Promise<void>((resolve) => campaign.once("elected", resolve));
  const second = other.election("leader", ttlSeconds).campaign("second");
  let secondIsElected = false;
  second.on("elected", () => (secondIsElected = true));

  for (let i = 0; i < 2; i++) {
    const leader = await cluster.leader();
    await leader.kill();
    // Without renewals, the leases would end during this pause, even if a new leader has extended them.
    await pause(2.5 * ttlSeconds * 1000);
    expect(lost).toEqual([]);
    expect(await other.get("service/1").string()).toBe("here");
    await expect(other.lock("job").ttl(ttlSeconds).acquire()).rejects.toThrow(EtcdLockFailedError);
    expect(await other.election("leader").leader()).toBe("first");
    expect(secondIsElected).toBe(false);
    leader.start();
    await leader.ready();
  }

  await campaign.resign();
  await waitFor("the second candidate to be elected", () => secondIsElected || undefined);
  await second.resign();
  await lock.release();
  await other
    .lock("job")
    .ttl(ttlSeconds)
    .do(() => undefined);
  await lease.revoke();
  expect(await other.get("service/1").exists()).toBe(false);
});
