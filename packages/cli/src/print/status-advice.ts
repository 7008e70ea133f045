/** What `member status` tells an operator to do next. */
import {
  type ClusterStatusResponse,
  connectionAdvice,
  connectionErrorOf,
  hungDiskAdvice,
  isCopyReason,
  lastResortText,
  layoutWarnings,
  type MemberHealth,
  recoverCommandIn,
  remedyFor,
  shellCommand,
  statusHolders,
  usesStartLine,
  writesAtStake,
} from "@quorate/api";
import { escapeControls, hexId } from "@quorate/base";

/** How the tool was called. Advised commands connect in the same way. */
export interface Invocation {
  readonly endpoints: readonly string[];
  readonly options: readonly string[];
}

export const nameOf = ({ name, id }: MemberHealth): string => escapeControls(name) || hexId(id);

const isWorkingVoter = ({ role, state }: MemberHealth): boolean => role === "voter" && state === "healthy";

/** Returns the start of a command that reaches a voter. The member that has answered may serve nothing else. */
function commandStart({ header, members }: ClusterStatusResponse, { endpoints, options }: Invocation): string {
  const voters = members.filter(isWorkingVoter);
  const isVoter = voters.some(({ id }) => id === header?.memberId);
  const urls = isVoter || voters.length === 0 ? endpoints : voters.flatMap(({ clientUrls }) => clientUrls);
  return escapeControls(shellCommand("quoratectl", "--endpoints", urls.join(","), ...options));
}

function stepsForFenced(member: MemberHealth, members: readonly MemberHealth[], hasQuorum: boolean): string[] {
  if (isCopyReason(member.reason)) {
    return ["It votes again by itself when enough other voters run. Its log says which ones it waits for."];
  }
  const atStake = writesAtStake(members, member);
  if (atStake === "all") {
    return [
      "It has keys, and the other members have none. Keep its data directory in place. `quoratectl doctor` prints the steps.",
    ];
  }
  return [
    "Its vote does not count. If its old data directory still exists, start it with that one.",
    `Otherwise${hasQuorum ? "" : ", when the quorum is back,"} move its data directory away, keep it, and start the member ${usesStartLine(members) ? "again" : "with --rejoin"}.`,
    ...(atStake === "some"
      ? [`This sets aside the writes that only it has, up to its revision ${member.revision}.`]
      : []),
  ];
}

function stepsForLost({ id }: MemberHealth, members: readonly MemberHealth[]): string[] {
  if (usesStartLine(members))
    return ["If its disk or its machine is lost, start an empty one with the same name and line."];
  return [
    "If its disk is lost, start it with --rejoin.",
    `If its machine is lost, start a new one with quorate join and --replace ${hexId(id)}.`,
  ];
}

/** @param start undefined without a quorum, because then no change of members works. */
function stepsFor(member: MemberHealth, members: readonly MemberHealth[], start: string | undefined): string[] {
  const change = (verb: string, words: string): string[] =>
    start === undefined ? [] : [`${words}: \`${start} member ${verb} ${hexId(member.id)}\``];
  const urls = escapeControls(member.peerUrls.join(","));
  const rejoin = start === undefined || member.isForeign ? [] : stepsForLost(member, members);
  switch (member.state) {
    case "unstarted":
      return [`Start it with the peer URL ${urls}.`, ...change("remove", "If it was added by mistake")];
    case "unreachable":
      return [
        `Start it again, or repair the network to ${urls}.`,
        ...rejoin,
        ...change("remove", "If it is gone for good"),
      ];
    case "crash-looping":
      return ["Its log says why it stops.", ...change("remove", "If it cannot be repaired")];
    case "fenced":
      return stepsForFenced(member, members, start !== undefined);
    case "stalled":
      return [hungDiskAdvice];
    case "catching-up":
      return ["Wait. If its lag does not shrink, check its disk and its network."];
    default:
      if (member.role === "pending-voter") {
        const wait = `The leader gives it the vote when it has caught up and answers at ${urls}.`;
        return [wait, ...change("remove", "If it does not listen there")];
      }
      return member.role === "learner" && !member.isSpare ? change("promote", "To give it a vote") : [];
  }
}

function withoutQuorum({ members, quorum }: ClusterStatusResponse): string[] {
  const lacking = quorum - members.filter(isWorkingVoter).length;
  if (members.length === 0) return ["This member knows no members yet. Ask another endpoint."];
  if (members.every(({ state }) => state === "healthy" || state === "unstarted") && lacking > 0) {
    return [`Next: start ${lacking} of the missing voters. If they run already, check their peer URLs and their logs.`];
  }
  if (lacking <= 0) {
    return ["Enough voters run, but they elect no leader. Check the network between their peer URLs, and their logs."];
  }
  const remedy = remedyFor(statusHolders(members));
  if (remedy.kind === "start")
    return ["Enough voters run. The fenced ones vote again when they have heard from the others."];
  return [
    `Next: bring back ${lacking} of the missing voters with ${lacking === 1 ? "its" : "their"} data. Do not delete any data directory.`,
    `Only if they are lost for good: ${escapeControls(lastResortText(remedy, ({ row }) => nameOf(row), recoverCommandIn(members)))}.`,
    "This drops the writes that only the lost members have.",
  ];
}

/** Returns one paragraph, as a list of lines, for each thing that needs attention. */
export function adviceOn(status: ClusterStatusResponse, invocation: Invocation): string[][] {
  const start = status.hasQuorum ? commandStart(status, invocation) : undefined;
  const ofMembers = status.members.flatMap((member) => {
    const error = connectionErrorOf(member);
    const steps = [
      ...(error === undefined ? [] : [`It may be running. ${connectionAdvice(error)} Otherwise:`]),
      ...stepsFor(member, status.members, start),
    ];
    const what = member.state === "healthy" ? `a ${member.role}` : error === undefined ? member.state : "unreachable";
    const reason = member.reason === "" ? "" : `: ${escapeControls(member.reason).replace(/\.$/, "")}`;
    return steps.length === 0 ? [] : [[`${nameOf(member)} is ${what}${reason}.`, ...steps.map((step) => `  ${step}`)]];
  });
  if (!status.hasQuorum) return [...ofMembers, withoutQuorum(status)];
  return [
    ...ofMembers,
    ...layoutWarnings(status.members).map(({ problem, advice }) => [
      `Warning: ${problem}.`,
      `  ${escapeControls(advice)}`,
    ]),
  ];
}
