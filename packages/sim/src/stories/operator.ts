/** What an operator does with the commands for members. Steps and the advice share it. */
import { errorText, type MemberId } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { InitialCluster } from "../machine/node-state.ts";
import { copyOf, type StoryMachine } from "./machine.ts";
import type { Site } from "./site.ts";

/** Members refuse some changes for five seconds after they have connected. */
const attempts = 7;

export const listOf = (machines: readonly StoryMachine[]): InitialCluster["cluster"] =>
  new Map(machines.map(({ memberName, url }) => [memberName, [url]]));

export const idAt = ({ stateMachine }: Member, { url }: StoryMachine): MemberId | undefined =>
  stateMachine.membership.list().find(({ peerUrls }) => peerUrls.includes(url))?.id;

/** Repeats a command at the leader each second. Returns whether it has succeeded. */
export async function command(site: Site, run: (leader: Member) => Promise<unknown>): Promise<boolean> {
  const leaderOf = (): Member | undefined => site.leaders.find(({ isAbandoned }) => !isAbandoned)?.member;
  let firstError: string | undefined;
  for (let attempt = 0; attempt < attempts; attempt++) {
    await site.until(() => leaderOf() !== undefined);
    const leader = leaderOf();
    if (leader === undefined) break;
    const request = run(leader);
    request.catch((error: unknown) => void (firstError ??= errorText(error)));
    if (await site.succeeds(request)) return true;
    await site.sleep(1000);
  }
  site.report(`the command has failed: ${firstError ?? "no leader answers"}`);
  return false;
}

/**
 * Runs `member add`, and starts the machine with the line that this prints. `quorate start` needs no command.
 *
 * @returns whether the addition has succeeded.
 */
export async function addMember(site: Site, machine: StoryMachine): Promise<boolean> {
  const isAdded =
    site.line === "start" ||
    (await command(site, async (leader) => {
      await leader.changes.add([machine.url], false);
      const listed = site.machines.filter((one) => idAt(leader, one) !== undefined);
      machine.initialCluster = { state: "existing", cluster: listOf(listed) };
    }));
  if (!isAdded) return false;
  machine.turnOn();
  await site.until(() => machine.isReady);
  return true;
}

export async function removeMember(site: Site, machine: StoryMachine): Promise<boolean> {
  return await command(site, async (leader) => {
    // The address of a member that has just moved may not be recorded yet.
    const isNamed = ({ name }: { readonly name: string }): boolean =>
      machine.successor === undefined && name === machine.memberName;
    const id = idAt(leader, machine) ?? leader.stateMachine.membership.list().find(isNamed)?.id;
    // A removal that times out may still be committed.
    machine.askedRemoval ??= id;
    if (id !== undefined) await leader.changes.remove(id);
    machine.wasRemoved = true;
  });
}

export function turnOffAbandoned(site: Site): void {
  for (const machine of site.machines.filter(({ isAbandoned }) => isAbandoned)) {
    if (machine.isOn) site.report(`the operator turns off ${machine.name}`);
    machine.turnOff();
  }
}

/** Stops a machine, and copies its directory to a new one, which stays off. */
export async function moveDirectory(site: Site, machine: StoryMachine): Promise<StoryMachine> {
  await machine.shutDown();
  const successor = site.addMachine();
  const { state, cluster } = machine.initialCluster;
  successor.initialCluster = { state, cluster: new Map(cluster).set(machine.memberName, [successor.url]) };
  Object.assign(successor.overrides, machine.overrides);
  successor.advertise(machine.memberName);
  successor.disk.restore(machine.disk.image(), "files");
  successor.past = copyOf(machine.past);
  successor.isReserve = machine.isReserve;
  machine.successor = successor;
  machine.isAbandoned = true;
  return successor;
}
