/** Finds what is wrong with the directories of stopped members, and ranks them by what they hold. */
import {
  type OperatorAction,
  actionSteps,
  AlarmType,
  clauseFor,
  type AdvisedMachine,
  ranked,
  type Remedy,
  remedyFor,
  shellWord,
} from "@quorate/api";
import { hexId, plural } from "@quorate/base";
import {
  clusterIdOf,
  type DatabaseFacts,
  forkOf,
  holdersOf,
  isUnreadable,
  type LogFacts,
  partsOf,
  type Unreadable,
} from "@quorate/datadir";
import {
  choiceSteps,
  type ExaminedDirectory,
  type StoppedMember,
  machineOf,
  stoppedMemberName,
  recoveryAdvice,
} from "./directory-recovery.ts";
import { quarantineFindings, freeSpaceFindings } from "./disk-rules.ts";
import {
  bySeverity,
  critical,
  type Finding,
  groupsOf,
  type DoctorReport,
  sizeText,
  type Step,
  warning,
} from "./finding.ts";
import { isWasteful } from "./space-rules.ts";

/** A directory whose member could start. */
export interface IntactDirectory extends ExaminedDirectory {
  readonly log: LogFacts;
  readonly database: DatabaseFacts;
}

/** A hash of the keys at a revision that all whole directories have. */
export type Hashes = ReadonlyMap<ExaminedDirectory, { readonly hash: number; readonly compactRevision: number }>;

export const isIntact = (one: ExaminedDirectory): one is IntactDirectory => one.remains === undefined;

const pathsOf = (group: readonly ExaminedDirectory[]): string => group.map(({ path }) => path).join(", ");

/** A finding describes the way in one sentence, because the end of the report has its steps. */
function returnStep(
  machine: AdvisedMachine,
  actions: OperatorAction[] = ["move-away", "rejoin"],
  lead = "Let the member",
): Step {
  const ofEtcd = machine.startMode === "unknown" ? " etcd needs `member remove` and `member add` instead." : "";
  const text = `${lead} return as a new one: ${clauseFor(machine, ...actions)}.${ofEtcd}`;
  return { text, onlyIf: "the others have a quorum" };
}

function foreignFinding(
  { path, databasePath }: ExaminedDirectory,
  machine: AdvisedMachine,
  evidence: readonly string[],
  others: readonly Step[],
): Finding {
  const how =
    machine.startMode === "start"
      ? "start the machines, and run `quorate init --from BACKUP`"
      : "restore the whole directory of each with `quorateutl snapshot restore`";
  const steps = [
    {
      text: `Stop all members, move their data directories and any --wal-dir away, and ${how}.`,
      onlyIf: "you want the restore",
    },
    {
      text: `Put the former database back as ${databasePath}. Without it, take the next steps.`,
      onlyIf: "you want the data from before the restore",
    },
    ...others,
  ];
  return critical("database-foreign", path, {
    title: `the WAL of ${path} was not written with its database`,
    evidence,
    steps,
  });
}

function misplacedFindings({ path, walDir, emptyWalDir }: ExaminedDirectory): Finding[] {
  if (emptyWalDir === undefined) return [];
  const steps = [
    {
      text: `Mount the volume of ${emptyWalDir}, and run doctor again.`,
      onlyIf: "the member has run with --wal-dir since its last restore",
    },
    {
      text: "Move the WAL before you take the other steps. Or start the member without --wal-dir.",
      command: `mkdir -p ${shellWord(emptyWalDir)} && mv ${shellWord(walDir)}/*.wal ${shellWord(emptyWalDir)}`,
    },
  ];
  return [
    critical("log-misplaced", path, {
      title: `the WAL lies in ${walDir}, as after a restore without --wal-dir`,
      evidence: [`${emptyWalDir} has no log`],
      steps,
    }),
  ];
}

function damageOf(one: ExaminedDirectory, machine: AdvisedMachine, remedy: Remedy<StoppedMember>): Finding {
  const { path, log, database } = one;
  const parts = [database, log].filter(isUnreadable);
  const evidence = parts.map(({ text }) => text);
  const has = (problem: Unreadable["problem"]): boolean => parts.some((part) => part.problem === problem);
  if (has("in-use")) {
    return warning("directory-in-use", path, {
      title: `a member runs in ${path}`,
      evidence: evidence.slice(0, 1),
      steps: [{ text: "Stop it, or examine the running cluster.", command: "quoratectl doctor" }],
    });
  }
  if (has("no-access"))
    return warning("no-access", path, {
      title: `this user cannot read ${path}`,
      evidence,
      steps: [{ text: "Run doctor as the user of the member, or as root." }],
    });
  const mount = {
    text: "Check the path, and that its volumes are mounted. Pass a separate directory of the WAL with --wal-dir.",
  };
  if (parts.length === 2 && parts.every(({ problem }) => problem === "missing")) {
    const steps = [mount, returnStep(machine, ["rejoin"], "Do not start a member here with its old ID. Let it")];
    return critical("directory-empty", path, { title: `${path} holds no member`, evidence, steps });
  }
  const copy = actionSteps(machine, ["keep-copy"]).map(({ text, command = "" }) => ({ text, command }));
  const steps = [...(has("missing") ? [mount] : []), ...copy, ...rejoinSteps(remedy, machine)];
  if (has("foreign")) return foreignFinding(one, machine, evidence, rejoinSteps(remedy, machine));
  if (!isUnreadable(log) && !isUnreadable(database)) {
    const ahead = [`the database has entry ${database.index}, but the WAL ends at ${log.last.index}`];
    return critical("log-truncated", path, { title: `the WAL in ${path} has lost its end`, evidence: ahead, steps });
  }
  const part = isUnreadable(database) ? "database" : "log";
  const problem = parts[0]?.problem === "missing" ? "missing" : "damaged";
  const title = `the ${part === "log" ? "WAL" : part} in ${path} is ${problem}`;
  return critical(`${part}-${problem}`, path, { title, evidence, steps });
}

