import { MessageType } from "@quorate/raft";
import { disasterActions } from "./disaster-actions.ts";
import { diskFaultActions } from "./disk-fault-actions.ts";
import { type FaultAction, type InjectedFault, type FaultContext, nodeNames } from "./fault-context.ts";
import type { Link } from "../network/link.ts";
import type { SimNode } from "../machine/node.ts";
import type { FaultKind } from "../plan.ts";
import type { World } from "../world.ts";

/** Changes the links between pairs of machines, and returns a fault that restores them. */
function onLinks(
  world: World,
  pairs: readonly (readonly [SimNode, SimNode])[],
  set: (link: Link) => void,
  unset: (link: Link) => void,
  text: string,
): InjectedFault {
  const links = pairs.map(([from, to]) => world.network.link(from, to));
  for (const link of links) set(link);
  return { text, end: () => links.forEach(unset) };
}

const cut = (link: Link): void => link.setCut(true);
const uncut = (link: Link): void => link.setCut(false);

/** Returns the pairs for both directions between all of `a` and all of `b`. */
function between(a: readonly SimNode[], b: readonly SimNode[]): (readonly [SimNode, SimNode])[] {
  const pairs: (readonly [SimNode, SimNode])[] = [];
  for (const left of a) for (const right of b) if (left !== right) pairs.push([left, right], [right, left]);
  return pairs;
}

const others = ({ world, victim }: FaultContext): SimNode[] => world.nodes.filter((node) => node !== victim);

/** Returns some or all directed pairs of machines. */
function somePairs({ world, random, victim }: FaultContext): (readonly [SimNode, SimNode])[] {
  if (random.chance(400)) return between(world.nodes, world.nodes);
  const rest = world.nodes.filter((node) => node !== victim);
  return random.chance(500) ? between([victim], rest) : rest.map((node) => [victim, node] as const);
}

function split(context: FaultContext): { readonly left: SimNode[]; readonly right: SimNode[] } {
  const left: SimNode[] = [];
  const right: SimNode[] = [];
  for (const node of context.world.nodes) (context.random.chance(500) ? left : right).push(node);
  return { left, right };
}

/** Pauses the process of a machine for `us`. */
function hold(node: SimNode, us: number, nowUs: number): void {
  node.process?.hold(nowUs, nowUs + us);
}

function power(context: FaultContext, nodes: readonly SimNode[]): InjectedFault {
  for (const node of nodes) node.losePower(context.world.drawCrashMode(context.random));
  return { text: nodeNames(nodes) };
}

const crashMessages = [
  ["any", undefined],
  ["vote granted", MessageType.voteResp],
  ["vote asked", MessageType.vote],
  ["entries acknowledged", MessageType.appResp],
  ["entries", MessageType.app],
] as const;

