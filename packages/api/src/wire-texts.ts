/**
 * The sentences that are part of the protocol. Stored files contain them, and the members and commands of 0.12.0 send them
 * without a code, or search for their words. Do not reword them.
 *
 * Only this module writes and reads them. A reader returns a code, and all decisions use that code.
 */
import type { MemberHealth, PlanStep } from "./gen/quorate.gen.ts";

/** The causes of the fence `copy` that a member finds at its start. The identity file stores them. */
export const copyCauses = { files: "its files were copied", flag: "it was started with --restored" } as const;

/** Only `closed` shows that no process runs at a URL. */
export type ConnectionFault = "name" | "certificate" | "closed" | "reset" | "other";

const dnsWords = "DNS does not answer";

/** The error of a connection whose host name is still unresolved. */
export const dnsTimeoutText = (host: string): string => `lookup ${host}: ${dnsWords}`;

/** @param error of a failed connection, in the words of Node, OpenSSL or Go. The status has those of other members. */
export function connectionFaultOf(error: string): ConnectionFault {
  if (error.includes("getaddrinfo ") || error.includes(dnsWords)) return "name";
  if (/ECONNREFUSED|ENOENT/.test(error)) return "closed";
  if (/(^| )(certificate([ :,;]|$)|unknown ca)/.test(error)) return "certificate";
  return /ECONNRESET|EPIPE|socket hang up|socket disconnected/.test(error) ? "reset" : "other";
}

const connectionPrefix = "connections to it fail: ";

/** The reason in the status of a member that may well be running. */
export const connectionReason = (error: string): string => connectionPrefix + error;

/** Returns the error in such a reason. */
export const connectionErrorOf = ({ reason }: Pick<MemberHealth, "reason">): string | undefined =>
  reason.startsWith(connectionPrefix) ? reason.slice(connectionPrefix.length) : undefined;

/** The stored reason of a cancelled operation. */
export const cancelledReason = "it was cancelled";

/** Adds to the reason of an operation what its end has left behind. */
export const withRemark = (reason: string, remark: string | undefined): string =>
  remark === undefined ? reason : `${reason}; ${remark}`;

export const hasRemark = (reason: string): boolean => reason.includes(";");

/** The start of a command of `quoratectl` in an explanation. */
export interface AdvisedCommand {
  /** Its global flags. The values are quoted for a shell. */
  readonly flags: readonly { readonly name: string; readonly value: string }[];
}

const commandStart = /`quoratectl((?: --(?:endpoints|command-timeout) (?:'[^' ]*'|[^' `]+))*)(?= )/;

/**
 * Splits an explanation into its text and the starts of its commands, which `ctlAdvice` writes. The backtick before a
 * command and the words after its global flags are text.
 */
export function splitAtCommands(explanation: string): (string | AdvisedCommand)[] {
  return explanation.split(commandStart).map((part, at, parts) => {
    if (at % 2 === 0) return at === parts.length - 1 ? part : `${part}\``;
    return { flags: [...part.matchAll(/ --(\S+) (\S+)/g)].map(([, name = "", value = ""]) => ({ name, value })) };
  });
}

/**
 * The descriptions of the steps in a plan. An operation stores them, and the next leader finds its progress by comparing
 * them with those of its own plan.
 */
export const stepTexts = {
  addLearner: (name: string): string => `add ${name} as a learner`,
  catchUp: (names: readonly string[]): string =>
    `wait until ${names.join(", ")} ${names.length === 1 ? "has" : "have"} caught up`,
  moveLeader: (name: string): string => `hand over the leadership of ${name}`,
  remove: (name: string): string => `remove ${name}`,
  promote: (name: string): string => `give ${name} a vote`,
  enterJoint: (): string => "enter the joint configuration",
  leaveJoint: (removed: readonly string[], demoted: readonly string[]): string =>
    `leave it${effectText("remove", removed)}${effectText("demote", demoted)}`,
};

function effectText(verb: string, names: readonly string[]): string {
  return names.length === 0 ? "" : `; ${verb} ${names.join(", ")}`;
}

export const isSameStep = (a: PlanStep, b: PlanStep): boolean => a.description === b.description;
