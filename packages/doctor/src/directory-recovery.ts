/** The remedy for stopped directories, as steps. */
import {
  type OperatorAction,
  actionSteps,
  type TimelineRemedy,
  isRecoverable,
  type LastResort,
  type AdvisedMachine,
  ranked,
  recoverCommand,
  type Remedy,
  shellCommand,
  shellWord,
  type ReportedStartMode,
} from "@quorate/api";
import { type FreeSpace, hexId, type MemberId } from "@quorate/base";
import { type DirectoryHolder, type DirectoryInspection, isUnreadable, partsOf } from "@quorate/datadir";
import { counted, type DoctorReport, type Step } from "./finding.ts";

export interface ExaminedDirectory extends DirectoryInspection {
  readonly path: string;
  /** Of the data directory, and of a separate directory of the WAL. */
  readonly freeSpace?: readonly FreeSpace[];
  /** The folders with the files of former members. */
  readonly quarantined?: readonly string[];
}

export type StoppedMember = DirectoryHolder<ExaminedDirectory>;
type MemberRecord = ExaminedDirectory["members"][number];

const membersOf = ({ sources, directory }: StoppedMember): ExaminedDirectory["members"] =>
  (sources.database ?? directory).members;
const recordIn = (one: StoppedMember, id: MemberId | undefined): MemberRecord | undefined =>
  membersOf(one).find((member) => member.id === id);

export const stoppedMemberName = (one: StoppedMember): string =>
  recordIn(one, one.id)?.name || (one.id === undefined ? one.directory.path : hexId(one.id));

/** Returns the start mode of a member as this directory knows it. Only `quorate start` publishes a reserve. */
function startModeIn(directory: DirectoryInspection, id: MemberId | undefined): ReportedStartMode {
  const profile = id && partsOf(directory).database?.extension?.profiles.get(id);
  if (profile) return profile.reserve === undefined ? "flags" : "start";
  return directory.identity === undefined ? "etcd" : "unknown";
}

const ctlOf = (one: StoppedMember): string =>
  shellCommand("quoratectl", "--endpoints", recordIn(one, one.id)?.clientUrls.join() || "CLIENT_URL");

/** @param guide a directory of the cluster that goes on. It knows the members, while a damaged one may not. */
export function machineOf(one: StoppedMember, guide: StoppedMember = one): AdvisedMachine {
  const { id, directory } = one;
  const source = recordIn(guide, id) === undefined ? one : guide;
  const { name, peerUrls = [] } = recordIn(source, id) ?? {};
  const walDir = directory.walDir === `${directory.path}/member/wal` ? undefined : directory.walDir;
  const startMode = startModeIn(source.directory, id);
  return {
    id,
    name: name || stoppedMemberName(one),
    startMode,
    peerUrls,
    dataDir: directory.path,
    walDir,
    ctl: ctlOf(guide),
  };
}

const forEach = (all: readonly StoppedMember[], act: OperatorAction): Step[] =>
  all.flatMap((one) => {
    const isRefused = act === "start" && one.directory.identity?.refusedFor !== undefined;
    return actionSteps(machineOf(one), [isRefused ? "trust-copy" : act]);
  });
const dataLossWarning = "Keep the other machines off. Writes that only they had are lost.";

/** Returns the machines of the voters that have ever started. */
function votersOf(best: StoppedMember, all: readonly StoppedMember[]): AdvisedMachine[] {
  const started = membersOf(best).filter(({ isLearner, name }) => !isLearner && name !== "");
  return started.map(({ id, name, peerUrls }) => {
    const own = started.length === 1 && best.id === undefined ? best : [best, ...all].find((one) => one.id === id);
    return { ...(own && machineOf(own)), name, peerUrls, startMode: startModeIn(best.directory, id), ctl: ctlOf(best) };
  });
}

/** Returns the steps that bring the machines of unusable directories into the cluster of `kept`. */
function replacementSteps(kept: readonly StoppedMember[], replace: readonly StoppedMember[]): Step[] {
  const [guide] = kept;
  if (guide === undefined) return [];
  const unused = replace.filter(({ id, condition }) => condition !== "removed" && kept.every((one) => one.id !== id));
  const absent = membersOf(guide).filter(
    ({ id, isLearner }) => !isLearner && [...kept, ...replace].every((one) => one.id !== id),
  );
  const isAdding = unused.some((one) => recordIn(guide, one.id) === undefined && machineOf(one).peerUrls.length > 0);
  // No member can be added while a voter is missing.
  const removals = (isAdding ? absent : []).flatMap(({ id, name }) =>
    actionSteps({ ...machineOf(guide), id, name }, ["remove"], `${name} is lost for good`),
  );
  const returns = unused.flatMap((one) => {
    const machine = machineOf(one, guide);
    const back = recordIn(guide, one.id) === undefined ? "add" : "rejoin";
    return machine.peerUrls.length === 0 ? [] : actionSteps(machine, ["move-away", back]);
  });
  return [...removals, ...returns];
}

