import { crc32cUpdate, errorText, invariant, utf8Encode } from "@quorate/base";
import { DeadProcessError } from "../disk/disk.ts";
import { backupOf } from "../faults/backups.ts";
import { check, Violation } from "../invariants/violation.ts";
import { drive } from "../time/drive.ts";
import { simulateInit } from "./commands.ts";
import { followAdvice } from "./follow-advice.ts";
import { Judge } from "./judge.ts";
import type { StoryListener } from "./listener.ts";
import { holds, type StoryMachine } from "./machine.ts";
import { addMember, listOf, turnOffAbandoned } from "./operator.ts";
import { choiceOf, followPrintedAdvice, makeChoice } from "./printed-advice.ts";
import { Site } from "./site.ts";
import type { Backup } from "./step-context.ts";
import { actions } from "./steps.ts";
import { type StoryStep, stepText, type Story, storyText } from "./story.ts";
import { makeRoomForQuarantine } from "./tools.ts";

export type StoryOutcome =
  /** `advised`: the cluster or a member was stuck, and serves since the operator has followed the advice. */
  | { readonly kind: "served" | "advised" }
  | { readonly kind: "failed"; readonly rule: string; readonly message: string };

export interface Audience {
  /** Receives the timeline. */
  readonly print?: ((line: string) => void) | undefined;
  readonly listener?: StoryListener;
}

/** Two branches with leaders ask each other within 20 s. Members then refuse a replacement for five more. */
const healingMs = 30_000;

const voters = (machines: readonly StoryMachine[]): StoryMachine[] => machines.filter(({ isReserve }) => !isReserve);
const isMajority = (part: readonly StoryMachine[], all: readonly StoryMachine[]): boolean =>
  part.length * 2 > all.length;

/** Runs one story with production members. */
class StoryRun {
  readonly site: Site;
  readonly #story: Story;
  readonly #judge: Judge;
  /** The machines that have served the last write. */
  #serving: readonly StoryMachine[] = [];

  constructor(story: Story, { print, listener }: Audience) {
    this.#story = story;
    this.site = new Site(crc32cUpdate(0, utf8Encode(storyText(story))), story.line, print, listener);
    this.site.onExit = (machine) => makeRoomForQuarantine(this.site, machine);
    this.#judge = new Judge(this.site);
  }

  async run(): Promise<StoryOutcome> {
    const backup = await this.#begin();
    for (const [at, step] of this.#story.steps.entries()) {
      this.site.listener?.onStep(step, this.site.machines);
      if (!(await this.#take(step, backup, at + 2, this.#story.steps[at + 1]))) break;
    }
    return await this.#end(backup);
  }

  async #begin(): Promise<Backup> {
    const { site } = this;
    const { beginning } = this.#story;
    const initialMembers = Array.from({ length: beginning === "three" || beginning === "standby" ? 3 : 1 }, () =>
      site.addMachine(),
    );
    for (const machine of initialMembers) {
      if (site.line === "start") machine.setSeedPeers(initialMembers);
      else machine.initialCluster = { state: "new", cluster: listOf(initialMembers) };
      machine.turnOn();
    }
    if (site.line === "start") {
      this.#judge.onInit(initialMembers);
      await simulateInit(site, { seedPeers: initialMembers });
    }
    await this.#settleAndWrite();
    await site.commitDatabases();
    const bytes = backupOf(site.machine("m1"));
    const writes = this.#judge.promised;
    if (beginning === "grown") {
      this.#copyDirectories(0);
      for (const machine of [site.addMachine(), site.addMachine()]) await addMember(site, machine);
      await this.#settleAndWrite();
    }
    if (beginning === "standby") {
      const standby = site.addMachine();
      Object.assign(standby.overrides, { reserve: "standby" });
      await addMember(site, standby);
    }
    await this.#settleAndWrite(1);
    invariant(bytes !== undefined && this.#serving.length === site.machines.length, "the first cluster does not serve");
    return { bytes, writes };
  }

  /** The members keep running while they are copied. */
  #copyDirectories(copy: number): void {
    for (const machine of this.site.members) {
      // A wiped machine that serves again has files.
      const kind = machine.isReady && machine.past.kind === "emptied" ? "original" : machine.past.kind;
      machine.copies.set(copy, { image: machine.image(), past: { ...machine.past, kind } });
    }
  }

  async #settleAndWrite(copy?: number): Promise<void> {
    await this.site.settle();
    if (copy !== undefined) this.#copyDirectories(copy);
    this.#serving = await this.#judge.write();
  }

