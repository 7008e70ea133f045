// Connects, watches, locks and aborts many times, and prints what is left. Then it must end by itself.
import { getEventListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@quorate/client";

const [endpoints, count] = process.argv.slice(2);
const { signal } = new AbortController();
const ignoreAbort = (error) => (error.name === "AbortError" ? undefined : Promise.reject(error));

async function round(etcd, at) {
  const keys = etcd.keyspace(`leaks/${at % 20}/`);
  const stop = new AbortController();
  const watch = keys.watch({ signal: stop.signal });
  const follower = keys.follow({ signal });
  const reading = Promise.all(
    [watch.next(), keys.get("a", { signal: stop.signal })].map((call) => call.catch(ignoreAbort)),
  );
  if (at % 2 === 0) await Promise.all([watch.ready, follower.ready]);
  if (at % 10 === 0) await etcd.lead(`leaks/lead/${at}`, () => undefined, { signal });
  stop.abort();
  await Promise.all([reading, follower.close()]);
}

const lasting = connect({ endpoints });
const session = await lasting.session();

async function rounds(total) {
  let started = 0;
  const work = async () => {
    for (let at = started++; at < total; at = started++) {
      const etcd = connect({ endpoints });
      await Promise.all([round(etcd, at), round(lasting, at)]);
      if (at % 5 === 0) await (await session.lock(`leaks/lock/${at}`, { signal })).close();
      await etcd.close();
    }
  };
  await Promise.all(Array.from({ length: 10 }, work));
  await sleep(500);
  globalThis.gc();
  return process.memoryUsage().heapUsed;
}

const warm = await rounds(count / 10);
const grownBytes = (await rounds(count)) - warm;
const listeners = [signal, session.signal].map((one) => getEventListeners(one, "abort").length);
await lasting.close();
await sleep(100);
const handles = process.getActiveResourcesInfo().filter((name) => name !== "PipeWrap");
console.log(JSON.stringify({ grownBytes, listeners, handles }));
