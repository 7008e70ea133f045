/** The texts of `quorate dev`. */
import { humanBytes } from "../print/go-text.ts";
import { clientUrl, type DevPlan, endpointsOf, peerUrl } from "./plan.ts";

/** The state of one member. */
export interface MemberState {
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
export function stateWord(member: MemberState): string {
  if (member.status !== undefined) {
    if (!member.status.hasLeader) return "no leader";
    return member.status.isLeader ? "leader" : "follower";
  }
  if (member.pid !== undefined) return "starting";
  return member.ended === undefined ? "stopped" : `dead (${member.ended})`;
}

/** Returns a table of all members. Ends with a newline. */
export function statusTable(plan: DevPlan, states: readonly MemberState[]): string {
  const rows = states.map((state, at) => {
    const member = plan.members[at];
    const status = state.status;
    return [
      state.name,
      member === undefined ? "" : clientUrl(member),
      member === undefined ? "" : peerUrl(member),
      state.pid === undefined ? "-" : String(state.pid),
      stateWord(state),
      status === undefined ? "-" : String(status.revision),
      status === undefined ? "-" : humanBytes(status.dbSize),
    ];
  });
  const all = [["MEMBER", "CLIENTS", "PEERS", "PID", "STATE", "REVISION", "DB"], ...rows];
  const widths = (all[0] as string[]).map((_, at) => Math.max(...all.map((row) => (row[at] as string).length)));
  return (
    all.map((row) => `  ${row.map((cell, at) => cell.padEnd(widths[at] as number)).join("  ")}`.trimEnd()).join("\n") +
    "\n"
  );
}

/** Returns one line for logs. It contains no numbers that change all the time. */
export function statusLine(states: readonly MemberState[]): string {
  return states.map((state) => `${state.name}: ${stateWord(state)}`).join(", ");
}

/** How the user types commands. */
export interface Shell {
  readonly isPowerShell: boolean;
  /** The words before the name of a command, such as `npx`. */
  readonly launcher: readonly string[];
}

/** Returns commands to try. */
export function adviceText(plan: DevPlan, folder: string, canPress: boolean, shell: Shell): string {
  const ctl = [...shell.launcher, "quoratectl"].join(" ");
  const endpoints = endpointsOf(plan);
  const keys = plan.members.map((_, at) => at + 1).join(", ");
  const press = `Press ${keys} to kill that member (kill -9), and again to restart it.\n`;
  return [
    "Try in another terminal (etcdctl works too):",
    shell.isPowerShell ? `  $env:ETCDCTL_ENDPOINTS="${endpoints}"` : `  export ETCDCTL_ENDPOINTS=${endpoints}`,
    `  ${ctl} put greeting hello`,
    `  ${ctl} get greeting`,
    `  ${ctl} watch --prefix gre   prints events, also while you kill members`,
    `  ${ctl} endpoint status -w table`,
    `  ${shell.isPowerShell ? "kill" : "kill -9"} <PID of the leader>     another member becomes leader, and no write is lost`,
    "",
    `Data and logs are in ${folder}. The next start continues with them.`,
    `${canPress ? press : ""}Ctrl-C stops all members.`,
    "",
  ].join("\n");
}

/** Returns the message for a member that has stopped, with the command that restarts it. */
export function stoppedText(name: string, how: string, command: string, logTail: string, canPress: boolean): string {
  const key = canPress ? `press ${name.replace(/\D/g, "")}, or run\n` : "run\n";
  const tail = logTail === "" ? "" : `  its log ends with:\n${logTail.replace(/^/gm, "    ")}\n`;
  return `${name} stopped (${how}). The cluster works while two of three members run.\n${tail}  To restart it, ${key}  ${command}\n`;
}
