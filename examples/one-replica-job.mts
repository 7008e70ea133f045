// A job that runs on one replica only. Start this in two terminals, then stop the one that works.
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, json, type Term } from "@quorate/client";

const etcd = connect(); // ETCDCTL_ENDPOINTS, or 127.0.0.1:2379
const jobs = etcd.keyspace("jobs/", json<number>());
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());

async function work({ signal, held }: Term): Promise<void> {
  for (;;) {
    try {
      // With `held`, a replica that has lost the leadership without knowing cannot write.
      const run = await etcd.atomically(
        async (t) => {
          const next = ((await t.get(jobs, "runs"))?.value ?? 0) + 1;
          t.put(jobs, "runs", next);
          return next;
        },
        { if: [held], signal },
      );
      console.log(`run ${run}`);
    } catch (error) {
      signal.throwIfAborted();
      console.error(`this run has failed: ${String(error)}`);
    }
    await sleep(1000, undefined, { signal });
  }
}

console.log("waiting for the leadership");
await etcd.lead("elections/job", work, { value: `${hostname()}/${process.pid}`, signal: stop.signal });
await etcd.close();
