/** A leader that stops answering while its connections stay open, as after a loss of power. */
import { hexId } from "@quorate/base";
import { pause, realBinary, Scope, type ServerCluster } from "../support/index.ts";
import type { FailedCalls } from "./failed-calls.ts";
import { untilWritten, withClient } from "./member-calls.ts";

export const lockCount = 24;
const ttlSeconds = 5;
/** The next leader has then deleted the key of each holder that has given up. */
const expiredMs = (ttlSeconds + 3) * 1000;

/** Freezes the leader while Go clients renew locks at the followers. Then it restarts that member. */
export async function silenceLeader(
  cluster: ServerCluster,
  calls: FailedCalls,
): Promise<{ firstWriteMs: number; lostLocks: number }> {
  const etcdctl = realBinary("etcdctl-3.6");
  if (etcdctl === undefined) throw new Error('etcdctl is missing; "npm run peers" builds it');
  const leader = await cluster.leader();
  const followers = cluster.endpoints.filter((url) => url !== leader.clientUrl);
  const holders = new Scope();
  try {
    return await withClient(followers[0] as string, async (client) => {
      for (let i = 0; i < lockCount; i++) {
        const { id } = await client.leaseGrant(ttlSeconds);
        await client.put({ key: Buffer.from(`lock/${i}`), lease: id });
        const args = [`--endpoints=${followers[i % followers.length]}`, "lease", "keep-alive", hexId(id)];
        await holders.spawn({ name: `holder-${i}`, command: etcdctl, args }).waitForOutput(/keepalived/);
        // This spreads the renewals over their interval.
        await pause((ttlSeconds * 1000) / 3 / lockCount);
      }
      const firstWriteMs = await calls.during(followers, async () => {
        const silentMs = performance.now();
        leader.process.signal("SIGSTOP");
        return (await untilWritten(followers)) - silentMs;
      });
      await pause(expiredMs);
      const { count } = await client.range({ key: Buffer.from("lock/"), rangeEnd: Buffer.from("lock0") });
      return { firstWriteMs, lostLocks: lockCount - count };
    });
  } finally {
    await holders.close();
    await leader.kill();
    leader.start();
    await cluster.ready();
  }
}