/** Returns the steps that start these members, and recover them. Undefined if one is of etcd. */
function recoverSteps(survivors: readonly StoppedMember[]): Step[] | undefined {
  const machines = survivors.map((one) => machineOf(one));
  const peerUrls = machines.flatMap((machine) => machine.peerUrls).filter((url) => url.startsWith("http"));
  const isTls = peerUrls[0]?.startsWith("https") === true;
  const command = recoverCommand({ peerUrls, accessFlags: isTls ? ["--cluster-key", "FILE"] : ["--insecure"] });
  if (command === undefined || machines.some(({ startMode }) => startMode === "etcd")) return undefined;
  const files = isTls ? " Without a cluster key, give it the --peer-… flags for TLS of a member." : "";
  const text = `Continue with what runs. This shows its plan, and asks.${files}`;
  return [...forEach(survivors, "start"), { text, command }];
}

function forceSteps(best: StoppedMember, all: readonly StoppedMember[], recover: readonly Step[] | undefined): Step[] {
  const machine = machineOf(best);
  const doubtful = best.last.index - best.commit;
  const dropped = {
    text: `Use Quorate for the forced start. etcd would drop the last ${doubtful} entries, which may have been acknowledged.`,
  };
  const others = votersOf(best, all).filter(({ name }) => name !== machine.name);
  return [
    { text: `${dataLossWarning} Continue from ${machine.name}, which holds the most.` },
    ...(machine.startMode === "etcd" && doubtful > 0 ? [dropped] : []),
    ...(recover ?? actionSteps(machine, ["keep-copy", "force"])),
    ...others.flatMap((other) => actionSteps(other, ["move-away", "add"])),
  ];
}

const salvaged = "salvaged.db";

function salvageCommand(databasePath: string | undefined, walDir: string | undefined): string {
  const option = (name: string, value: string | undefined): string[] => (value === undefined ? [] : [name, value]);
  const sources = [...option("--database", databasePath), ...option("--wal-dir", walDir)];
  return shellCommand("quorateutl", "salvage", salvaged, ...sources);
}