  async #take(step: StoryStep, backup: Backup, copy?: number, next?: StoryStep): Promise<boolean> {
    const { site } = this;
    site.note(`step: ${stepText(step)}`);
    const machines = step.machines.map((name) => site.machine(name));
    const machine = machines[0] ?? site.machine("m1");
    const others = this.#serving.filter((one) => !one.isAbandoned && !machines.includes(one));
    // One machine is a stray. Two can be the quorum of an older cluster.
    const isStray =
      step.away === undefined && site.repairs.length === 0 && machines.length === 1 && strayKinds.has(step.kind);
    const isEstablished =
      isStray && isMajority(others, site.members) && isMajority(voters(others), voters(site.members));
    const running = site.machines.filter(
      (one) => one !== machine && one.isAbandoned && one.isUp && !this.#serving.includes(one),
    );
    const wasPassedOver = this.#judge.wasPassedOver(machine);
    if (step.away !== undefined) site.machine(step.away).turnOff();
    const earlierFaults = site.repairs.length;
    const isTaken = await actions[step.kind]({ site, judge: this.#judge, backup, step, machines, machine });
    // If it returns with that data, the new cluster is the stray.
    const hasOlderRight = wasPassedOver && this.#judge.wasPassedOver(machine);
    await this.#settleAndWrite(copy);
    // An old machine that has started earlier can be the second one.
    const hasOlderQuorum = machine.isAbandoned && this.#serving.some((one) => running.includes(one));
    const mustGoOn = isEstablished && !hasOlderRight && !hasOlderQuorum ? others : [];
    const stopped = mustGoOn.find((one) => !this.#serving.includes(one));
    check(stopped === undefined, "stray", () => `${machine.name} has stopped the established member ${stopped?.name}`);
    // An operator trusts a copy because it still waits, so the faults last through that step too.
    if (next?.kind !== "trust-copy") await this.#repair(earlierFaults);
    return isTaken;
  }

  /** Ends the oldest faults of the network. */
  async #repair(count: number): Promise<void> {
    if (count === 0) return;
    for (const repair of this.site.repairs.splice(0, count)) repair();
    await this.#settleAndWrite();
  }

  /** Next to a cluster that serves, `quorate start` needs no help, unless its directory is of another cluster or timeline. */
  async #checkHealing(): Promise<void> {
    const { site } = this;
    // A machine must not join a cluster that has none of its seed peers, and does not expect it.
    const hasSeedPeer = (one: StoryMachine): boolean =>
      site.members.some((other) => other.isReady && (one.seedPeers?.includes(other.url) || other.calls(one)));
    // It waits for `replace-after` if its name is a member at another address.
    const isNamesake = (one: StoryMachine): boolean =>
      site.leaders.some(({ member }) =>
        member?.stateMachine.membership
          .list()
          .some(({ name, peerUrls }) => name === one.memberName && !peerUrls.includes(one.url)),
      );
    // After a rollback that nobody could notice, it may have the last copy of writes. So only an operator gives it up.
    const hasForked = ({ member }: StoryMachine): boolean =>
      site.leaders.some(
        ({ member: leader }) =>
          leader &&
          member?.identity.peer(leader.id).hasConflict &&
          !leader.stateMachine.membership.isRemoved(member.id),
      );
    // A machine must not leave writes behind. After a fork, nobody can tell whether damaged files have some.
    const mayHoldMore = ({ past }: StoryMachine): boolean =>
      past.kind === "damaged"
        ? this.#judge.hasForked
        : site.leaders.some(({ member }) => member && past.writes.some((key) => !holds(member, key)));
    // An only voter with a new address cannot tell itself from a clone, unless its seed peers lead to another member.
    const hasLostLeader = (one: StoryMachine): boolean =>
      site.leaders.some(
        (leader) =>
          one.isUp && site.clusterOf(leader).length === 1 && !one.calls(leader) && !leader.seedPeers?.includes(one.url),
      );
    const wasRemoved = ({ wasRemoved, askedRemoval: id }: StoryMachine): boolean =>
      wasRemoved ||
      (id !== undefined && site.leaders.some(({ member }) => member?.stateMachine.membership.isRemoved(id)));
    const isIdle = (one: StoryMachine): boolean =>
      !one.isReady &&
      !wasRemoved(one) &&
      choiceOf(one) === undefined &&
      one.exitedUs < 0 &&
      !hasForked(one) &&
      !hasLostLeader(one) &&
      !(mayHoldMore(one) && one.waiting?.reason.includes("writes that the cluster lacks")) &&
      (one.waiting === undefined || (hasSeedPeer(one) && !isNamesake(one)));
    if (site.clusterIds.size > 1 || !site.members.some(isIdle)) return;
    await site.until(() => !site.members.some(isIdle), healingMs);
    const idle = site.members.find(isIdle);
    check(
      idle === undefined,
      "healing",
      () => `${idle?.name} does not return to its cluster: ${idle?.waiting?.reason}`,
    );
    await this.#settleAndWrite();
  }

