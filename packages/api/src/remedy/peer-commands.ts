/** The lines of `quorate start` and `quorate recover` for a cluster, from what its members tell about their flags. */
import { shellCommand } from "../advice.ts";
import type { MemberHealth } from "../gen/quorate.gen.ts";

/** Returns the command for the machine of this member, which names all others. Undefined if the member lacks it. */
export function recoverCommand({
  peerUrls: [url],
  accessFlags,
}: {
  readonly peerUrls: readonly string[];
  readonly accessFlags: readonly string[];
}): string | undefined {
  if (url === undefined || accessFlags.length === 0) return undefined;
  return shellCommand("quorate", "recover", "--peers", url, ...accessFlags);
}

/** The same for a status. Undefined while a member of etcd runs. */
export function recoverCommandIn(rows: readonly MemberHealth[]): string | undefined {
  const running = rows.filter(({ state }) => state !== "unreachable" && state !== "unstarted");
  return running.some(({ isForeign }) => isForeign) ? undefined : running.map(recoverCommand).find(Boolean);
}

export const usesStartLine = (rows: readonly MemberHealth[]): boolean => rows.some(({ contacts }) => contacts !== "");

/** Returns the first words of the line for a new machine. @param clientUrls for `quorate join`. */
export function newMachineWords(rows: readonly MemberHealth[], clientUrls: readonly string[]): string[] {
  const model = rows.find(({ contacts }) => contacts !== "");
  return [
    "quorate",
    ...(model === undefined ? ["join", clientUrls.join()] : ["start", "--peers", model.contacts, ...model.startFlags]),
  ];
}
