/** The facts on which the words of a step depend: how a member starts, and where it runs. */
import { type MemberId, settingItems } from "@quorate/base";
import { shellCommand } from "../advice.ts";
import type { MemberHealth } from "../gen/quorate.gen.ts";

/** `flags` is Quorate with etcd's flags or `quorate join`. `unknown` is Quorate, if damaged files do not tell its start mode. */
export type ReportedStartMode = "etcd" | "flags" | "start" | "unknown";

/** A step has a placeholder for each fact that is missing. */
export interface AdvisedMachine {
  readonly name: string;
  readonly startMode: ReportedStartMode;
  readonly peerUrls: readonly string[];
  readonly id?: MemberId | undefined;
  readonly pod?: { readonly name: string; readonly namespace: string } | undefined;
  /** Set in a cluster of `quorate dev`, which has no service manager. A member that has joined it has no `key` there. */
  readonly dev?: { readonly key?: number; readonly logFile?: string } | undefined;
  readonly dataDir?: string | undefined;
  /** A separate WAL directory. */
  readonly walDir?: string | undefined;
  /** The start of a command of `quoratectl` for the cluster that goes on. */
  readonly ctl?: string | undefined;
  /** Set if the member advises about itself. */
  readonly own?: { readonly listsOthers: boolean };
}

/** The `--initial-cluster-token` of each cluster of `quorate dev` begins with this. */
export const devTokenPrefix = "quorate-dev-";

/** A pod of a StatefulSet has the host name `POD.SERVICE.NAMESPACE.svc`. That is known also while it does not answer. */
export function podAt([url = ""]: readonly string[]): AdvisedMachine["pod"] {
  const [, name, namespace] = /\/\/(\w[\w-]*)\.[\w-]+\.(\w[\w-]*)\.svc[.:]/.exec(url) ?? [];
  return name === undefined || namespace === undefined ? undefined : { name, namespace };
}

export const usesQuorateStart = (rows: readonly MemberHealth[]): boolean =>
  rows.some(({ contacts }) => contacts !== "");

export const usesClusterKey = (rows: readonly MemberHealth[]): boolean =>
  rows.some(({ accessFlags }) => accessFlags.includes("--cluster-key"));

/** A member that has not told its flags is taken to start as the others do. */
export function machineIn(rows: readonly MemberHealth[], row: MemberHealth, name: string, ctl: string): AdvisedMachine {
  const { id, peerUrls, isForeign, accessFlags, state } = row;
  const isStart = usesQuorateStart(accessFlags.length > 0 ? [row] : rows) && (!isForeign || state === "unstarted");
  return { id, name, peerUrls, ctl, pod: podAt(peerUrls), startMode: isStart ? "start" : isForeign ? "etcd" : "flags" };
}

/** Returns the command for the machine of this member, which names all others. Undefined if the member lacks it. */
export function recoverCommand(member: Record<"peerUrls" | "accessFlags", readonly string[]>): string | undefined {
  const [url] = member.peerUrls;
  const flags = member.accessFlags;
  return url && flags.length > 0 ? shellCommand("quorate", "recover", "--peers", url, ...flags) : undefined;
}

/** Keeps the `--peers` of a member while all of them are members. Otherwise they may be retired machines. */
function currentPeers(rows: readonly MemberHealth[], { contacts, peerUrls }: MemberHealth): string {
  // The name of a Service follows its pods.
  if (podAt(peerUrls) !== undefined) return contacts;
  const addressOf = (text: string): string => text.toLowerCase().replace(/^\w+:\/\/|(:2380)?\/?$/g, "");
  const listed = settingItems(contacts)
    .flatMap((item) => item.split(/\s+/))
    .map((item) => rows.find((row) => row.peerUrls.some((url) => addressOf(url) === addressOf(item))));
  const runs = (row: MemberHealth | undefined): boolean => row?.state === "healthy";
  if (!listed.includes(undefined) && listed.some(runs)) return contacts;
  return (
    rows
      .filter(runs)
      .flatMap((row) => row.peerUrls.slice(0, 1))
      .sort()
      .join() || contacts
  );
}

/** Returns `--data-dir` for a new machine: that of a member, with the new name in the place of its own. */
export function dataDirWords(rows: readonly MemberHealth[], name: string): string[] {
  const model = rows.find(({ dataDir }) => dataDir !== "");
  if (model === undefined) return [];
  // Only the last occurrence counts, and only as a whole word.
  const own = new RegExp(`^(.*[^a-z0-9])${model.name.replace(/\W/g, "\\$&")}(?![a-z0-9])`);
  return ["--data-dir", model.dataDir.replace(own, (_, before: string) => before + name)];
}

/** Returns the first words of the command line for a new machine. @param clientUrls for `quorate join`. */
export function newMachineWords(rows: readonly MemberHealth[], clientUrls: readonly string[]): string[] {
  const model = rows.find(({ contacts }) => contacts !== "");
  if (model === undefined) return ["quorate", "join", clientUrls.join()];
  return ["quorate", "start", "--peers", currentPeers(rows, model), ...model.startFlags];
}
