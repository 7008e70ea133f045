/** What `member status` tells an operator to do next. */
import {
  adviceSentences,
  alarmName,
  type ClusterStatusResponse,
  connectionAdvice,
  connectionErrorOf,
  ctlAdvice,
  cutLinkAdvice,
  cutLinksIn,
  hungDiskAdvice,
  lagAdvice,
  lastResortOf,
  layoutOfStatus,
  layoutWarnings,
  machineIn,
  memberAdvice,
  type MemberHealth,
  remedyFor,
  runsOldRelease,
  shellCommand,
  slowCauses,
  slownessOf,
  statusHolders,
  stopsWrites,
  successorText,
  voteWaitCause,
  waitsForDisks,
  waitsForVote,
  writeStallAdvice,
} from "@quorate/api";
import { escapeControls, hexId, plural } from "@quorate/base";

export const printableName = ({ name, id }: MemberHealth): string => escapeControls(name) || hexId(id);

const isWorkingVoter = ({ role, state }: MemberHealth): boolean => role === "voter" && state === "healthy";

/** Returns the start of a command that reaches a voter. The member that has answered may serve nothing else. */
function commandStart({ header, members }: ClusterStatusResponse, endpoints: readonly string[]): string {
  const voters = members.filter((member) => isWorkingVoter(member) && member.outdatedKey === "");
  const isVoter = voters.some(({ id }) => id === header?.memberId);
  const urls = isVoter || voters.length === 0 ? endpoints : voters.flatMap(({ clientUrls }) => clientUrls);
  return shellCommand("quoratectl", "--endpoints", urls.join(","));
}

function stepsFor(member: MemberHealth, status: ClusterStatusResponse, start: string): string[] {
  const { members } = status;
  const canChange = status.hasQuorum && !status.writeStall;
  const machine = machineIn(members, member, printableName(member), start);
  const advice = adviceSentences(machine, memberAdvice(members, member, canChange));
  if (advice.length > 0) return advice;
  if (member.state === "stalled") return [hungDiskAdvice];
  if (member.state === "catching-up") return [lagAdvice(member.transfer)];
  const isPromotable = canChange && member.role === "learner" && !member.isSpare;
  return isPromotable ? [`To give it a vote: \`${start} member promote ${hexId(member.id)}\``] : [];
}

function contactLines({ state, lastContactMs }: MemberHealth): string[] {
  if (state !== "unreachable" || lastContactMs < 1000) return [];
  const seconds = Math.floor(lastContactMs / 1000);
  const [unit, length] = seconds < 120 ? ["s", 1] : seconds < 7200 ? ["m", 60] : ["h", 3600];
  return [`The last contact was ${Math.floor(seconds / length)}${unit} ago.`];
}

function alarmLines(status: ClusterStatusResponse, start: string): string[] {
  const lines = status.alarms.filter(stopsWrites).map(({ alarm, memberId }) => {
    const member = status.members.find(({ id }) => id === memberId);
    return `The alarm ${alarmName(alarm)} is active${member === undefined ? "" : ` for ${printableName(member)}`}.`;
  });
  return lines.length === 0 ? [] : [...new Set(lines), `  This prints the steps: \`${start} doctor\``];
}

/** Points to a member with a newer log, because the member that has answered may have missed membership changes. */
function newerLogLines({ members, header }: ClusterStatusResponse): string[] {
  const byLog = (a: MemberHealth, b: MemberHealth): number => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex;
  const self = members.find(({ id }) => id === header?.memberId);
  const [newest] = members.filter(({ state }) => state === "healthy").sort(byLog);
  if (self === undefined || newest === undefined || byLog(self, newest) <= 0) return [];
  const command = escapeControls(ctlAdvice(newest.clientUrls, "member", "status"));
  return [`${printableName(newest)} has a newer log, and may know other voters. Ask it: ${command}`];
}

