/** An operator of `quorate start` does what the running machines print, until all members serve in one cluster. */
import { hexId } from "@quorate/base";
import type { LifecycleError } from "@quorate/machine";
import { check } from "../invariants/violation.ts";
import { simulateKeep } from "./commands.ts";
import type { Judge } from "./judge.ts";
import { holds, type StoryMachine } from "./machine.ts";
import { command, turnOffAbandoned } from "./operator.ts";
import type { Site } from "./site.ts";
import { empty } from "./start-steps.ts";

/** Members with a leader ask their seed peers every 10 s, and refuse a replacement for five more. */
const roundMs = 16_000;
const retryMs = 2000;
const roundsMax = 6;

export const choiceOf = ({ member }: StoryMachine): string | undefined => member?.identity.branches.choice;

/** Runs a command that a member prints. The seed chooses the branch. @returns false if no choice waits. */
export async function makeChoice(site: Site, judge: Judge): Promise<boolean> {
  const printer = site.members.find((one) => choiceOf(one) !== undefined);
  if (printer === undefined) return false;
  const words = [...(choiceOf(printer) ?? "").matchAll(/--keep ([^`]+)`/g)].map(([, word = ""]) => word);
  const wanted = words.filter((word) =>
    site.members.some((one) => one.isUp && [one.memberName, one.url].includes(word)),
  );
  const member = wanted[(site.plan.seed >>> 0) % wanted.length] ?? "";
  let advice = "";
  const onError = (error: LifecycleError): void => void (advice = error.explanation);
  let isKept = await simulateKeep(site, judge, { seedPeers: [printer], onError }, member);
  if (advice.includes("add it to --peers")) {
    printer.setSeedPeers(site.members);
    isKept = await simulateKeep(site, judge, { seedPeers: site.members }, member);
  }
  if (!isKept) await site.sleep(retryMs);
  await site.settle();
  return true;
}

/** Returns the members that the largest cluster lacks. */
function stragglers(site: Site): StoryMachine[] {
  const [largest = []] = site.leaders.map((leader) => site.clusterOf(leader)).sort((a, b) => b.length - a.length);
  return site.members.filter((one) => !largest.includes(one));
}

/** Of two machines with the directory of one member, the operator keeps the one that serves. */
function retireDuplicates({ machines }: Site): void {
  for (const refused of machines) {
    if (refused.isReady || !/also runs at|is a copy of its data|Keep this machine off/.test([...refused.advice].join()))
      continue;
    const serving = machines.find(({ isReady, memberName }) => isReady && memberName === refused.memberName);
    if (serving === undefined) continue;
    serving.isAbandoned = false;
    refused.isAbandoned = true;
  }
}

async function help(site: Site, judge: Judge, machine: StoryMachine): Promise<void> {
  const advice = machine.waiting?.reason ?? [...machine.advice].join("\n");
  const [leader] = site.leaders;
  const removed = /member remove (\w+)/.exec(machine.waiting?.reason ?? "")?.[1];
  if (removed !== undefined) {
    const id = leader?.member?.stateMachine.membership
      .list()
      .find((one) => [one.name, hexId(one.id)].includes(removed))?.id;
    if (id !== undefined) await command(site, (member) => member.changes.remove(id));
  } else if (machine.waiting === undefined && /This member also runs at|is a copy of its data/.test(advice)) {
    // The operator has turned the other machine off.
    machine.turnOff();
    machine.nextStart = { trustCopy: true };
    machine.turnOn();
  } else if (advice.includes("stays out")) await command(site, (member) => member.changes.add([machine.url], false));
  // Without a cluster that serves, nobody gives up a directory.
  else if (leader !== undefined && /move [^.]*away/.test(advice)) {
    judge.excuse(
      machine.past.writes.filter((key) => leader.member && !holds(leader.member, key)),
      "the advice says to move it away",
    );
    empty([machine]);
    machine.turnOn();
  } else return;
  site.report(`the operator has followed the advice of ${machine.name}`);
  machine.advice.clear();
}

/** @returns whether the operator had to act. @throws Violation */
export async function followPrintedAdvice(site: Site, judge: Judge): Promise<boolean> {
  const hasChoice = (): boolean => site.members.some((one) => choiceOf(one) !== undefined);
  const isWhole = (): boolean => stragglers(site).length === 0 && !hasChoice();
  if (isWhole()) return false;
  for (let round = 0; round < roundsMax && !isWhole(); round++) {
    if (!(await makeChoice(site, judge))) {
      retireDuplicates(site);
      // Machines that know nothing of each other can print no advice.
      for (const one of site.members) one.setSeedPeers(site.members);
      turnOffAbandoned(site);
      for (const one of stragglers(site)) await help(site, judge, one);
    }
    await site.until(() => isWhole() || hasChoice(), roundMs);
    await site.settle();
    await judge.write();
  }
  const names = stragglers(site).map(({ name }) => name);
  check(isWhole(), "advice", () => `after the printed advice, ${names.join(", ") || "a choice"} still waits`);
  return true;
}
