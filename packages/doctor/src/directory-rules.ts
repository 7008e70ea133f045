/** Finds what is wrong with the directories of stopped members, and ranks them by what they hold. */
import { AlarmType, quorumOf, shellWord } from "@quorate/api";
import { hexId } from "@quorate/base";
import type { DatabaseFacts, DirectoryInspection, LogFacts, Unreadable } from "@quorate/member";
import {
  bySeverity,
  counted,
  critical,
  type Finding,
  groupsOf,
  type Report,
  sizeText,
  type Step,
  warning,
} from "./finding.ts";
import { continueFrom, keepCopy, type Machine } from "./recovery.ts";
import { isWasteful } from "./space-rules.ts";

export interface Directory extends DirectoryInspection {
  readonly path: string;
}

/** A directory whose member could start. */
export interface Whole extends Directory {
  readonly log: LogFacts;
  readonly database: DatabaseFacts;
}

/** A hash of the keys at a revision that all whole directories have. */
export type Hashes = ReadonlyMap<Directory, { readonly hash: number; readonly compactRevision: number }>;

const isUnreadable = (part: object): part is Unreadable => "problem" in part;

export const isWhole = (one: Directory): one is Whole =>
  !isUnreadable(one.log) && !isUnreadable(one.database) && one.database.index <= one.log.last.index;

const recordOf = ({ log, database }: Whole): DatabaseFacts["members"][number] | undefined =>
  database.members.find(({ id }) => id === log.memberId);
const nameOf = (one: Whole): string => recordOf(one)?.name || hexId(one.log.memberId);
const pathsOf = (group: readonly Directory[]): string => group.map(({ path }) => path).join(", ");
const machineOf = (one: Whole): Machine => ({
  name: nameOf(one),
  isEtcd: !one.hasIdentity,
  peerUrls: recordOf(one)?.peerUrls ?? [],
  dataDir: one.path,
});

const rejoin: Step = {
  text: "Move it away and keep it, and let the member return as a new one: with --rejoin, or with `member remove` and `member add`.",
  onlyIf: "the others have a quorum",
};

function damageOf(one: Directory): Finding {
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
    text: "Check the path, and that its volumes are mounted. Pass a separate directory of the log with --wal-dir.",
  };
  if (parts.length === 2 && parts.every(({ problem }) => problem === "missing")) {
    return critical("directory-empty", path, {
      title: `${path} holds no member`,
      evidence,
      steps: [
        mount,
        {
          ...rejoin,
          text: "Do not start a member here as if nothing had happened. Let it return as a new one, with --rejoin.",
        },
      ],
    });
  }
  const copy = keepCopy({ name: path, isEtcd: !one.hasIdentity, peerUrls: [], dataDir: path });
  const lastResort = isUnreadable(database)
    ? { text: "Restore the newest backup. Writes after it are lost." }
    : {
        text: `Restore a cluster from this database, which has revision ${database.revision}. Later writes are lost.`,
        command: `quorateutl snapshot restore ${shellWord(`${path}/member/snap/db`)} --skip-hash-check --cluster NAME=PEER_URL`,
      };
  const steps = [
    ...(has("missing") ? [mount] : []),
    { text: copy.text, command: copy.command ?? "" },
    rejoin,
    { ...lastResort, onlyIf: "no member has a whole directory" },
  ];
  if (!isUnreadable(log) && !isUnreadable(database)) {
    const ahead = [`the database has entry ${database.index}, but the log ends at ${log.last.index}`];
    return critical("log-truncated", path, { title: `the log in ${path} has lost its end`, evidence: ahead, steps });
  }
  const part = isUnreadable(database) ? "database" : "log";
  const problem = parts[0]?.problem === "missing" ? "missing" : "damaged";
  return critical(`${part}-${problem}`, path, { title: `the ${part} in ${path} is ${problem}`, evidence, steps });
}

/** @param all the directories of the same cluster. */
const isRemoved = ({ log }: Whole, all: readonly Whole[]): boolean =>
  all.some(({ database }) => database.removed.includes(log.memberId));

