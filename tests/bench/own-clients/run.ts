/** Runs the workloads whose clients run in this process. Each workload starts new members of each server in turn. */
import { Scope, ServerCluster } from "../../support/index.ts";
import { newDataDir, quotaFlag } from "../bench-data.ts";
import { withClient } from "../member-calls.ts";
import { probeEnvironment, TurnRecord } from "../turn-record.ts";
import type { Measurement } from "./table.ts";
import { leaseWorkloads } from "../leases/workloads.ts";
import type { Workload } from "./bench.ts";

/** The names for `--only`. */
export const ownClientsWorkloads: readonly string[] = Object.keys(leaseWorkloads);

export interface OwnClientsOptions {
  readonly rounds: number;
  readonly servers: readonly string[];
  readonly only: readonly string[];
  readonly quick: boolean;
  readonly flags: readonly string[];
  readonly nodeOptions: readonly string[];
}

/** The target for the CPU time of a turn of Quorate's event loop. */
const turnMsMax = 20;

async function measureOne(
  { server, workload, round }: { server: string; workload: string; round: number },
  options: OwnClientsOptions,
  sink: (one: Measurement) => void,
): Promise<void> {
  const scope = new Scope();
  const shape = leaseWorkloads[workload] as Workload;
  try {
    const cluster = await ServerCluster.start(scope, {
      program: server,
      members: shape.members,
      dir: newDataDir(scope),
      flags: ["--log-level=error", quotaFlag, ...options.flags],
      nodeOptions: options.nodeOptions,
      env: probeEnvironment,
    });
    const member = await cluster.leader();
    const members = [member, ...cluster.members.filter((other) => other !== member)];
    const turns = new TurnRecord(server === "quorate" ? members : []);
    await turns.forget();
    await withClient(member.clientUrl, (client) =>
      shape.run({
        members,
        member,
        client,
        quick: options.quick,
        forgetTurns: () => turns.forget(),
        withoutProbe: (work) => turns.pauseFor(work),
        record: (what, value, target) => sink({ round, server, what, value, ...(target && { target }) }),
      }),
    );
    const value = await turns.longestMs();
    if (value === undefined) return;
    sink({ round, server, what: `${workload}: longest turn, ms of CPU`, value, limitOfOurs: turnMsMax });
  } finally {
    await scope.close();
  }
}

/** Runs all workloads. Prints failures, and leaves them out of the results. */
export async function runOwnClients(
  options: OwnClientsOptions,
): Promise<{ measured: readonly Measurement[]; failures: readonly string[] }> {
  const measured: Measurement[] = [];
  const failures: string[] = [];
  for (let round = 1; round <= options.rounds; round++) {
    for (const [i, workload] of options.only.entries()) {
      const turn = (round + i) % options.servers.length;
      for (const server of [...options.servers.slice(turn), ...options.servers.slice(0, turn)]) {
        try {
          await measureOne({ server, workload, round }, options, (one) => {
            measured.push(one);
            console.error(`round ${round} ${server.padEnd(9)} ${one.what}: ${one.value.toFixed(1)}`);
          });
        } catch (error) {
          failures.push(`round ${round} ${workload} ${server} failed: ${String(error)}`);
          console.error(failures.at(-1));
        }
      }
    }
  }
  return { measured, failures };
}
