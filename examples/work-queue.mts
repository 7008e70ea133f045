// A work queue. Start this in several terminals, and add jobs with: quoratectl put queue/jobs/NAME TEXT
// A job returns to the queue if its worker dies, so its work may run twice. Its result is stored exactly once.
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Entry, type LiveSession } from "@quorate/client";

const etcd = connect(); // ETCDCTL_ENDPOINTS, or 127.0.0.1:2379
const jobs = etcd.keyspace("queue/jobs/");
const claims = etcd.keyspace("queue/claims/");
const results = etcd.keyspace("queue/results/");
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());

/** Does the job, unless another worker has claimed or finished it. The claim ends with the session. */
async function maybeWork(
  { key, value, modRevision }: Entry<string>,
  session: LiveSession,
  signal: AbortSignal,
): Promise<void> {
  const isUnchanged = jobs.when(key).modRevision(modRevision);
  const claim = await etcd.txn(
    {
      if: [isUnchanged, claims.when(key).missing()],
      then: [claims.op.put(key, `${hostname()}/${process.pid}`, { session })],
    },
    { signal },
  );
  if (!claim.succeeded) return;
  console.log(`working on ${key}`);
  await sleep(500, undefined, { signal }); // The real work goes here.

  // A paused worker may have lost its claim without knowing. A job that was put again meanwhile stays in the queue.
  const isMine = claims.when(key).modRevision(claim.revision);
  const done = [results.op.put(key, value.toUpperCase()), jobs.op.delete(key), claims.op.delete(key)];
  if ((await etcd.txn({ if: [isMine, isUnchanged], then: done }, { signal })).succeeded) console.log(`finished ${key}`);
  else await etcd.txn({ if: [isMine], then: [claims.op.delete(key)] }, { signal });
}

async function serve(session: LiveSession): Promise<never> {
  const signal = AbortSignal.any([session.signal, stop.signal]);
  for (;;) {
    const waiting = jobs.list({ signal });
    for (const job of await waiting.toArray()) await maybeWork(job, session, signal);
    // Waits for a change since that list: a new job, or the end of a claim.
    for await (const _ of etcd.keyspace("queue/").watch({ from: waiting.revision + 1, signal })) break;
  }
}

while (!stop.signal.aborted) {
  let session: LiveSession | undefined;
  try {
    session = await etcd.session({ ttlSeconds: 5, signal: stop.signal });
    await serve(session);
  } catch (error) {
    if (!stop.signal.aborted) console.error(`starting again after: ${String(error)}`);
  }
  // After an error, the outcome of a claim may be unknown. The end of the session frees it in any case.
  await session?.close().catch(() => undefined);
  await sleep(1000, undefined, { signal: stop.signal }).catch(() => undefined);
}
await etcd.close();
