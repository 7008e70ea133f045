/**
 * The loop of a machine without a log, which is new or was wiped. Each round collects facts, decides and acts.
 * `peers-round.ts` has the round of `quorate start`, and `flags-round.ts` that of the other start modes.
 */
import { invariant, LogThrottle } from "@quorate/base";
import { emptyWitnessFile, type FirstLogPlan, writeWitnessFile } from "@quorate/datadir";
import type { MemberOptions } from "@quorate/member";
import type { AdmissionRound, Reopen } from "./admission-round.ts";
import { flagsRound } from "./flags-round.ts";
import { peersRound } from "./peers-round.ts";
import type { StartPorts } from "./start-ports.ts";
import { emptyDirectory } from "./vacant-directory.ts";
import { WaitingMachine } from "./waiting-machine.ts";

const warnMs = 10_000;

async function repeat<Facts>(
  round: AdmissionRound<Facts>,
  options: MemberOptions,
  { clock, disk, logger }: StartPorts,
  machine: WaitingMachine,
): Promise<FirstLogPlan | Reopen> {
  await round.prepare();
  const logThrottle = new LogThrottle(() => clock.nowMs(), warnMs);
  for (; ; await machine.pause(round.pauseMs)) {
    const facts = await round.collect();
    if (machine.directory.hasChanged()) return { kind: "reopen" };
    const outcome = await round.act(facts);
    if (machine.directory.hasChanged()) return { kind: "reopen" };
    if (outcome.kind === "join") await writeWitnessFile(options, disk, emptyWitnessFile);
    if (outcome.kind !== "wait") return outcome;
    const { reason } = outcome;
    if (reason !== machine.reason) logThrottle.clear();
    machine.reason = reason;
    await round.onWait?.(outcome);
    if (logThrottle.passes(reason)) logger.log("warn", round.message, { reason, directory: machine.directory.text });
  }
}

/**
 * Determines the ID and the cluster of a member without a log. It may wait for other machines. The caller closes `machine`.
 *
 * @throws BootError if the flags contradict each other or the cluster.
 */
export function findFirstLogPlan(
  options: MemberOptions,
  ports: StartPorts,
  machine: WaitingMachine,
): Promise<FirstLogPlan | Reopen> {
  return ports.mode.kind === "start"
    ? repeat(peersRound(options, ports, machine, ports.mode.peers), options, ports, machine)
    : repeat(flagsRound(options, ports, machine), options, ports, machine);
}

/** Like `findFirstLogPlan` with etcd's flags, for a log that is open but has no entries. */
export async function planFirstStart(options: MemberOptions, given: StartPorts): Promise<FirstLogPlan> {
  const ports: StartPorts = given.mode.kind === "start" ? { ...given, mode: { kind: "flags" } } : given;
  const machine = new WaitingMachine(options, ports, { ...emptyDirectory, hasChanged: () => false });
  try {
    const plan = await findFirstLogPlan(options, ports, machine);
    invariant(plan.kind !== "reopen", "an open log has changed");
    return plan;
  } finally {
    await machine.close();
  }
}