export function restoreSteps(backup: string, machines: readonly AdvisedMachine[]): Step[] {
  const cluster = machines.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`)).join();
  const text = "Move all data directories away, and start the machines. Then run this with their --peers and key";
  const command = `quorate init --from ${backup}`;
  const mayInit = machines.every(({ startMode }) => startMode === "start" || startMode === "unknown");
  if (mayInit && machines.some(({ startMode }) => startMode === "start")) return [{ text: `${text}.`, command }];
  const onlyIf = "the members run `quorate start`";
  return [
    ...(mayInit ? [{ text: `${text}, in place of all further steps.`, command, onlyIf }] : []),
    {
      text: "Print the commands that restore all members from it, and copy the file to their machines.",
      command: `quorateutl snapshot restore ${backup} --cluster ${shellWord(cluster || "NAME=PEER_URL")}`,
    },
    ...machines.flatMap((machine) => [
      ...actionSteps(machine, ["move-away"]),
      { text: "Run its printed command, and add its --data-dir, and its --wal-dir if it has one.", on: machine.name },
    ]),
    { text: "Start the members as usual." },
  ];
}

/** Returns the step for the newest WAL that no database reaches, if it ends after `index`. */
function strandedSteps(all: readonly StoppedMember[], index: number): Step[] {
  const endOf = ({ directory }: StoppedMember): number => partsOf(directory).log?.last.index ?? 0;
  const stranded = all.filter((one) => endOf(one) > Math.max(index, one.last.index));
  return stranded
    .sort((a, b) => endOf(b) - endOf(a))
    .slice(0, 1)
    .map((one) => ({
      text: `The WAL in ${one.directory.path} reaches entry ${endOf(one)}, but no database here leads up to it. Apply it to the newest backup. If no entry is missing, restore the cluster from ${salvaged} instead.`,
      command: salvageCommand("BACKUP", one.directory.walDir),
      onlyIf: "you have a backup",
    }));
}

/** Returns the steps for the only member, if its start can build the database again. It then keeps its IDs. */
function replaySteps(one: StoppedMember): Step[] | undefined {
  const { log, database, databasePath, members, identity, isEnded } = one.directory;
  if (isUnreadable(log) || log.needsNoDatabase !== true || !isUnreadable(database)) return undefined;
  if (members.length !== 1 || members[0]?.id !== one.id || isEnded === true || identity?.loss?.isFenced === true)
    return undefined;
  const file = shellWord(databasePath);
  const kept = shellWord(`${one.directory.path}/db`);
  const move = {
    clause: "move only its database away and keep it",
    note: "The WAL has all entries, so the next start builds the database again.",
    local: `[ ! -e ${file} ] || mv ${file} ${kept}.old-$(date +%s)`,
  };
  return actionSteps(machineOf(one), ["stop", move, "start"]);
}

function lastResortSteps(remedy: LastResort<StoppedMember>, all: readonly StoppedMember[]): Step[] {
  if (remedy.kind === "restore-backup") {
    const take = {
      text: "These directories yield no data by themselves. Unless another member has its data, take the newest backup. Writes after it are lost.",
    };
    return [...strandedSteps(all, 0), take, ...restoreSteps("BACKUP", [])];
  }
  if (remedy.kind === "trust-copy") {
    const kept = [...remedy.trust, ...remedy.start];
    const starts = recoverSteps(kept) ?? [...forEach(remedy.start, "start"), ...forEach(remedy.trust, "trust-copy")];
    return [{ text: dataLossWarning }, ...starts, ...replacementSteps(kept, remedy.replace)];
  }
  const { from } = remedy;
  const stranded = strandedSteps(
    all.filter(({ timeline }) => timeline === from.timeline),
    from.last.index,
  );
  const replay = stranded.length === 0 ? replaySteps(from) : undefined;
  if (replay !== undefined) return replay;
  const recover = isRecoverable(remedy) ? recoverSteps([from]) : undefined;
  // `quorate start` refuses a forced start.
  if (remedy.kind === "force" && (recover !== undefined || machineOf(from).startMode !== "start"))
    return [...stranded, ...forceSteps(from, all, recover)];
  return [
    ...stranded,
    {
      text: `Keep all members stopped. ${from.directory.path} holds the most, but cannot start. Make a backup of its entries up to ${from.last.index}. Later writes are lost.`,
      command: salvageCommand(from.sources.database?.databasePath, from.sources.log?.walDir),
    },
    ...restoreSteps(salvaged, votersOf(from, all)),
  ];
}

function stepsOf(remedy: Exclude<Remedy<StoppedMember>, { kind: "choose" }>, all: readonly StoppedMember[]): Step[] {
  if (remedy.kind === "bring-back") {
    const names = remedy.missing.map((id) => all.map((one) => recordIn(one, id)?.name).find(Boolean) ?? hexId(id));
    const unseen = `If files of ${names.join(" or ")} are left, even damaged ones, first run doctor again with them too.`;
    const steps = lastResortSteps(remedy.otherwise, all);
    const first = steps.find(({ onlyIf }) => onlyIf === undefined);
    return steps.map((step) => (step === first ? { ...step, text: `${step.text} ${unseen}` } : step));
  }
  if (remedy.kind !== "start") return lastResortSteps(remedy, all);
  const { start, replace } = remedy;
  const voters = start[0]?.voters[0] ?? [];
  const present = voters.filter((id) => start.some((one) => one.id === id)).length;
  const which = replace.length === 0 ? "" : `Go on with ${start.map(({ directory }) => directory.path).join(", ")}. `;
  const areCopies = start.every(({ condition }) => condition === "copy");
  const loss = areCopies ? "they are copies, and lack any write after they were made" : "nothing is lost";
  const text = `${which}These are ${present} of ${counted(voters.length, "voter")}, which is a quorum. Start them as usual; ${loss}.`;
  return [{ text }, ...replacementSteps(start, replace)];
}

const conditionText = {
  intact: "",
  empty: "",
  copy: ", a copy",
  replaced: ", fenced",
  removed: ", removed",
  damaged: ", damaged",
};

function rankText(one: StoppedMember, at: number): string {
  const { last, commit, directory, condition, sources } = one;
  const role = recordIn(one, one.id)?.isLearner === true ? ", a learner" : "";
  const revision = partsOf(sources.database ?? directory).database?.revision ?? 1;
  return `rank ${at + 1}: ${stoppedMemberName(one)}${role}${conditionText[condition]} in ${directory.path}: last entry ${last.index} of term ${last.term}, committed ${commit}, revision ${revision} or later`;
}

/** Undefined while the operator must choose a timeline. */
export function recoveryAdvice(remedy: Remedy<StoppedMember>, all: readonly StoppedMember[]): DoctorReport["recovery"] {
  if (remedy.kind === "choose") return undefined;
  const written = all.find(({ hasWrites, condition }) => hasWrites && condition !== "empty");
  const compared = ranked(all.filter(({ timeline }) => timeline === (written?.timeline ?? timeline)));
  return { evidence: compared.map(rankText), steps: stepsOf(remedy, all) };
}

/** Returns one step for each timeline, with the writes that its choice quarantines. */
export function choiceSteps(timelines: readonly TimelineRemedy<StoppedMember>[]): Step[] {
  const pathsOf = ({ holders }: TimelineRemedy<StoppedMember>): string[] =>
    holders.map(({ directory }) => directory.path);
  const writesOf = (timeline: TimelineRemedy<StoppedMember>): string => {
    const revisions = timeline.holders.map(({ directory }) => partsOf(directory).database?.revision ?? 1);
    return `${pathsOf(timeline).join(", ")} since the timelines diverged, up to revision ${Math.max(...revisions)} or later`;
  };
  return timelines.map((timeline) => ({
    text: `Ask for the steps with this timeline. They quarantine the writes in ${timelines
      .filter((other) => other !== timeline)
      .map(writesOf)
      .join(", and in ")}.`,
    command: shellCommand("quorateutl", "doctor", ...pathsOf(timeline)),
    onlyIf: `the data in ${pathsOf(timeline).join(", ")} is meant`,
  }));
}
