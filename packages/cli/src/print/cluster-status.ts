/** The output of `member status`. */
import {
  alarmName,
  type ClusterStatusResponse,
  fitLines,
  halvesOf,
  lagText,
  type MemberHealth,
  policyLines,
  quorumOf,
  roleText,
  slownessOf,
  stopsWrites,
} from "@quorate/api";
import { escapeControls, hexId, noMember, plural } from "@quorate/base";
import { adviceOn, printableName } from "./status-advice.ts";
import { statusVerdict } from "./status-verdict.ts";
import { asciiTable, columns } from "./table.ts";

/** @param gate the result of `--can-stop` or `--wait`. */
export function clusterStatusJson(status: ClusterStatusResponse, gate?: object): string {
  const { header, leader, hasQuorum, voters, quorum, canLose, missingGuarantees } = status;
  const members = status.members.map((member) => ({
    id: hexId(member.id),
    name: member.name,
    role: member.role,
    ...(member.half !== "" && { half: member.half }),
    ...(member.isSpare && { spare: true }),
    ...(member.isStandby && { standby: true }),
    zone: member.zone,
    state: member.state,
    ...(member.cutFrom.length > 0 && { cutFrom: member.cutFrom.map(hexId) }),
    lagEntries: member.lagEntries,
    ...(member.isSpare && { lagSeconds: member.lagMs / 1000 }),
    isLagKnown: !member.isLagUnknown,
    lastContactMs: member.lastContactMs < 0 ? null : member.lastContactMs,
    reconnections: member.reconnections,
    reason: member.reason,
    transfer: member.transfer,
    ...(slownessOf(member, status.members).length > 0 && { slowness: slownessOf(member, status.members) }),
    ...(member.outdatedKey !== "" && { outdatedKey: member.outdatedKey }),
    ...(member.callError !== "" && { callError: member.callError }),
    ...(member.successor && { successor: member.successor.peerUrls }),
    peerUrls: member.peerUrls,
    clientUrls: member.clientUrls,
  }));
  return `${JSON.stringify({
    clusterId: hexId(header?.clusterId ?? 0n),
    leader: leader === noMember ? "" : hexId(leader),
    hasQuorum,
    ...(status.quorumDoubt !== "" && { quorumDoubt: status.quorumDoubt }),
    ...(status.writeStall && { writeStall: status.writeStall }),
    ...(status.choice !== "" && { choice: status.choice }),
    alarms: status.alarms.map(({ alarm, memberId }) => ({ alarm: alarmName(alarm), memberId: hexId(memberId) })),
    voters,
    quorum,
    canLose: { members: canLose?.members ?? 0, zones: canLose?.zones ?? 0 },
    members,
    answeredBy: hexId(header?.memberId ?? 0n),
    missingGuarantees,
    ...(status.operation !== "" && { operation: status.operation }),
    policy: status.policy,
    gate,
  })}\n`;
}

const header = ["NAME", "ID", "ROLE", "ZONE", "STATE", "LAG"];

function rowOf(member: MemberHealth, { leader }: ClusterStatusResponse): string[] {
  const notes = [member.id === leader ? "leader" : "", member.half].filter((note) => note !== "");
  const lag = member.isLagUnknown ? "?" : String(member.lagEntries);
  return [
    escapeControls(member.name) || "-",
    hexId(member.id),
    notes.length === 0 ? roleText(member) : `${roleText(member)} (${notes.join(", ")})`,
    escapeControls(member.zone) || "-",
    member.state === "healthy" && member.outdatedKey !== "" ? "outdated-key" : member.state,
    roleText(member) === "standby" ? `${lag} (${lagText(member.lagMs)})` : lag,
  ];
}

