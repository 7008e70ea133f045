import { decodeKeyValue } from "@quorate/api";
import { pause, waitFor } from "../../support/index.ts";
import { bytes, KvClient, text } from "./kv-client.ts";

let runs = 0;

/**
 * Puts a new key and reads it at each endpoint, without retries, before, during and after `fault`. Calls start at a fixed
 * rate, so that some are always on their way. Returns the failures, and the keys that are missing or were put twice.
 */
export async function steadyCalls(endpoints, fault, intervalMs = 10) {
  const prefix = `steady/${runs++}/`;
  const clients = endpoints.map((endpoint) => new KvClient(endpoint));
  const calls = [];
  const failures = [];
  const written = [];
  const begin = (call) => calls.push(call.catch((error) => failures.push(error.message)));
  const timer = setInterval(() => {
    for (const client of clients) {
      const key = `${prefix}${calls.length}`;
      begin(client.put(key, "v").then(() => written.push(key)));
      begin(client.range({ key: bytes(key) }));
    }
  }, intervalMs);
  try {
    await waitFor("the first writes", () => written.length >= 10);
    await fault();
    await pause(500);
    clearInterval(timer);
    await Promise.all(calls);
    const { kvs } = await clients[0].range({ key: bytes(prefix), rangeEnd: bytes(`${prefix}~`) });
    const versions = new Map(kvs.map(decodeKeyValue).map(({ key, version }) => [text(key), version]));
    const twice = [...versions].filter(([, version]) => version > 1);
    return { calls: calls.length, failures, twice, missing: written.filter((key) => !versions.has(key)) };
  } finally {
    clearInterval(timer);
    for (const client of clients) client.close();
  }
}

export const noHarm = { failures: [], twice: [], missing: [] };

/** Each takes the leadership from a member, and ends with that member running. */
export const leaderFaults = {
  killed: (leader) => leader.kill().then(() => restart(leader)),
  stopped: (leader) => leader.stop().then(() => restart(leader)),
  paused: async (leader) => {
    process.kill(leader.process.pid, "SIGSTOP");
    await pause(2500);
    process.kill(leader.process.pid, "SIGCONT");
  },
};

async function restart(member) {
  member.start();
  await member.ready();
}
