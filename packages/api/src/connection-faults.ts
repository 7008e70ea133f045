/** Why a member cannot connect to another one. Members, the commands and doctor use the same words. */
import type { MemberHealth } from "./gen/quorate.gen.ts";

/** Only `closed` shows that no process runs at a URL. */
export type ConnectionFault = "name" | "certificate" | "closed" | "reset" | "other";

/** @param error the text of a failed connection, which may come from another member. */
export function connectionFaultOf(error: string): ConnectionFault {
  if (/getaddrinfo |DNS does not answer/.test(error)) return "name";
  if (/ECONNREFUSED|ENOENT/.test(error)) return "closed";
  if (/(^| )(certificate([ :,;]|$)|unknown ca)/.test(error)) return "certificate";
  return /ECONNRESET|EPIPE|socket hang up|socket disconnected/.test(error) ? "reset" : "other";
}

const prefix = "connections to it fail: ";

/** The reason in the status of a member that may well be running. */
export const connectionReason = (error: string): string => prefix + error;

/** Returns the error in such a reason. */
export const connectionErrorOf = ({ reason }: Pick<MemberHealth, "reason">): string | undefined =>
  reason.startsWith(prefix) ? reason.slice(prefix.length) : undefined;

/** Returns what to check first. */
export function connectionAdvice(error: string): string {
  const fault = connectionFaultOf(error);
  if (fault === "name") return "Check its host name, and DNS on the machines of all members.";
  if (fault === "certificate")
    return "Check that all members have the newest cluster key. Without a key, check the peer certificates, and --peer-trusted-ca-file of all members.";
  return "Check its peer URL, its machine and the firewall.";
}
