/** What anybody can post to a member, between its own writes and restarts. Its data directory must survive all of it. */
import { KvError } from "@quorate/api";
import type { Member } from "@quorate/member";
import type { Storage } from "@quorate/datadir";
import { databaseOf, MemoryCluster } from "@quorate/member/testing";
import { FakeHost, refusalToStep } from "@quorate/peer/testing";
import type { Message } from "@quorate/raft";
import { isRemoved, memberName, restart, running, upload } from "../engine/one-member.ts";
import { type Step, stepsOf } from "../engine/steps.ts";
import { expectSame, type Target } from "../engine/target.ts";
import { changePosts, Kind, kinds, messageFor, postSeeds } from "./post-steps.ts";

/** So that a few entries are enough for a snapshot. */
const overrides = { snapshotCount: 8, snapshotCatchUpEntries: 2 };

function post(member: Member, message: Message): void {
  const host = new FakeHost(member.id);
  host.term = member.term;
  if (refusalToStep(host, message) === undefined) member.step(message, "posted");
}

/** Up to 1.3 s, or with the highest bit up to 13 s, because leaders do some work only every few seconds. */
const waitMs = (byte: number): number => (byte % 128) * (byte < 128 ? 10 : 100);

async function perform(cluster: MemoryCluster, { kind, data }: Step): Promise<void> {
  if (isRemoved(cluster)) await cluster.boot(memberName);
  const member = running(cluster);
  if (kind === Kind.put) cluster.put(member, "key", "value").catch(() => undefined);
  else if (kind === Kind.wait) await cluster.clock.advance(waitMs(data[0] ?? 1));
  else if (kind === Kind.restart) await restart(cluster);
  if (kind !== Kind.post && kind !== Kind.upload) return;
  const message = messageFor(member, data);
  if (message === undefined) return;
  const index = message.snapshot?.metadata.index;
  if (kind === Kind.post) post(member, message);
  else if (index !== undefined && (await upload(cluster, index, await databaseOf(cluster)))) post(member, message);
}

/**
 * Returns a hash of the keys, or undefined if the revision was compacted. Other state may change after a restart, because
 * more entries can be committed.
 */
async function keysOf(
  cluster: MemoryCluster,
  revision = 0,
): Promise<Awaited<ReturnType<Storage["hashKv"]>> | undefined> {
  const result = running(cluster).storage.hashKv(revision);
  return cluster.settle(
    result.catch((error: unknown) => {
      if (error instanceof KvError && error.code === "compacted") return undefined;
      throw error;
    }),
  );
}

export const posts: Target = {
  name: "posts",
  seeds: postSeeds,
  mutate: changePosts,
  microsecondsPerByte: 1000,
  run: async (input) => {
    const cluster = await MemoryCluster.start(1, { overrides });
    for (const step of stepsOf(input, kinds)) await perform(cluster, step);
    await cluster.clock.advance(100);
    const before = isRemoved(cluster) ? undefined : await keysOf(cluster);
    await restart(cluster);
    await cluster.clock.advance(100);
    if (isRemoved(cluster)) return;
    if (before !== undefined) {
      const after = await keysOf(cluster, before.hashRevision);
      if (after?.compactRevision === before.compactRevision)
        expectSame(after, before, "a restart has changed the keys");
    }
    running(cluster).abandon();
  },
};
