/** Steps in which the surroundings of a machine are wrong, or in which other machines with the same key appear. */
import { check } from "../invariants/violation.ts";
import { simulateInit } from "./commands.ts";
import { newPast, type StoryMachine } from "./machine.ts";
import { moveDirectory } from "./operator.ts";
import { empty } from "./start-steps.ts";
import { type StepRunner, startMembers } from "./step-context.ts";
import type { MachineKind } from "./story.ts";

/** Members refuse a replacement for five seconds after they have connected, so a wrong one needs this time to show. */
const wrongMs = 7000;
/** A member that has a leader notices new seed peers within this time. Until then, `init` may refuse an old address. */
const seedPeerRoundMs = 11_000;
/** A process notices another mount or address within this time. */
const hostPollMs = 1500;
const autoscaleRounds = 3;

const hostOf = ({ url }: StoryMachine): string => new URL(url).hostname;

/** An outsider with the name of a member runs while that member reboots. */
const impostor =
  (isClone: boolean): StepRunner =>
  async (context) => {
    const { site, machine, judge } = context;
    startMembers(context);
    await site.settle();
    const wasMember = site.leaders.some((leader) => site.clusterOf(leader).includes(machine));
    if (!wasMember) return false;
    await machine.shutDown();
    const outsider = site.addOutsider();
    outsider.advertise(machine.memberName);
    outsider.setSeedPeers(isClone ? [outsider, site.addOutsider()] : site.members);
    if (isClone) outsider.disk.restore(machine.disk.image(), "blocks");
    outsider.turnOn();
    await site.until(() => outsider.isReady, wrongMs);
    await judge.write();
    outsider.turnOff();
    return startMembers(context);
  };

export const machineActions: Readonly<Record<MachineKind, StepRunner>> = {
  // The volumes arrive under the processes, and a playbook runs `init` just after that.
  "mount-late": async (context) => {
    const { site, machines } = context;
    for (const machine of machines) machine.turnOff();
    const volumes = machines.map((machine) => ({ machine, files: machine.disk.image(), past: machine.past }));
    empty(machines);
    startMembers(context);
    await site.settle();
    for (const { machine, files, past } of volumes) {
      // A machine that has joined meanwhile gets its volume with the next boot.
      if (machine.waiting === undefined) machine.turnOff();
      machine.disk.restore(files, "blocks");
      machine.past = past;
      machine.turnOn();
    }
    if (volumes.some(({ past }) => past.writes.length > 0)) await simulateInit(site, { seedPeers: machines });
    return true;
  },
  // A machine boots without its volume, and may replace its member. The volume then arrives under the running process.
  "mount-over": async (context) => {
    const { site, machine, judge } = context;
    const { past } = machine;
    machine.turnOff();
    const volume = machine.mount(undefined);
    machine.past = newPast("emptied");
    startMembers(context);
    await site.until(() => machine.isReady, wrongMs);
    await judge.write();
    // The files of a member that was replaced are as good as lost.
    machine.past = machine.isUp ? { ...past, kind: "outdated" } : past;
    machine.mount(volume);
    await site.sleep(hostPollMs);
    return true;
  },
  // The machines get new addresses under their running processes. The seed peers follow as in DNS.
  readdress: async (context) => {
    const { site, machines } = context;
    startMembers(context);
    for (const machine of machines) {
      const { url: old } = machine;
      machine.setAddress(`${hostOf(machine)}n`);
      for (const one of site.machines) one.seedPeers = one.seedPeers?.map((url) => (url === old ? machine.url : url));
      if (machine.overrides.advertisePeerUrls === undefined) continue;
      // The operator must correct an address that the command line has.
      machine.turnOff();
      machine.advertise(machine.memberName);
      machine.turnOn();
    }
    await site.sleep(hostPollMs);
    return true;
  },
  // A machine boots before its network has given it an address.
  "address-late": async (context) => {
    const { site, machine, judge } = context;
    machine.turnOff();
    machine.setAddress(undefined);
    startMembers(context);
    await site.sleep(hostPollMs);
    await judge.write();
    machine.setAddress(hostOf(machine));
    await site.sleep(hostPollMs);
    return true;
  },
  // One start advertises an address that no other machine reaches.
  misaddress: async (context) => {
    const { site, machine } = context;
    const wrong = "http://bridge:2380";
    machine.turnOff();
    machine.advertise(machine.memberName, wrong);
    startMembers(context);
    await site.sleep(wrongMs);
    const urls = site.machines
      .flatMap(({ member }) => member?.stateMachine.membership.list() ?? [])
      .flatMap((one) => one.peerUrls);
    check(!urls.includes(wrong), "address", () => `the cluster has recorded ${wrong}`);
    machine.turnOff();
    machine.advertise(machine.memberName);
    return startMembers(context);
  },
  // The machines with data boot once with a longer host name.
  rename: async (context) => {
    const renamed = context.machines.filter(({ isReady }) => isReady);
    for (const machine of renamed) {
      machine.turnOff();
      machine.nextStart = { name: `${machine.memberName}.lan`, isNameDefault: true };
    }
    startMembers(context);
    await context.site.settle();
    const changed = renamed.find(
      ({ member, memberName }) => member !== undefined && member.options.name !== memberName,
    );
    check(changed === undefined, "address", () => `${changed?.name} has not kept its name`);
    return true;
  },
  // The seed peers of the copy name only other copies.
  clone: impostor(true),
  namesake: impostor(false),
  // A member moves, and is off until the next step. A new cluster gets its old address, and the seed peers follow as in DNS.
  neighbour: async (context) => {
    const { site, machine, judge } = context;
    startMembers(context);
    await moveDirectory(site, machine);
    for (const one of site.machines) one.setSeedPeers(site.members);
    const neighbour = site.addOutsider();
    site.network.hosts.set(machine.url, neighbour);
    neighbour.advertise(neighbour.name, machine.url);
    neighbour.setSeedPeers([machine]);
    neighbour.turnOn();
    await site.sleep(2 * site.plan.electionMs);
    if (!(await simulateInit(site, { seedPeers: [machine] }))) {
      await site.sleep(seedPeerRoundMs);
      await simulateInit(site, { seedPeers: [machine] });
    }
    await judge.onNeighbour(neighbour);
    return true;
  },
  // In each round, a new machine starts. When it is ready, the oldest one stops for good.
  autoscale: async (context) => {
    const { site, judge } = context;
    startMembers(context);
    await site.settle();
    const serving = await judge.write();
    if (site.repairs.length > 0 || !site.members.every((one) => serving.includes(one))) return false;
    for (const old of site.members.slice(0, autoscaleRounds)) {
      const added = site.addMachine();
      added.turnOn();
      if (!(await site.until(() => added.isReady, wrongMs))) return false;
      await old.shutDown();
      old.isAbandoned = true;
      await site.settle();
      check((await judge.write()).length > 0, "quorum", () => `the stop of ${old.name} has taken the quorum`);
    }
    return true;
  },
};
