/** Finds disks that are full, and files that are quarantined or were deleted. */
import { fullDiskAdvice, shellWord } from "@quorate/api";
import { diskReserveBytes, type FreeSpace } from "@quorate/base";
import type { RuleContext } from "./rule-context.ts";
import { restoreSteps } from "./directory-recovery.ts";
import { counted, critical, type Finding, sizeText, type Step, warning } from "./finding.ts";
import type { ObservedMember } from "./observation.ts";

/** The size of one segment of the WAL. */
const fullBelowBytes = 64_000_000;

/**
 * Judges the free space for the directories of one member.
 *
 * @param on the member, if doctor runs on another machine.
 */
export function freeSpaceFindings(
  subject: string,
  disks: readonly FreeSpace[],
  databaseBytes: number,
  on?: string,
): Finding[] {
  const neededBytes = databaseBytes + diskReserveBytes;
  const low = disks.filter(({ bytes }) => bytes < neededBytes);
  if (low.length === 0) return [];
  const evidence = low.map(
    ({ path, bytes }) => `${path} has ${sizeText(bytes)} free, and should have ${sizeText(neededBytes)}`,
  );
  const steps: Step[] = [
    { text: "Find its file system.", command: `df -h ${low.map(({ path }) => shellWord(path)).join(" ")}` },
    { text: fullDiskAdvice },
  ].map((step) => (on === undefined ? step : { ...step, on }));
  if (low.some(({ bytes }) => bytes < fullBelowBytes)) {
    const title = `the disk of ${subject} is full, so the member stops when its files must grow`;
    return [critical("disk-full", subject, { title, evidence, steps })];
  }
  return [warning("disk-nearly-full", subject, { title: `the disk of ${subject} is nearly full`, evidence, steps })];
}

const mayHoldWrites = "They may hold writes that the cluster lacks, which `quorateutl salvage` reads.";

/** Such a machine does not run, and may be no member. The members that it has asked tell about it. */
export function blockedFindings({ observation }: RuleContext): Finding[] {
  const samples = observation.own.flatMap(({ metrics }) => metrics?.samples("quorate_machine_blocked_info") ?? []);
  const reasons = new Map(samples.map(({ labels }) => [labels["name"] ?? "", labels["reason"] ?? ""]));
  const text = `Move one of these folders out of the data directory, and start the machine again. ${mayHoldWrites}`;
  return [...reasons]
    .filter(([name]) => !observation.members.some((one) => one.name === name && one.state === "healthy"))
    .map(([name, reason]) =>
      warning("machine-blocked", name, {
        title: `${name} cannot quarantine its old files, and so cannot join again`,
        evidence: [reason],
        steps: [{ text, on: name }],
      }),
    );
}

/** @param on the member, if doctor runs on another machine. */
export function quarantineFindings(subject: string, paths: readonly string[], on?: string): Finding[] {
  if (paths.length === 0) return [];
  const text =
    paths.length > 1
      ? `${mayHoldWrites} Move one of them out of the data directory now. Until then, the member cannot replace itself again.`
      : `${mayHoldWrites} When the cluster is healthy, move them out of the data directory. With two of them, the member cannot replace itself again.`;
  const title = `${subject} has quarantined the files of ${counted(paths.length, "former member")}`;
  return [
    warning("files-aside", subject, { title, evidence: paths, steps: [{ text, ...(on !== undefined && { on }) }] }),
  ];
}

const missingFolders = ({ view }: ObservedMember): string[] =>
  (view?.metrics?.samples("quorate_disk_files_missing") ?? []).map(({ labels }) => labels["path"] ?? "");

/** One finding for all members, because the remedy depends on how many still have their files. */
export function deletedFileFindings(c: RuleContext): Finding[] {
  const { members } = c.observation;
  const affected = members.filter((one) => missingFolders(one).length > 0);
  const newestFirst = members.flatMap(({ view, role }) => (role === "voter" && view?.status ? view : []));
  newestFirst.sort((a, b) => (b.status?.raftAppliedIndex ?? 0) - (a.status?.raftAppliedIndex ?? 0));
  const source = newestFirst[0] ?? affected[0]?.view;
  if (affected.length === 0 || source === undefined) return [];
  const voters = members.filter(({ role }) => role === "voter");
  const intact = voters.filter((one) => one.state === "healthy" && !affected.includes(one));
  const save = {
    text: "Save a snapshot now, before any member stops or restarts.",
    command: c.ctlAt(source.endpoint.text, "snapshot", "save", "--consistency=s", "rescue.db"),
  };
  const repair =
    intact.length * 2 > voters.length
      ? affected.flatMap((one) => c.replacement(one))
      : [
          { ...save, text: "Stop the clients that write, and save it again, because a restore loses later writes." },
          ...members.flatMap((one) => c.steps(one, "stop")),
          ...restoreSteps(
            "rescue.db",
            voters.map((one) => c.machine(one)),
          ),
        ];
  return [
    critical("files-deleted", "", {
      title: `the files of ${affected.map(({ label }) => label).join(", ")} were deleted or moved, so a restart loses their data`,
      evidence: affected.map(
        (one) => `${one.label} has open files that are no longer in ${missingFolders(one).join(" and ")}`,
      ),
      steps: [save, ...repair],
    }),
  ];
}

export function diskFindings({ label, view }: ObservedMember): Finding[] {
  const disks = (view?.metrics?.samples("quorate_disk_free_bytes") ?? []).map(({ labels, value }) => ({
    path: labels["path"] ?? "",
    bytes: value,
  }));
  const quarantined = (view?.metrics?.samples("quorate_disk_set_aside") ?? []).map(
    ({ labels }) => labels["path"] ?? "",
  );
  return [
    ...freeSpaceFindings(label, disks, view?.status?.dbSize ?? 0, label),
    ...quarantineFindings(label, quarantined, label),
  ];
}
