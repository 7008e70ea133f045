/** The first line of `member status`. */
import { alarmName, type ClusterStatusResponse, faultPhrases, stopsWrites } from "@quorate/api";
import { escapeControls, noMember } from "@quorate/base";
import { printableName } from "./status-advice.ts";

/** Returns the worst fact about a cluster. */
export function statusVerdict(status: ClusterStatusResponse): string {
  const { choice, hasQuorum, quorumDoubt, alarms, members, leader } = status;
  if (choice !== "") return "SPLIT BRAIN: the cluster has two branches, and waits for your choice.";
  if (quorumDoubt !== "") return "QUORUM UNKNOWN: too few voters have answered.";
  if (!hasQuorum) return "NO QUORUM: the cluster cannot write.";
  if (status.writeStall) return `WRITES STALLED: ${escapeControls(status.writeStall)}.`;
  const names = [...new Set(alarms.filter(stopsWrites).map(({ alarm }) => alarmName(alarm)))].sort();
  if (names.length > 0) return `ALARM: the cluster refuses writes because of ${names.join(" and ")}.`;
  const faults = members.flatMap((member) => {
    const name = printableName(member);
    const phrases = faultPhrases(member, members);
    if (phrases.length > 0) return `${name} ${phrases.join(" and ")}`;
    if (member.outdatedKey !== "") return `${name} has an outdated cluster key`;
    return member.cutFrom.length > 0 ? `${name} has a cut link` : [];
  });
  if (leader === noMember) faults.unshift("the cluster is electing a leader");
  if (faults.length > 0) return `DEGRADED: ${faults.join(", ")}.`;
  return status.listsAlarms ? "OK: all members are healthy." : "All members are healthy, but none has told its alarms.";
}
