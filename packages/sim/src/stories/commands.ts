/** Runs `quorate init` and `quorate recover` on the operator's machine. */
import { createHash } from "node:crypto";
import {
  type Choice,
  type InitBackup,
  initCluster,
  keepBranch,
  LifecycleError,
  planRecovery,
  recoverCluster,
  type ToolPorts,
} from "@quorate/machine";
import { directoryFor } from "../network/peer-rpc-port.ts";
import { ProcessClock } from "../time/clock.ts";
import { RandomStream } from "../time/random-stream.ts";
import { SimProcess } from "../time/scheduler.ts";
import type { Judge } from "./judge.ts";
import { shownWrites } from "./ledger.ts";
import type { StoryMachine } from "./machine.ts";
import type { Site } from "./site.ts";

const timeoutMs = 4000;
/** The operator presses Ctrl-C after this time. */
const patienceMs = 12_000;

export interface CommandRun {
  readonly seedPeers: readonly StoryMachine[];
  /** Where the command runs. Default: the workstation. */
  readonly on?: StoryMachine;
  /** Runs while the operator reads the first plan. */
  readonly meanwhile?: (() => Promise<unknown>) | undefined;
  /** For `--without`. */
  readonly without?: readonly StoryMachine[];
  /** The command is killed when it has sent this number of requests that change a machine. */
  readonly cut?: number | undefined;
  readonly onError?: (error: LifecycleError) => void;
}

/** Returns whether the command has succeeded. */
async function run(
  site: Site,
  { seedPeers, cut, on = site.workstation, without = [], onError }: CommandRun,
  command: (ports: ToolPorts) => Promise<unknown>,
): Promise<boolean> {
  const { network, scheduler, plan, workstation } = site;
  const process = new SimProcess(workstation.number);
  const random = new RandomStream(plan.seed, `command ${++workstation.boots}`);
  const peerRpc = directoryFor(network, on, process);
  let sent = 0;
  const identity: typeof peerRpc.identity = (urls, body, ms, over) => {
    if (!process.alive) return new Promise(() => undefined);
    const answer = peerRpc.identity(urls, body, ms, over);
    if (!body.startsWith('{"report"') && ++sent === cut) process.alive = false;
    return answer;
  };
  let hasSucceeded = false;
  void command({
    peerRpc: { ...peerRpc, identity },
    clock: new ProcessClock(scheduler, process, workstation.time, random, workstation.speed),
    random,
    without: without.map(({ name, url }) => ({ text: name, has: (other: string) => other === url })),
    seedPeers: async () => seedPeers.map(({ url }) => url),
  })
    .then(
      () => void (hasSucceeded = true),
      (error: unknown) => {
        if (error instanceof LifecycleError) {
          site.report(`the command has failed: ${error.message}`);
          onError?.(error);
        } else site.failure ??= new Error(`a command broke: ${String(error)}`, { cause: error });
      },
    )
    .finally(() => void (process.alive = false));
  await site.until(() => !process.alive, patienceMs);
  process.alive = false;
  return hasSucceeded;
}

export function simulateInit(site: Site, how: CommandRun, bytes?: Buffer): Promise<boolean> {
  const backup: InitBackup | undefined = bytes && {
    file: { size: () => bytes.length, readAt: (target, position) => bytes.copy(target, 0, position) },
    // As with the clock, a later restore begins at a higher revision.
    bump: 1000 + Math.floor(site.scheduler.nowUs / 1000),
    sha256: () => createHash("sha256"),
  };
  return run(site, how, (ports) => initCluster(ports, { timeoutMs, backup }));
}

/** @param onPlan called when the operator confirms the plan. */
export function simulateRecover(site: Site, how: CommandRun, onPlan: () => void = () => undefined): Promise<boolean> {
  return run(site, how, async (ports) => {
    const plan = await planRecovery(ports, timeoutMs);
    site.report(`recover: ${plan.kind} from ${plan.from.handshake.name}`);
    await how.meanwhile?.();
    onPlan();
    await recoverCluster(ports, plan, timeoutMs);
  });
}

/** @param member as `--keep` takes it. */
export function simulateKeep(site: Site, judge: Judge, how: CommandRun, member: string): Promise<boolean> {
  const agree = async ({ kept, leaving, recovery }: Choice, isRepeated: boolean): Promise<void> => {
    const keys = leaving.flatMap(({ divergentWrites }) => divergentWrites?.keys ?? []);
    const dropped = [...new Set(keys)].sort((a, b) => a.localeCompare(b, "en", { numeric: true })).join(", ");
    const jump = recovery === undefined ? "no jump" : "a jump";
    const survivors = site.machines.filter((one) => kept.some(({ url }) => url === one.url));
    const branch = survivors.map(({ name }) => name).join(", ");
    site.report(`recover keeps ${branch}: ${jump} of the revision, and drops ${dropped || "no write"}`);
    const isKept = (key: string): boolean => survivors.some(({ past }) => past.writes.includes(key));
    const shown = leaving.flatMap(({ handshake, divergentWrites }) => {
      const held = site.machines.find(({ url }) => handshake.peerUrls.includes(url))?.past.writes ?? [];
      return divergentWrites === undefined
        ? []
        : shownWrites(
            divergentWrites,
            held.filter((key) => !isKept(key)),
          );
    });
    if (!isRepeated) await how.meanwhile?.();
    judge.onAgreed(shown);
    judge.onForced(survivors);
  };
  return run(site, how, (ports) => keepBranch(ports, { member, timeoutMs, agree }));
}
