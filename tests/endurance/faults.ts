/** The planned faults. They spare the veteran, which leads for most of the time, because a leader has the most to leak. */
import { rm } from "node:fs/promises";
import { expect } from "vitest";
import { pause, scaled, type ServerMember } from "../support/index.ts";
import type { Deployment } from "./deployment.ts";
import type { Monitor } from "./monitor.ts";

export interface Fault {
  readonly name: string;
  /** Causes the fault, and removes its cause again. The cluster may still need time to heal. */
  readonly act: () => Promise<void>;
}

const cutOffMs = scaled(5000, 20_000);
/** `TimeoutStopSec` of the shipped unit. */
const stopMsMax = 45_000;

async function moveLeader(deployment: Deployment, to: ServerMember): Promise<void> {
  const { members, leader } = await deployment.status();
  const id = members.find(({ name }) => name === to.name)?.id;
  if (id !== leader) await deployment.shell(`quoratectl move-leader ${id?.toString(16)}`);
  expect((await deployment.status()).leader).toBe(id);
}

/** Returns one round. The two other members swap their parts in each round. */
export function faultsOfRound(deployment: Deployment, monitor: Monitor, round: number): Fault[] {
  const { veteran, network } = deployment;
  const others = deployment.members.filter((member) => member !== veteran);
  const [one, other] = (round % 2 === 0 ? others : others.reverse()) as [ServerMember, ServerMember];
  const cutOff = async (member: ServerMember): Promise<void> => {
    network.cutOff(member);
    await pause(cutOffMs);
    const read = deployment.asRoot(member, (etcd) => etcd.keyspace("").get("health", { timeoutMs: 1000 }));
    await expect(read, "a read at a member that is cut off").rejects.toThrow();
    network.heal();
  };
  const restart = async (member: ServerMember, stop: () => Promise<unknown>): Promise<void> => {
    monitor.release(member.process);
    await stop();
    monitor.watch(member.start());
  };
  const idOf = async (member: ServerMember): Promise<unknown> =>
    (await deployment.status()).members.find(({ name }) => name === member.name)?.id;
  return [
    {
      name: "kill the leader",
      act: async () => {
        await moveLeader(deployment, one);
        await restart(one, () => one.kill());
      },
    },
    {
      name: "cut off the leader",
      act: async () => {
        await moveLeader(deployment, other);
        await cutOff(other);
      },
    },
    { name: "move the leadership", act: () => moveLeader(deployment, veteran) },
    { name: "restart a follower", act: () => restart(other, () => other.stop(stopMsMax)) },
    { name: "cut off a follower", act: () => cutOff(one) },
    {
      name: "wipe and replace a follower",
      act: async () => {
        const oldId = await idOf(one);
        await restart(one, () => one.kill().then(() => rm(one.dataDir, { recursive: true })));
        await deployment.healthy();
        expect(await idOf(one)).not.toBe(oldId);
      },
    },
  ];
}
