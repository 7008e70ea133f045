/** Faults after which a member lacks its data or has another timeline, and typing errors in URLs. */
import type { MemberOptions } from "@quorate/member";
import type { SimNode } from "../machine/node.ts";
import type { InitialCluster } from "../machine/node-state.ts";
import type { FaultKind } from "../plan.ts";
import { EventKind } from "../time/scheduler.ts";
import { backupOf, restoredImage } from "./backups.ts";
import { type FaultAction, type FaultContext, type InjectedFault, nodeNames } from "./fault-context.ts";

type Disaster = Extract<
  FaultKind,
  "wipe" | "olderCopy" | "rollBack" | "restoreOne" | "restoreAll" | "force" | "wrongAdd" | "wrongUpdate"
>;

/** Returns the machines that have run a member and are still in use. */
const usedNodes = ({ world }: FaultContext): SimNode[] =>
  world.nodes.filter((node) => node.starts > 0 && !node.isRetired && node.downReason !== "removed");

/** Returns the victim, and sometimes more machines: a majority, all, or one that is down. */
function victimsOf(context: FaultContext): SimNode[] {
  const { random, victim } = context;
  const others = usedNodes(context).filter((node) => node !== victim);
  const permille = random.pick([0, 0, 0, 0, 500, 700, 1000]);
  return [victim, ...others.filter(({ isAlive }) => random.chance(isAlive ? permille : Math.max(300, permille)))];
}

/** Runs `action` later, unless the faults have ended by then. */
function later({ world, operators }: FaultContext, us: number, action: () => void): void {
  world.scheduler.after(us, EventKind.fault, undefined, () => {
    if (!operators.finishing) action();
  });
}

/** Keeps machines away from all others for a time: they are down, or cut off together. */
function keepAway(context: FaultContext, nodes: readonly SimNode[], us: number): void {
  const { world, random } = context;
  if (nodes.length === 0) return;
  const isDown = random.chance(600);
  world.note(`${nodeNames(nodes)} ${isDown ? "down" : "cut off"} for ${us / 1000} ms`);
  if (isDown) {
    for (const node of nodes) world.keepDown(node, us);
    return;
  }
  const rest = world.nodes.filter((node) => !nodes.includes(node));
  cutApart(context, nodes, rest, us);
}

function cutApart(context: FaultContext, nodes: readonly SimNode[], rest: readonly SimNode[], us: number): void {
  const { world } = context;
  const links = nodes.flatMap((a) => rest.flatMap((b) => [world.network.link(a, b), world.network.link(b, a)]));
  for (const link of links) link.setCut(true);
  later(context, us, () => links.forEach((link) => link.setCut(false)));
}

/**
 * Runs `strike` after a time. A loss of data does most harm in this order, so most disasters follow it: some
 * members miss writes, the victims lose them, and the members that still have them stay away, or reach only the victims.
 */
function disaster(context: FaultContext, victims: readonly SimNode[], strike: () => void): InjectedFault {
  const { random } = context;
  const others = usedNodes(context).filter((node) => !victims.includes(node));
  const isAimed = random.chance(700);
  const beforeUs = isAimed ? random.between(1_500_000, 4_000_000) : Math.min(context.durationUs, 4_000_000);
  // The others still have a quorum, and so have these together with the victims, if that is possible.
  const count = others.length + victims.length;
  const laggingCount = isAimed ? Math.min(Math.floor((count - 1) / 2), Math.floor(count / 2) + 1 - victims.length) : 0;
  const lagging = others.splice(random.below(Math.max(1, others.length - laggingCount + 1)), Math.max(0, laggingCount));
  keepAway(context, lagging, beforeUs);
  later(context, beforeUs, () => {
    const afterUs = random.between(2_000_000, 9_000_000);
    if (isAimed && random.chance(650)) keepAway(context, others, afterUs);
    else if (lagging.length > 0 && others.length > 0 && random.chance(700)) {
      context.world.note(`${nodeNames(others)} cut off from ${nodeNames(lagging)} for ${afterUs / 1000} ms`);
      cutApart(context, others, lagging, afterUs);
    }
    strike();
  });
  return { text: `${nodeNames(victims)} in ${beforeUs / 1000} ms` };
}

const wipe: FaultAction = (context) => {
  const { random, world, operators } = context;
  const victims = victimsOf(context);
  const flags = random.pick(["same", "same", "new", "new", "existing", "alone", "replaced"] as const);
  const rejoin = random.chance(250) || world.plan.rejoin;
  return disaster(context, victims, () => {
    for (const node of victims) {
      const id = node.data.owner?.id;
      world.note(`${node.name} is wiped; flags: ${flags}${rejoin ? ", --rejoin" : ""}`);
      node.wipe();
      if (flags === "replaced" && id !== undefined) operators.replace(node, id);
      if (flags === "alone") node.initialCluster = { state: "new", cluster: new Map([[node.name, [node.url]]]) };
      else if (flags === "new" || flags === "existing") node.initialCluster = { ...node.initialCluster, state: flags };
      Object.assign(node.overrides, { rejoin });
      world.superviseLater(node);
    }
  });
};