  async #end(backup: Backup): Promise<StoryOutcome> {
    const { site } = this;
    site.listener?.onEnd();
    await this.#repair(site.repairs.length);
    site.note("end: all members are on");
    const isComplete = site.members.every((machine) => this.#serving.includes(machine));
    for (const machine of site.members) machine.turnOn();
    if (!isComplete) await this.#settleAndWrite();
    if (this.#serving.length === 0 && this.#judge.isHarmless) await this.#settleAndWrite();
    // A machine with damaged files asks for `quorateutl doctor` before any recovery.
    const needsDoctor = site.members.some(({ waiting }) => waiting?.reason.includes("Before you recover or restore"));
    const hasChosen = this.#serving.length === 0 && !needsDoctor && (await makeChoice(site, this.#judge));
    if (hasChosen) await this.#settleAndWrite();
    if (this.#serving.length > 0) {
      if (site.line !== "start") return { kind: "served" };
      await this.#checkHealing();
      if (this.#serving.some(({ isAbandoned }) => !isAbandoned) || site.members.some(choiceOf))
        return { kind: (await followPrintedAdvice(site, this.#judge)) || hasChosen ? "advised" : "served" };
      // Only machines serve that the operator has given up. The members may need more than their stop.
      turnOffAbandoned(site);
      await this.#settleAndWrite();
      if (this.#serving.length > 0) {
        await followPrintedAdvice(site, this.#judge);
        return { kind: "advised" };
      }
    }
    check(!this.#judge.isHarmless, "stuck", () => "the story is harmless, but no cluster serves");
    if (await followAdvice(site, this.#judge)) await this.#settleAndWrite();
    else {
      site.report("doctor advises: restore-backup");
      const machines = site.members.map(({ name }) => name);
      await this.#take({ kind: site.line === "start" ? "init-from" : "restore", machines }, backup);
    }
    check(this.#serving.length > 0, "advice", () => "no cluster serves, although the operator has followed the advice");
    return { kind: "advised" };
  }
}

/** These steps start a directory that does not belong to the running cluster. */
const strayKinds: ReadonlySet<StoryStep["kind"]> = new Set([
  "wipe",
  "put-back",
  "overwrite",
  "roll-back",
  "roll-back-silently",
  "boot",
  "restore",
] as const);

const failureOf = (error: unknown): StoryOutcome => ({
  kind: "failed",
  rule: error instanceof Violation ? error.invariant : "error",
  message: errorText(error),
});

/** No story takes longer in virtual time. */
const storyUsMax = 300e6;

/** The text of a story is its seed, so it always gives the same run. */
export async function runStory(story: Story, audience: Audience = {}): Promise<StoryOutcome> {
  const run = new StoryRun(story, audience);
  const { site } = run;
  let ending: StoryOutcome | undefined;
  const end = (result: StoryOutcome): void => {
    ending ??= result;
  };
  run.run().then(end, (error: unknown) => end(failureOf(error)));
  const step = (): boolean => {
    try {
      return (
        ending === undefined && site.failure === undefined && site.scheduler.nowUs < storyUsMax && site.scheduler.step()
      );
    } catch (error) {
      if (!(error instanceof DeadProcessError)) end(failureOf(error));
      return true;
    }
  };
  await drive({ step, settle: () => undefined });
  return ending ?? failureOf(site.failure ?? "the story does not end");
}
