/** A cluster with one member, whose disk is in memory. */
import type { LogIndex } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { MemoryCluster } from "@quorate/member/testing";

export const memberName = "m1";

/** Returns whether the member has stopped because it was removed. @throws any other reason. */
export function isRemoved(cluster: MemoryCluster): boolean {
  const { stopped } = cluster.node(memberName);
  if (stopped?.kind === "fatal") throw stopped.error;
  return stopped !== undefined;
}

/** Returns the member. @throws what has ended it. */
export function running(cluster: MemoryCluster): Member {
  isRemoved(cluster);
  return cluster.node(memberName).running;
}

/** Cuts the power of the member, and starts it again. */
export function restart(cluster: MemoryCluster): Promise<Member> {
  cluster.kill(memberName);
  return cluster.boot(memberName);
}

/** Uploads the database of the snapshot at `index`. Returns whether the member accepts it. */
export function upload(cluster: MemoryCluster, index: LogIndex, database: Uint8Array): Promise<boolean> {
  const sink = running(cluster).receiveDatabase(index);
  const received = Promise.resolve(sink.write(database)).then(() => sink.commit());
  return cluster.settle(
    received.then(
      () => true,
      () => false,
    ),
  );
}
