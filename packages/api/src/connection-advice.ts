import { connectionFaultOf } from "./wire-texts.ts";

/** Returns what to check first if a member cannot connect to another one. */
export function connectionAdvice(error: string): string {
  const fault = connectionFaultOf(error);
  if (fault === "name") return "Check its host name, and DNS on the machines of all members.";
  if (fault === "certificate")
    return "Check that all members have the newest cluster key. Without a key, check the peer certificates, and --peer-trusted-ca-file of all members.";
  return "Check its peer URL, its machine and the firewall.";
}
