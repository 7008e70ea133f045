/** The output of `member status`. */
import type { ClusterStatusResponse, MemberHealth } from "@quorate/api";
import { hexId, noMember } from "@quorate/base";
import { adviceOn, type Invocation, nameOf, shown } from "./status-advice.ts";
import { asciiTable } from "./table.ts";

export function statusJson(status: ClusterStatusResponse): string {
  const { header, leader, hasQuorum, voters, quorum, canLose, missingGuarantees } = status;
  const members = status.members.map((member) => ({
    id: hexId(member.id),
    name: member.name,
    role: member.role,
    zone: member.zone,
    state: member.state,
    lagEntries: member.lagEntries,
    isLagKnown: !member.isLagUnknown,
    lastContactMs: member.lastContactMs < 0 ? null : member.lastContactMs,
    reconnections: member.reconnections,
    reason: member.reason,
    peerUrls: member.peerUrls,
    clientUrls: member.clientUrls,
  }));
  return `${JSON.stringify({
    clusterId: hexId(header?.clusterId ?? 0n),
    leader: leader === noMember ? "" : hexId(leader),
    hasQuorum,
    voters,
    quorum,
    canLose: { members: canLose?.members ?? 0, zones: canLose?.zones ?? 0 },
    members,
    answeredBy: hexId(header?.memberId ?? 0n),
    missingGuarantees,
  })}\n`;
}

function agoText(ms: number): string {
  if (ms < 0) return "unknown";
  if (ms < 1000) return "now";
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds}s ago`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)}m ago` : `${Math.floor(seconds / 3600)}h ago`;
}

const header = ["NAME", "ID", "ROLE", "ZONE", "STATE", "LAG", "LAST CONTACT", "RECONNECTIONS"];

function rowOf(member: MemberHealth, { leader }: ClusterStatusResponse): string[] {
  return [
    shown(member.name) || "-",
    hexId(member.id),
    member.id === leader ? `${member.role} (leader)` : member.role,
    shown(member.zone) || "-",
    member.state,
    member.isLagUnknown ? "unknown" : String(member.lagEntries),
    agoText(member.lastContactMs),
    String(member.reconnections),
  ];
}

function columns(rows: readonly (readonly string[])[]): string {
  const widths = header.map((_, at) => Math.max(...rows.map((row) => row[at]?.length ?? 0)));
  const line = (row: readonly string[]): string => row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("  ");
  return rows.map((row) => `${line(row).trimEnd()}\n`).join("");
}

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;

function verdict({ members, hasQuorum, leader, voters, quorum, canLose }: ClusterStatusResponse): string[] {
  const ill = members.filter(({ role, state }) => role === "voter" && state !== "healthy");
  const count = `Healthy voters: ${voters - ill.length} of ${voters}. Needed: ${quorum}.`;
  const missing = ill.filter(({ state }) => state !== "catching-up").map(nameOf);
  const missingLine = missing.length === 0 ? [] : [`Missing: ${missing.join(", ")}.`];
  if (!hasQuorum) return [`NO QUORUM: the cluster cannot write. ${count}`, ...missingLine];
  const { members: spare = 0, zones = 0 } = canLose ?? {};
  return [
    `The cluster has a quorum${leader === noMember ? ", and is electing a leader" : ""}. ${count}`,
    `It can lose ${counted(spare, "member")} or ${counted(zones, "zone")} now.${spare === 0 ? " The next failure of a voter can stop it." : ""}`,
    ...missingLine,
  ];
}

/** Returns the table, the verdict, and what to do next. */
export function statusText(
  status: ClusterStatusResponse,
  invocation: Invocation & { readonly isBoxed: boolean },
): string {
  const sorted = [...status.members].sort((a, b) => nameOf(a).localeCompare(nameOf(b), "en", { numeric: true }));
  const rows = sorted.map((member) => rowOf(member, status));
  const from = sorted.find(({ id }) => id === status.header?.memberId);
  const title = `Cluster ${hexId(status.header?.clusterId ?? 0n)}${from === undefined ? "" : `, as ${nameOf(from)} reports it`}\n`;
  const { missingGuarantees } = status;
  const paragraphs = [
    verdict({ ...status, members: sorted }),
    ...adviceOn({ ...status, members: sorted }, invocation),
    ...(missingGuarantees.length === 0
      ? []
      : [["Missing guarantees:", ...missingGuarantees.map((text) => `  ${shown(text)}`)]]),
  ];
  const table = invocation.isBoxed ? asciiTable(header, rows) : columns([header, ...rows]);
  return [title, table, ...paragraphs.map((lines) => `${lines.join("\n")}\n`)].join("\n");
}