function quorumLines(status: ClusterStatusResponse): string[] {
  const { members, hasQuorum, writeStall, leader, voters, quorum, canLose } = status;
  const ill = members.filter(({ role, state }) => role === "voter" && state !== "healthy");
  const [, old] = halvesOf(members);
  const healthy = (half: readonly MemberHealth[]): string =>
    `${half.filter(({ state }) => state === "healthy").length} of ${half.length}`;
  const inOld =
    old === undefined
      ? ""
      : ` The configuration is joint, and also needs ${quorumOf(old.length)} of the old voters. Healthy: ${healthy(old)}.`;
  const count = `Healthy voters: ${voters - ill.filter(({ half }) => half !== "outgoing").length} of ${voters}. Needed: ${quorum}.${inOld}`;
  const missing = ill.filter(({ state }) => state !== "catching-up").map(printableName);
  const missingLine = missing.length === 0 ? [] : [`Missing: ${missing.join(", ")}.`];
  if (!hasQuorum) return [`No leader has a quorum. ${count}`, ...missingLine];
  if (writeStall) return [`Writes stand still, because too few voters store them. ${count}`, ...missingLine];
  const { members: spare = 0, zones = 0 } = canLose ?? {};
  return [
    `The cluster has a quorum${leader === noMember ? ", and is electing a leader" : ""}. ${count}`,
    `It can lose ${spare} ${plural(spare, "member")} or ${zones} ${plural(zones, "zone")} now.${spare === 0 ? " The next failure of a voter can stop it." : ""}`,
    ...missingLine,
  ];
}

interface StatusInvocation {
  readonly endpoints: readonly string[];
  readonly isBoxed: boolean;
  /** Adds the credentials of the user to the commands in a text. */
  readonly adapt?: (text: string) => string;
  /** The width of the terminal. Without one, no line is wrapped. */
  readonly columns?: number;
}

/** Returns the verdict, the table, and what to do next. */
export function statusText(status: ClusterStatusResponse, invocation: StatusInvocation): string {
  const { adapt = (text) => text, columns: width = Number.POSITIVE_INFINITY } = invocation;
  const prose = (text: string): string => fitLines(adapt(text), width);
  const sorted = [...status.members].sort((a, b) =>
    printableName(a).localeCompare(printableName(b), "en", { numeric: true }),
  );
  const rows = sorted.map((member) => rowOf(member, status));
  const from = sorted.find(({ id }) => id === status.header?.memberId);
  const title = `${statusVerdict({ ...status, members: sorted })}\n\nCluster ${hexId(status.header?.clusterId ?? 0n)}${from === undefined ? "" : `, as ${printableName(from)} reports it`}\n`;
  const table = invocation.isBoxed ? asciiTable(header, rows) : columns([header, ...rows]);
  const { missingGuarantees, quorumDoubt, choice } = status;
  if (quorumDoubt !== "") {
    const next =
      escapeControls(choice) ||
      "Ask a voter, or raise --command-timeout. If the voters stay silent, `quoratectl doctor` prints the steps.";
    return [prose(title), table, prose(`The quorum is unknown (${escapeControls(quorumDoubt)}).\n${next}\n`)].join(
      "\n",
    );
  }
  // Hide an idle policy while the cluster has a problem. Its "Nothing to do" would read as a verdict on the cluster.
  const isIdle = status.policy?.next === "" && status.policy.notes.length === 0;
  const policy =
    isIdle && (choice !== "" || status.writeStall || status.alarms.some(stopsWrites)) ? undefined : status.policy;
  const paragraphs = [
    quorumLines({ ...status, members: sorted }),
    ...(status.operation === ""
      ? [policyLines(policy).map(escapeControls)]
      : [
          [
            `Operation ${escapeControls(status.operation)} is running. \`quoratectl member history\` shows it, and \`quoratectl member cancel\` ends it.`,
          ],
        ]),
    // In a split brain, omit the advice for missing and fenced members. It would silently drop one branch's writes.
    ...(choice === "" ? adviceOn({ ...status, members: sorted }, invocation.endpoints) : [[escapeControls(choice)]]),
    ...(missingGuarantees.length === 0
      ? []
      : [["Missing guarantees:", ...missingGuarantees.map((text) => `  ${escapeControls(text)}`)]]),
  ].filter((lines) => lines.length > 0);
  return [prose(title), table, ...paragraphs.map((lines) => prose(`${lines.join("\n")}\n`))].join("\n");
}
