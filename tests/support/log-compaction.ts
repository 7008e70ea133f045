import type { ServerMember } from "./cluster.ts";
import { pause } from "./wait.ts";

const timeoutMs = 60_000;

async function commitIndexOf({ clientUrl }: ServerMember): Promise<number> {
  const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
  return Number(/^etcd_server_proposals_committed_total (\S+)$/m.exec(metrics)?.[1]);
}

/**
 * Repeats `write` until these members of Quorate have dropped the entry after the present commit index. A member that is
 * away since before the call then needs a snapshot.
 *
 * No fixed number of writes ensures that. A member compacts its log in the background, and a leader keeps its log for
 * 30 s after it has sent a snapshot.
 */
export async function writeUntilCompacted(
  members: readonly ServerMember[],
  write: () => Promise<unknown>,
): Promise<void> {
  const commit = Math.max(...(await Promise.all(members.map(commitIndexOf))));
  const hasCompacted = ({ process }: ServerMember): boolean =>
    process.logLines().some((line) => line["msg"] === "compacted Raft logs" && Number(line["compact-index"]) > commit);
  for (const deadlineMs = performance.now() + timeoutMs; performance.now() < deadlineMs;) {
    await write();
    await pause(100);
    if (members.every(hasCompacted)) return;
  }
  throw new Error(`timed out after ${timeoutMs} ms waiting for a compaction of the log after index ${commit}`);
}