export const faultActions: Readonly<Record<FaultKind, FaultAction>> = {
  kill: ({ victim }) => {
    victim.kill();
    return { text: victim.name };
  },
  power: (context) => power(context, [context.victim]),
  powerAll: (context) => power(context, context.running),
  killAll: ({ running }) => {
    for (const node of running) node.kill();
    return { text: nodeNames(running) };
  },
  crashAtStep: ({ victim, random, world }) => {
    const steps = random.between(1, 30);
    const cutsPower = random.chance(700);
    const mode = world.drawCrashMode(random);
    victim.disk.onStep = () => (cutsPower ? victim.losePower(mode) : victim.kill());
    victim.disk.faults.stepsLeft = steps;
    return { text: `${victim.name} after ${steps} steps of its disk, ${cutsPower ? mode : "killed"}` };
  },
  isolate: (context) =>
    onLinks(context.world, between([context.victim], others(context)), cut, uncut, context.victim.name),
  split: (context) => {
    const { left, right } = split(context);
    return onLinks(context.world, between(left, right), cut, uncut, `${nodeNames(left)} | ${nodeNames(right)}`);
  },
  oneWay: (context) => {
    const { random, victim, world } = context;
    const target = random.pickAny(others(context));
    if (target === undefined) return undefined;
    const pair = random.chance(500) ? ([victim, target] as const) : ([target, victim] as const);
    return onLinks(world, [pair], cut, uncut, `${pair[0].name} to ${pair[1].name}`);
  },
  ring: ({ world }) => {
    const { nodes } = world;
    if (nodes.length < 4) return undefined;
    const pairs: (readonly [SimNode, SimNode])[] = [];
    for (const [i, a] of nodes.entries()) {
      for (const [j, b] of nodes.entries()) {
        const apart = Math.abs(i - j);
        if (apart > 1 && apart < nodes.length - 1) pairs.push([a, b]);
      }
    }
    return onLinks(world, pairs, cut, uncut, "each sees its neighbours");
  },
  bridge: (context) => {
    const { left, right } = split(context);
    const { victim } = context;
    const apart = between(
      left.filter((node) => node !== victim),
      right.filter((node) => node !== victim),
    );
    return onLinks(context.world, apart, cut, uncut, `${victim.name} sees ${nodeNames(left)} | ${nodeNames(right)}`);
  },
  halfOpen: (context) =>
    onLinks(
      context.world,
      somePairs(context),
      (link) => {
        link.halfOpen = true;
      },
      (link) => {
        link.halfOpen = false;
        link.reset();
      },
      context.victim.name,
    ),
  loss: (context) => {
    const permille = context.random.pick([50, 300, 500]);
    const set = (value: number) => (link: Link) => {
      link.loss = value;
    };
    return onLinks(
      context.world,
      somePairs(context),
      set(permille),
      set(0),
      `${permille} of 1,000, ${context.victim.name}`,
    );
  },
  delay: (context) => {
    const { random } = context;
    const [delayUs, jitterUs] = random.pick([
      [75_000, 50_000],
      [400_000, 100_000],
      [5_000_000, 500_000],
    ] as const);
    return onLinks(
      context.world,
      somePairs(context),
      (link) => {
        link.delayUs = delayUs;
        link.delayJitterUs = jitterUs;
      },
      (link) => {
        link.delayUs = 0;
        link.delayJitterUs = 0;
      },
      `${delayUs / 1000} ms, ${context.victim.name}`,
    );
  },
  duplicate: (context) => {
    const permille = context.random.pick([100, 500]);
    const set = (value: number) => (link: Link) => {
      link.duplicate = value;
    };
    return onLinks(context.world, somePairs(context), set(permille), set(0), `${permille} of 1,000`);
  },
  reorder: (context) => {
    const permille = context.random.pick([100, 500]);
    const set = (value: number) => (link: Link) => {
      link.reorder = value;
    };
    return onLinks(context.world, somePairs(context), set(permille), set(0), `${permille} of 1,000`);
  },
  reset: (context) =>
    onLinks(
      context.world,
      somePairs(context),
      (link) => link.reset(),
      () => undefined,
      context.victim.name,
    ),
  replay: ({ world }) => {
    world.network.keepsOld = true;
    return {
      text: "of old messages",
      end: () => {
        world.network.replay();
        world.network.keepsOld = false;
        world.network.old.length = 0;
      },
    };
  },
  narrow: (context) => {
    const set = (value: number) => (link: Link) => {
      link.bytesPerMs = value;
    };
    return onLinks(context.world, somePairs(context), set(8), set(0), `64 kbit/s, ${context.victim.name}`);
  },
  pause: ({ victim, durationUs, world }) => {
    hold(victim, durationUs, world.scheduler.nowUs);
    return { text: victim.name };
  },
  stall: ({ victim, random, world }) => {
    const ms = random.pick([50, 500, 1000, 3000]);
    hold(victim, ms * 1000, world.scheduler.nowUs);
    return { text: `the loop of ${victim.name} for ${ms} ms` };
  },
  suspend: ({ victim, durationUs, world }) => {
    hold(victim, durationUs, world.scheduler.nowUs);
    victim.time.sleep(world.scheduler.nowUs + durationUs);
    return { text: victim.name };
  },
  wallJump: ({ random, running }) => {
    const ms = random.pick([3_600_000, -3_600_000, 315_360_000_000, -315_360_000_000, 5000, -5000]);
    const struck = random.chance(300) ? running : [random.pick(running)];
    for (const node of struck) node.time.jump(ms);
    return { text: `${nodeNames(struck)} by ${ms / 1000} s` };
  },
  drift: ({ victim, random }) => {
    const ppm = random.pick([-100_000, 100_000]);
    victim.time.setRate(ppm);
    return { text: `${victim.name} at ${1 + ppm / 1_000_000}`, end: () => victim.time.setRate(0) };
  },
  stop: ({ victim, world }) => {
    victim.stop().catch((error: unknown) => world.fail(error));
    return { text: `${victim.name} in order` };
  },
  options: (context) => {
    const { victim, random, world } = context;
    // A member that is starting has read its options already, and cannot be stopped in order.
    if (victim.member === undefined) return { text: `${victim.name} keeps its options, because it is starting` };
    Object.assign(victim.overrides, {
      snapshotCount: random.pick([10, 20, 100, 10_000]),
      snapshotCatchUpEntries: random.pick([1, 5, 30]),
      walSegmentBytes: random.pick([4096, 16_384, 64_000, 64_000_000]),
      backendBatchMs: random.pick([10, 100, 1000]),
      serverVersion: random.pick(["3.6.0", "3.6.14"]),
      // Without pre-votes elections take longer. Only runs that allow for this time may change the option.
      preVote: world.plan.preVote || random.chance(500),
    });
    victim.stop().catch((error: unknown) => world.fail(error));
    const { snapshotCount, walSegmentBytes, preVote } = victim.overrides;
    return { text: `${victim.name} ${JSON.stringify({ snapshotCount, walSegmentBytes, preVote })}` };
  },
  slowNode: ({ victim, random, world }) => {
    const us = random.pick([2_000, 20_000, 100_000]);
    victim.speed.turnUs = us;
    return {
      text: `${victim.name}, ${us / 1000} ms a turn`,
      end: () => {
        // Another fault of this kind may have started before.
        victim.speed.turnUs = world.plan.turnUs;
      },
    };
  },
  crashAtSend: ({ victim, random, world }) => {
    // Crash next to a message that makes a promise, or that relies on one: then the content of the disk matters
    // most.
    const [name, type] = random.pick(crashMessages);
    const left = name === "any" ? random.between(1, 30) : random.pick([1, 1, 2, 5]);
    const isSent = random.chance(700);
    const cutsPower = random.chance(700);
    const mode = world.drawCrashMode(random);
    const crash = (): void => (cutsPower ? victim.losePower(mode) : victim.kill());
    victim.crashAtSend = { type, isSent, left, crash };
    const where = `${isSent ? "behind" : "before"} message ${left} of type ${name}`;
    return { text: `${victim.name} ${where}, ${cutsPower ? mode : "killed"}` };
  },
  ...diskFaultActions,
  ...disasterActions,
};
