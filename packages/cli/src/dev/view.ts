/** The texts of `quorate dev`. */
import { humanBytes } from "../print/go-text.ts";
import { clientUrl, type DevMember, type DevPlan, devEndpoints, peerUrl } from "./plan.ts";
import { type Shell, setupLines } from "./shell.ts";

/** The state of one member. */
export interface DevMemberState {
  readonly name: string;
  /** Undefined if the process does not run. */
  readonly pid: number | undefined;
  /** The member's own status. Undefined if it does not answer. */
  readonly status:
    | { readonly isLeader: boolean; readonly hasLeader: boolean; readonly revision: number; readonly dbSize: number }
    | undefined;
  /** How the process ended: a signal or an exit status. */
  readonly ended: string | undefined;
}

/** Returns the state of a member for the table. */
export function stateWord(member: DevMemberState): string {
  if (member.status !== undefined) {
    if (!member.status.hasLeader) return "no leader";
    return member.status.isLeader ? "leader" : "follower";
  }
  if (member.pid !== undefined) return "starting";
  return member.ended === undefined ? "stopped" : `dead (${member.ended})`;
}

/** The address columns of the table, by heading. */
type AddressColumns = Readonly<Record<string, (member: DevMember) => string>>;

export const urlColumns: AddressColumns = { CLIENTS: clientUrl, PEERS: peerUrl };
/** A single address column, with which the table fits a terminal of 80 columns. */
export const endpointColumn: AddressColumns = { ENDPOINT: ({ clientPort }) => `127.0.0.1:${clientPort}` };

/** Returns a table of all members. Ends with a newline. */
export function devStatusTable(plan: DevPlan, states: readonly DevMemberState[], addresses: AddressColumns): string {
  const rows = states.map((state, at) => {
    const member = plan.members[at];
    const status = state.status;
    return [
      state.name,
      ...Object.values(addresses).map((cell) => (member === undefined ? "" : cell(member))),
      state.pid === undefined ? "-" : String(state.pid),
      stateWord(state),
      status === undefined ? "-" : String(status.revision),
      status === undefined ? "-" : humanBytes(status.dbSize),
    ];
  });
  const all = [["MEMBER", ...Object.keys(addresses), "PID", "STATE", "REVISION", "DB"], ...rows];
  const widths = (all[0] as string[]).map((_, at) => Math.max(...all.map((row) => (row[at] as string).length)));
  return (
    all.map((row) => `  ${row.map((cell, at) => cell.padEnd(widths[at] as number)).join("  ")}`.trimEnd()).join("\n") +
    "\n"
  );
}

/** Returns one line for logs. It contains no numbers that change all the time. */
export function statusLine(states: readonly DevMemberState[]): string {
  return states.map((state) => `${state.name}: ${stateWord(state)}`).join(", ");
}

/** Returns commands to try. They have no comments, because an interactive zsh passes those on as arguments. */
export function adviceText(plan: DevPlan, canPress: boolean, shell: Shell): string {
  const keys = plan.members.map((_, at) => at + 1).join(", ");
  const press = `Press ${keys} to kill or restart that member. `;
  return [
    "Paste this into another terminal (etcdctl works too):",
    ...setupLines(shell, devEndpoints(plan)).map((line) => `  ${line}`),
    "  quoratectl put greeting hello",
    "  quoratectl get greeting",
    "  quoratectl member status",
    "  quoratectl watch --prefix gre",
    "",
    "If you kill the leader, the watch goes on, and no write is lost.",
    `${canPress ? press : ""}Ctrl-C stops all members.`,
    "",
  ].join("\n");
}

/** Returns the message for a member that has stopped, with the key or the command that restarts it. */
export function stoppedText(name: string, how: string, command: string, logTail: string, canPress: boolean): string {
  const restart = canPress ? `press ${name.replace(/\D/g, "")}.` : `run\n  ${command}`;
  const tail = logTail === "" ? "" : `  its log ends with:\n${logTail.replace(/^/gm, "    ")}\n`;
  return `${name} stopped (${how}). The cluster works while two of three members run.\n${tail}  To restart it, ${restart}\n`;
}