function stateFindings(one: Whole, all: readonly Whole[]): Finding[] {
  const { path, database } = one;
  const findings: Finding[] = [];
  if (isRemoved(one, all)) {
    const steps = [{ text: "Do not start it. To use the machine again, run `quorate join` with an empty directory." }];
    findings.push(
      warning("member-removed", path, {
        title: `${nameOf(one)} was removed from its cluster`,
        evidence: [`its ID ${hexId(one.log.memberId)} is recorded as removed`],
        steps,
      }),
    );
  }
  if (one.isFenced) {
    findings.push(
      warning("member-fenced", path, {
        title: `${nameOf(one)} is fenced`,
        evidence: ["the cluster knows another disk for this member"],
        steps: [rejoin],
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

/** In one history, a term has one entry at an index, and committed entries are equal. */
function forkOf(a: Whole, b: Whole): string | undefined {
  const committed = Math.min(a.log.commit, b.log.commit);
  for (const [index, [term, sum]] of a.log.entries) {
    const [otherTerm, otherSum] = b.log.entries.get(index) ?? [term, sum];
    // Each member writes the first entries by itself, and versions encode them differently.
    const isForked = term === otherTerm ? term > 1 && sum !== otherSum : index <= committed;
    if (isForked) return `${a.path} and ${b.path} have different entries at index ${index}`;
  }
  return undefined;
}

function comparisonFindings(all: readonly Whole[], hashes: Hashes): Finding[] {
  const choose = {
    text: "Keep all directories. Decide which data is meant, and never start the others with the same peer URLs.",
  };
  const clusters = groupsOf(all, ({ log }) => log.clusterId);
  if (clusters.length > 1) {
    const evidence = clusters.map(
      (group) => `${pathsOf(group)}: cluster ${hexId(group[0].log.clusterId)}, revision ${group[0].database.revision}`,
    );
    return [
      critical("different-clusters", "", {
        title: `the directories belong to ${clusters.length} clusters`,
        evidence,
        steps: [choose, { text: "Run doctor again with the directories of that cluster." }],
      }),
    ];
  }
  const forks = all.flatMap((a, at) => all.slice(at + 1).flatMap((b) => forkOf(a, b) ?? []));
  if (forks.length > 0) {
    return [
      critical("split-cluster", "", {
        title: "the directories have the same cluster ID, but different histories",
        evidence: forks,
        steps: [choose, { text: "Run doctor again with the directories of that history." }],
      }),
    ];
  }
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
      steps: [choose, rejoin],
    }),
  ];
}

function recoveryOf(ranked: readonly Whole[]): NonNullable<Report["recovery"]> | undefined {
  const [best] = ranked;
  if (best === undefined) return undefined;
  const evidence = ranked.map((one, at) => {
    const { last, commit } = one.log;
    const role = recordOf(one)?.isLearner === true ? ", a learner" : "";
    return `rank ${at + 1}: ${nameOf(one)}${role} in ${one.path}: last entry ${last.index} of term ${last.term}, committed ${commit}, revision ${one.database.revision} or later`;
  });
  const voters = best.database.members.filter(({ isLearner }) => !isLearner);
  const present = voters.filter(({ id }) => ranked.some(({ log }) => log.memberId === id)).length;
  if (present >= quorumOf(voters.length)) {
    return {
      evidence,
      steps: [
        {
          text: `These are ${present} of ${counted(voters.length, "voter")}, which is a quorum. Start them as usual; nothing is lost.`,
        },
      ],
    };
  }
  const machine = machineOf(best);
  const others = voters
    .filter(({ id, name }) => id !== best.log.memberId && name !== "")
    .map(({ id, name, peerUrls }): Machine => {
      return { name, peerUrls, isEtcd: machine.isEtcd, dataDir: ranked.find(({ log }) => log.memberId === id)?.path };
    });
  const endpoints = recordOf(best)?.clientUrls.join() || "CLIENT_URL";
  const ctl = (...words: string[]): string =>
    ["quoratectl", "--endpoints", endpoints, ...words].map(shellWord).join(" ");
  const doubtful = best.log.last.index - best.log.commit;
  const dropped = {
    text: `Use Quorate for the forced start. etcd would drop the last ${doubtful} entries, which may have been acknowledged.`,
  };
  return {
    evidence,
    steps: [
      {
        text: `Keep the other machines off. Writes that only they had are lost. Continue from ${machine.name}, which holds the most.`,
      },
      ...(machine.isEtcd && doubtful > 0 ? [dropped] : []),
      ...continueFrom(machine, others, ctl),
    ],
  };
}

export function directoryReport(directories: readonly Directory[], hashes: Hashes): Report {
  const whole = directories.filter(isWhole);
  const comparisons = comparisonFindings(whole, hashes);
  const ranked = whole
    .filter((one) => !one.isFenced && !isRemoved(one, whole))
    .sort(
      (a, b) =>
        b.log.last.term - a.log.last.term ||
        b.log.last.index - a.log.last.index ||
        b.log.commit - a.log.commit ||
        Number(recordOf(a)?.isLearner) - Number(recordOf(b)?.isLearner),
    );
  const copies = groupsOf(ranked, ({ log }) => log.memberId)
    .filter((group) => group.length > 1 && comparisons.length === 0)
    .map((group) =>
      warning("member-twice", nameOf(group[0]), {
        title: `${group.length} directories belong to ${nameOf(group[0])}`,
        evidence: group.map(({ path, log }) => `${path} ends at entry ${log.last.index}`),
        steps: [{ text: `Start only ${group[0].path}. An older copy has forgotten writes and votes.` }],
      }),
    );
  const findings = [
    ...directories.filter((one) => !isWhole(one)).map(damageOf),
    ...comparisons,
    ...copies,
    ...whole.flatMap((one) => stateFindings(one, whole)),
  ];
  const recovery = comparisons.length === 0 ? recoveryOf(ranked) : undefined;
  const summary = `${whole.length} of ${directories.length} ${directories.length === 1 ? "directory" : "directories"} can start a member.`;
  return { summary, findings: bySeverity(findings), unchecked: [], ...(recovery && { recovery }) };
}