function stateFindings(
  one: StoppedMember,
  { path, log, database }: IntactDirectory,
  remedy: Remedy<StoppedMember>,
): Finding[] {
  const findings: Finding[] = [];
  if (one.condition === "removed") {
    const again = "run `quorate join` with an empty directory. With `quorate start`, add it again with `member apply`";
    const steps = [{ text: `Do not start it. To use the machine again, ${again}.` }];
    findings.push(
      warning("member-removed", path, {
        title: `${stoppedMemberName(one)} was removed from its cluster`,
        evidence: [`its ID ${hexId(log.memberId)} is recorded as removed`],
        steps,
      }),
    );
  }
  if (one.condition === "replaced") {
    findings.push(
      warning("member-fenced", path, {
        title: `${stoppedMemberName(one)} is fenced`,
        evidence: ["the cluster knows another disk for this member"],
        steps: rejoinSteps(remedy, machineOf(one)),
      }),
    );
  }
  if (database.whyTooNew !== undefined) {
    findings.push(
      critical("version-too-new", path, {
        title: `this release cannot start in ${path}`,
        evidence: [`its database ${database.whyTooNew}`],
        steps: [
          { text: "Start it with the program that has written it. Downgrade the cluster before you use this release." },
        ],
      }),
    );
  }
  for (const type of new Set(database.alarms.map(({ alarm }) => alarm))) {
    const name = type === AlarmType.NOSPACE ? "NOSPACE" : "CORRUPT";
    const steps = [
      { text: "Start the members, and ask the running cluster for the steps.", command: "quoratectl doctor" },
    ];
    findings.push(
      critical(name === "NOSPACE" ? "alarm-nospace" : "alarm-corrupt", path, {
        title: `${path} has the ${name} alarm, so writes will fail`,
        evidence: [`its database takes ${sizeText(database.bytes)}`],
        steps,
      }),
    );
  }
  if (isWasteful(database.bytes, database.usedBytes)) {
    const steps = [{ text: "Give the free space back.", command: `quorateutl defrag --data-dir ${shellWord(path)}` }];
    findings.push(
      warning("free-space", path, {
        title: `most of the database in ${path} is free space`,
        evidence: [`${sizeText(database.usedBytes)} of ${sizeText(database.bytes)} in use`],
        steps,
      }),
    );
  }
  return findings;
}

const choose: Step = {
  text: "Keep all directories. Decide which data is meant, and never start the others with the same peer URLs.",
};

function timelineFindings(holders: readonly StoppedMember[], remedy: Remedy<StoppedMember>): Finding[] {
  const all = holders.filter(({ condition }) => condition !== "empty").map(({ directory }) => directory);
  const written = all.filter(({ hasWrites }) => hasWrites);
  const which = written.length === 0 ? "None of them has a write" : `All writes are in ${pathsOf(written)}`;
  const steps =
    remedy.kind === "choose"
      ? [choose, ...choiceSteps(remedy.timelines)]
      : [{ text: `${which}. Take the steps at the end of this report.` }];
  const idOf = (one: ExaminedDirectory): bigint | undefined => clusterIdOf(partsOf(one));
  const clusters = groupsOf(
    all.filter((one) => idOf(one) !== undefined),
    idOf,
  );
  if (clusters.length > 1) {
    const evidence = clusters.map(
      (group) =>
        `${pathsOf(group)}: cluster ${hexId(idOf(group[0]) ?? 0n)}, revision ${partsOf(group[0]).database?.revision ?? "unknown"}`,
    );
    return [
      critical("different-clusters", "", {
        title: `the directories belong to ${clusters.length} clusters`,
        evidence,
        steps,
      }),
    ];
  }
  const evidence = all.flatMap((a, at) =>
    all.slice(at + 1).flatMap((b) => {
      const index = forkOf(partsOf(a), partsOf(b));
      return index === undefined ? [] : `${a.path} and ${b.path} have different entries at index ${index}`;
    }),
  );
  const title = "the directories have the same cluster ID, but different timelines";
  return evidence.length === 0 ? [] : [critical("split-cluster", "", { title, evidence, steps })];
}

