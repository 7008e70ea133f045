/** The join of a learner over a link with a limited rate. It needs root. */
import { Client } from "@quorate/client";
import { type Scope, waitFor } from "../../support/index.ts";
import { RemoteJoin, socketOf } from "../../support/remote-join.ts";
import { keyOf, objectOf, putAll } from "./objects.ts";

export const linkMegabits = 500;

/** Returns the seconds from the start of a learner until it serves the last of `keys` objects. */
export async function joinOverLink(
  scope: Scope,
  program: string,
  flags: readonly string[],
  keys: number,
): Promise<number> {
  // A short log makes the leader send a snapshot, although few transactions have filled the store.
  const shortLog = ["--snapshot-count=100", "--snapshot-catchup-entries=100"];
  const cluster = await RemoteJoin.start(scope, { program, members: 1, flags: [...flags, ...shortLog] });
  await putAll(cluster.client, 0, keys, objectOf);
  await cluster.limitLink(linkMegabits);
  await waitFor("the addition", () => cluster.client.memberAdd(["http://far:2380"], true));
  const startedMs = performance.now();
  cluster.startMember(cluster.far);
  const serves = async (): Promise<boolean> => {
    // If no entry follows its snapshot, a learner of etcd can refuse its own publication for minutes.
    await cluster.client.put({ key: Buffer.from("tick") });
    // A new client does not wait between its attempts to connect.
    const learner = new Client({ endpoints: [socketOf(cluster.far)], followMembers: false, timeoutMs: 100 });
    try {
      return (await learner.range({ key: keyOf(keys - 1), serializable: true })).kvs.length > 0;
    } finally {
      await learner.close();
    }
  };
  await waitFor("the learner", serves, { intervalMs: 100, timeoutMs: 900_000 });
  if (cluster.snapshots !== 1) throw new Error(`the learner got ${cluster.snapshots} snapshots`);
  return (performance.now() - startedMs) / 1000;
}
