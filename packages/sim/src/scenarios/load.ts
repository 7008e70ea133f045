/** Load on the cluster during a scenario. */
import type { CheckId } from "../invariants/violation.ts";
import type { Attempt } from "./attempt.ts";
import type { ScenarioCluster } from "./scenario-cluster.ts";

export const busyPlan = { clients: 3, thinkUs: 20_000, keys: 5, operations: ["put", "get", "txn", "range"] } as const;

/** Runs clients for some seconds. */
export async function runClients(cluster: ScenarioCluster, seconds: number, clients = 3): Promise<void> {
  cluster.clients.running = true;
  cluster.clients.start(clients);
  await cluster.wait(seconds * 1000);
  cluster.clients.running = false;
}

/** Writes continuously for some seconds. Returns the number of acknowledged writes and of changes of the leader. */
export async function writeContinuously(
  cluster: ScenarioCluster,
  seconds: number,
): Promise<{ written: number; leaders: number }> {
  let written = 0;
  let leaders = 0;
  let last = cluster.leaderNow();
  for (let tick = 0; tick < seconds * 10; tick++) {
    const now = cluster.leaderNow();
    if (now !== undefined && now !== last) {
      leaders += 1;
      last = now;
    }
    if (now !== undefined) {
      cluster.put(now, "load", `load ${tick}`).then(
        (outcome) => {
          if (outcome.kind === "put") written += 1;
        },
        () => undefined,
      );
    }
    await cluster.wait(100);
  }
  return { written, leaders };
}

/** Starts a put and a read at each of these members every 50 ms. Rejects if one fails. */
export async function expectServed(
  cluster: ScenarioCluster,
  id: CheckId,
  names: readonly string[],
  ms: number,
): Promise<void> {
  const { scheduler } = cluster.world;
  const calls: Attempt<unknown>[] = [];
  for (const endUs = scheduler.nowUs + ms * 1000; scheduler.nowUs < endUs; await cluster.wait(50)) {
    for (const name of names) {
      for (const call of [cluster.put(name, name, `${name} ${scheduler.count}`), cluster.get(name, name)]) {
        calls.push(cluster.attempt<unknown>(call));
      }
    }
  }
  await cluster.until("all calls to end", () => calls.every(({ state }) => state !== "open"));
  const failed = calls.filter(({ state }) => state === "failed");
  cluster.expect(failed.length === 0, id, `${failed.length} of ${calls.length} calls failed: ${failed[0]?.reason}`);
}