function dataFindings(all: readonly IntactDirectory[], hashes: Hashes, machine: AdvisedMachine): Finding[] {
  const [comparable = []] = groupsOf(
    all.filter((one) => hashes.has(one)),
    (one) => hashes.get(one)?.compactRevision,
  );
  const byHash = groupsOf(comparable, (one) => hashes.get(one)?.hash);
  if (byHash.length < 2) return [];
  const evidence = byHash.map((group) => `${pathsOf(group)}: hash ${hashes.get(group[0])?.hash}`);
  return [
    critical("data-differs", "", {
      title: "the directories hold different keys at the same revision",
      evidence,
      steps: [choose, returnStep(machine)],
    }),
  ];
}

function twinFindings(holders: readonly StoppedMember[]): Finding[] {
  const startable = ranked(holders).filter(({ condition }) => condition === "intact" || condition === "copy");
  return groupsOf(startable, ({ id }) => id)
    .filter((group) => group.length > 1)
    .map((group) =>
      warning("member-twice", stoppedMemberName(group[0]), {
        title: `${group.length} directories belong to ${stoppedMemberName(group[0])}`,
        evidence: group.map(({ directory, last }) => `${directory.path} ends at entry ${last.index}`),
        steps: [{ text: `Start only ${group[0].directory.path}. An older copy has forgotten writes and votes.` }],
      }),
    );
}

function refusalFindings({ path, identity }: ExaminedDirectory, machine: AdvisedMachine): Finding[] {
  if (identity?.refusedFor === undefined) return [];
  return [
    warning("copy-refused", path, {
      title: `${path} does not start, because its member has also run with another directory`,
      evidence: [`the other process ran at ${identity.refusedFor}, and may have later writes`],
      steps: actionSteps(machine, ["trust-copy"], "the other directory is lost for good"),
    }),
  ];
}

/** A member that cannot start returns as a new one only if others hold the data, or may do so. */
function rejoinSteps({ kind }: Remedy<StoppedMember>, machine: AdvisedMachine): Step[] {
  const rejoin = returnStep(machine);
  if (kind === "start") return [rejoin];
  if (kind === "choose") return [{ text: "Choose a timeline first." }];
  const recover = { text: "Take the steps at the end of this report." };
  const mayHaveOthers = kind === "bring-back" || kind === "restore-backup";
  return mayHaveOthers ? [rejoin, { ...recover, onlyIf: "no other members have a quorum" }] : [recover];
}

/** Such a directory may hold more than all others. */
const isUnseen = ({ log, database }: ExaminedDirectory): boolean =>
  [log, database].filter(isUnreadable).some(({ problem }) => problem === "in-use" || problem === "no-access");

export function directoryReport(directories: readonly ExaminedDirectory[], hashes: Hashes): DoctorReport {
  const whole = directories.filter(isIntact);
  const holders = holdersOf(directories.filter((one) => !isUnseen(one)));
  const remedy = remedyFor(holders);
  const guide = ranked(holders).find(({ directory }) => isIntact(directory));
  const some: AdvisedMachine = {
    name: "NAME",
    peerUrls: [],
    startMode: guide === undefined ? "unknown" : machineOf(guide).startMode,
  };
  const machineAt = (one: ExaminedDirectory): AdvisedMachine => {
    const held = holders.find(({ directory, id }) => directory === one && id !== undefined);
    return held === undefined ? { ...some, dataDir: one.path } : machineOf(held, guide);
  };
  const timelines = timelineFindings(holders, remedy);
  const data = timelines.length === 0 ? dataFindings(whole, hashes, some) : [];
  const comparisons = [...timelines, ...data];
  const findings = [
    // The other steps need space.
    ...directories.flatMap((one) =>
      freeSpaceFindings(one.path, one.freeSpace ?? [], partsOf(one).database?.bytes ?? 0),
    ),
    ...directories.flatMap(misplacedFindings),
    ...directories.filter((one) => !isIntact(one)).map((one) => damageOf(one, machineAt(one), remedy)),
    ...(comparisons.length > 0 ? comparisons : twinFindings(holders)),
    ...holders.flatMap((one) => (isIntact(one.directory) ? stateFindings(one, one.directory, remedy) : [])),
    ...directories.flatMap((one) => refusalFindings(one, machineAt(one))),
    ...directories.flatMap(({ path, quarantined = [] }) => quarantineFindings(path, quarantined)),
  ];
  const isDecided = data.length === 0 && (remedy.kind === "start" || !directories.some(isUnseen));
  const recovery = isDecided ? recoveryAdvice(remedy, holders) : undefined;
  const startable = whole.filter(({ emptyWalDir }) => emptyWalDir === undefined);
  const summary = `${startable.length} of ${directories.length} ${plural(directories.length, "directory", "directories")} can start a member.`;
  return { summary, findings: bySeverity(findings), unchecked: [], ...(recovery && { recovery }) };
}