function withoutQuorum({ members, quorum }: ClusterStatusResponse): string[] {
  const lacking = quorum - members.filter(isWorkingVoter).length;
  if (members.length === 0) return ["This member knows no members yet. Ask another endpoint."];
  if (members.some(runsOldRelease)) return ["Next: upgrade the members that are too old."];
  if (waitsForDisks(members)) return [`Next: ${writeStallAdvice}`];
  if (members.every(({ state }) => state === "healthy" || state === "unstarted") && lacking > 0) {
    return [`Next: start ${lacking} of the missing voters. If they run already, check their peer URLs and their logs.`];
  }
  if (lacking <= 0) {
    const network =
      "Enough voters run, but they elect no leader. Check the network between their peer URLs, and their logs.";
    // Without a leader, nobody tells this member of the changes that it has missed.
    const moved =
      "Votes may have moved since this member last had a leader. First start the missing members, also spares.";
    return members.every(({ state }) => state === "healthy") ? [network] : [moved, `Otherwise: ${network}`];
  }
  if (remedyFor(statusHolders(members)).kind === "start")
    return ["Enough voters run. The fenced ones vote again when they have heard from the others."];
  return [
    `Next: bring back ${lacking} of the missing voters with ${plural(lacking, "its", "their")} data. Do not delete any data directory.`,
    `Only if they are lost for good: ${escapeControls(lastResortOf(members, printableName))}.`,
    "This drops the writes that only the lost members have.",
  ];
}

/** Returns one paragraph, as a list of lines, for each thing that needs attention. */
export function adviceOn(status: ClusterStatusResponse, endpoints: readonly string[]): string[][] {
  const ofMembers = status.members.flatMap((member) => {
    const error = connectionErrorOf(member);
    const steps = [
      ...contactLines(member),
      ...[successorText(member) ?? []].flat().map(escapeControls),
      ...(error === undefined ? [] : [`It may be running. ${connectionAdvice(error)} Otherwise:`]),
      ...stepsFor(member, status, commandStart(status, endpoints)).map(escapeControls),
    ];
    const what = member.state === "healthy" ? `a ${member.role}` : error === undefined ? member.state : "unreachable";
    const reason = member.reason === "" ? "" : `: ${escapeControls(member.reason).replace(/\.$/, "")}`;
    const cause = escapeControls(voteWaitCause(member));
    const fact = waitsForVote(member)
      ? `has caught up, but its vote waits${cause && `: ${cause}`}`
      : `is ${what}${reason}`;
    return steps.length === 0 ? [] : [[`${printableName(member)} ${fact}.`, ...steps.map((step) => `  ${step}`)]];
  });
  const ofKeys = status.members.flatMap((member) =>
    member.outdatedKey === ""
      ? []
      : [
          [
            `${printableName(member)} runs, but refuses clients. It reports:`,
            `  ${escapeControls(member.outdatedKey)}`,
          ],
        ],
  );
  const ofSlow = status.members.flatMap((member) =>
    slownessOf(member, status.members).map(({ cause, evidence }) => [
      `${printableName(member)} ${slowCauses[cause].fault}: ${escapeControls(evidence)}.`,
      `  ${slowCauses[cause].advice}`,
    ]),
  );
  const faults = [alarmLines(status, commandStart(status, endpoints)), ...ofSlow, ...ofMembers, ...ofKeys];
  if (!status.hasQuorum) return [newerLogLines(status), ...faults, withoutQuorum(status)];
  const cuts = cutLinksIn(layoutOfStatus(status).members).map((text) => `Warning: ${escapeControls(text)}.`);
  return [
    ...faults,
    ...(status.writeStall ? [[`Next: ${writeStallAdvice}`]] : []),
    ...(cuts.length === 0 ? [] : [[...cuts, `  ${cutLinkAdvice}`]]),
    ...layoutWarnings(status.members).map(({ problem, advice }) => [
      `Warning: ${problem}.`,
      `  ${escapeControls(advice)}`,
    ]),
  ];
}