function rollBack(context: FaultContext, kind: "files" | "blocks", flags: Partial<MemberOptions>): InjectedFault {
  const victims = victimsOf(context);
  const images = victims.map((node) => ({ node, image: node.image() }));
  return disaster(context, victims, () => {
    for (const { node, image } of images) {
      const how = `${kind}${flags.restored === true ? ", --restored" : ""}`;
      context.world.note(`the disk of ${node.name} falls back to its copy (${how})`);
      node.rollBack(image, kind, flags);
      context.world.superviseLater(node);
    }
  });
}

/** Replaces the directory of a machine by a restored one. */
function restore(context: FaultContext, node: SimNode, backup: Buffer, cluster: InitialCluster["cluster"]): void {
  const { world, operators } = context;
  restoredImage(world, node, backup, cluster).then(
    (image) => {
      if (image === undefined || operators.finishing) return;
      world.note(`${node.name} is restored from a backup`);
      world.timelines.split(`${node.name} is restored`);
      const origin = image.data.last?.origin;
      if (origin !== undefined && origin.applied !== origin.root) {
        world.timelines.allowLoss(origin, "the same backup is restored again");
      }
      node.replaceDisk(image);
      node.initialCluster = { state: "new", cluster };
      world.superviseLater(node);
    },
    (error: unknown) => world.fail(error),
  );
}

const restoreOne: FaultAction = (context) => {
  const { victim, random, running } = context;
  const backup = backupOf(random.pick(running));
  const { cluster } = victim.initialCluster;
  if (backup === undefined || !cluster.has(victim.name)) return undefined;
  return disaster(context, [victim], () => restore(context, victim, backup, cluster));
};

/** All machines are restored, at once or one after the other. Sometimes the operator forgets one. */
const restoreAll: FaultAction = (context) => {
  const { victim, random, world } = context;
  const backup = backupOf(victim);
  if (backup === undefined) return undefined;
  const nodes = usedNodes(context);
  const cluster = new Map(nodes.map(({ name, url }) => [name, [url]]));
  const forgotten = random.chance(300) ? random.pickAny(nodes) : undefined;
  const restored = nodes.filter((node) => node !== forgotten);
  const gapUs = random.pick([0, 0, 300_000, 2_000_000]);
  return disaster(context, restored, () => {
    if (gapUs === 0) for (const node of nodes) world.keepDown(node, 100_000);
    for (const [i, node] of restored.entries())
      later(context, i * gapUs, () => restore(context, node, backup, cluster));
  });
};

/** The other members are usually away, and come back later. */
const force: FaultAction = (context) => {
  const { victim, random, world } = context;
  const others = usedNodes(context).filter((node) => node !== victim);
  if (random.chance(400)) keepAway(context, [victim], Math.min(context.durationUs, 2_000_000));
  later(context, Math.min(context.durationUs, 2_000_000), () => {
    const awayUs = 2 * world.plan.restartUs + random.between(500_000, 6_000_000);
    if (random.chance(850)) keepAway(context, others, awayUs);
    world.note(`${victim.name} gets --force-new-cluster`);
    victim.kill();
    Object.assign(victim.nextStart, { forceNewCluster: true, ignoreOpenPorts: random.chance(300) });
    world.superviseLater(victim);
    if (random.chance(400)) later(context, awayUs, () => world.keepDown(victim, random.below(5_000_000)));
  });
  return { text: victim.name };
};

/** Returns a new URL at which nobody listens, or the wrong member does. */
function wrongUrl({ world, random, running }: FaultContext, meant: SimNode | undefined): string {
  const url = `http://typo-${world.scheduler.count}-${random.below(1000)}:2380`;
  const host = random.chance(300) ? random.pickAny(running.filter((node) => node !== meant)) : undefined;
  if (host !== undefined) world.network.hosts.set(url, host);
  return url;
}

const wrongAdd: FaultAction = (context) => {
  const { member, name } = context.victim;
  if (member === undefined) return undefined;
  const url = wrongUrl(context, undefined);
  context.operators.follow(`add ${url} at ${name}`, member.changes.add([url], false));
  return { text: url };
};

/** Several members get a wrong URL, one after the other or at the same time. */
const wrongUpdate: FaultAction = (context) => {
  const { random, operators, world } = context;
  const victims = victimsOf(context);
  const gapUs = random.pick([0, 500_000]);
  for (const [i, node] of victims.entries()) {
    later(context, i * gapUs, () => {
      const member = random.pickAny(world.runningMembers());
      const id = node.data.owner?.id;
      if (member === undefined || id === undefined) return;
      const url = wrongUrl(context, node);
      // The voters can change before the response, and the member can crash without one.
      const noteVoters = (): void => operators.mistypedUrls.onUpdate(url, member);
      noteVoters();
      const updated = member.changes.update(id, [url]).then(noteVoters);
      operators.follow(`update ${node.name} to ${url} at ${member.options.name}`, updated);
    });
  }
  return { text: nodeNames(victims) };
};

export const disasterActions: Readonly<Record<Disaster, FaultAction>> = {
  wipe,
  olderCopy: (context) =>
    context.random.chance(600) ? rollBack(context, "files", {}) : rollBack(context, "blocks", { restored: true }),
  rollBack: (context) => rollBack(context, "blocks", {}),
  restoreOne,
  restoreAll,
  force,
  wrongAdd,
  wrongUpdate,
};
