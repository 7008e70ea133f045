/** What doctor reports. Scripts get the same objects as JSON. */
import type { AdviceStep as Step, TrafficAmounts } from "@quorate/api";
import { plural } from "@quorate/base";
import type { CodeOf, Severity } from "./codes.ts";

export type { Step };

export interface Finding {
  /** Stable, for scripts. */
  readonly code: string;
  readonly severity: Severity;
  /** The member, endpoint or directory. Empty for the whole cluster. */
  readonly subject: string;
  readonly title: string;
  readonly evidence: readonly string[];
  /** In order. None of them deletes the last copy of a write. */
  readonly steps: readonly Step[];
}

export interface DoctorReport {
  /** One sentence about what was examined. */
  readonly summary: string;
  /** Whole sentences about spares, standbys, rights, and what the cluster will do by itself. They need no action. */
  readonly policy?: readonly string[];
  /** The worst first. */
  readonly findings: readonly Finding[];
  /** What could not be examined, and why. */
  readonly unchecked: readonly string[];
  /** For stopped members: how to continue if all others are lost. */
  readonly recovery?: Pick<Finding, "evidence" | "steps">;
}

/** Bytes are those of the stored rows: key, value and revision numbers. */
export interface Amounts {
  /** Without deleted keys. */
  keys: number;
  /** Stored puts and deletions. */
  revisions: number;
  /** Of the newest revision of each key that exists. */
  liveBytes: number;
  /** Of all other revisions. A compaction frees them. */
  historyBytes: number;
}

/** Keys and prefixes are in base64, as in etcd's JSON. */
export interface Usage {
  readonly total: Amounts;
  /** A tree in preorder, with the largest sibling first. A prefix includes its children. The top has depth 0. */
  readonly prefixes: readonly (Amounts & { readonly prefix: string; readonly depth: number })[];
  /** All groups, the largest first, if the keys were counted by groups. Then there are no prefixes. */
  readonly groups?: readonly (Amounts & { readonly name: string })[];
  /** The keys with the most revisions, if they have more than one. */
  readonly mostRevisions: readonly { readonly key: string; readonly revisions: number; readonly bytes: number }[];
}

/** What the clients of all members have done for some time. The heaviest rows come first. */
export interface Top {
  readonly durationMs: number;
  /** The names of the members whose clients are counted. */
  readonly members: readonly string[];
  readonly missing: readonly { readonly member: string; readonly reason: string }[];
  readonly total: TrafficAmounts;
  readonly clients: readonly (TrafficAmounts & { readonly client: string })[];
  /** In base64. A prefix includes its longer prefixes. */
  readonly prefixes: readonly (TrafficAmounts & { readonly prefix: string })[];
}

export const topColumns: readonly string[] = ["Calls", "Received", "Sent", "Time", "Watches", "Refused"];

export const topCells = ({
  calls,
  receivedBytes,
  sentBytes,
  timeMicros,
  watches,
  refused,
}: TrafficAmounts): string[] => [
  calls.toLocaleString("en-US"),
  sizeText(receivedBytes),
  sizeText(sentBytes),
  `${(timeMicros / 1e6).toFixed(3)} s`,
  watches.toLocaleString("en-US"),
  refused.toLocaleString("en-US"),
];

type Details = Pick<Finding, "title" | "evidence" | "steps">;

export const critical = (code: CodeOf<"critical">, subject: string, details: Details): Finding => ({
  code,
  severity: "critical",
  subject,
  ...details,
});
export const warning = (code: CodeOf<"warning">, subject: string, details: Details): Finding => ({
  code,
  severity: "warning",
  subject,
  ...details,
});

/** A cluster may run without users on purpose, so this warning does not make it unhealthy. */
export const needsAction = ({ code }: Finding): boolean => code !== "users-unlimited";

/** The worst first. A severity stands for its other codes, which keep their order: causes before their effects. */
const harms: readonly (Severity | CodeOf<"critical"> | CodeOf<"warning">)[] = [
  // The steps of other findings may restart the member, which would lose its data.
  "files-deleted",
  "choice-waits",
  "split-cluster",
  "different-clusters",
  "no-quorum",
  "writes-stalled",
  "data-differs",
  "alarm-corrupt",
  "alarm-nospace",
  "critical",
  "no-tolerance",
  "warning",
  "even-voters",
  "lopsided-zones",
  "free-space",
  "different-versions",
  "files-aside",
  "users-unlimited",
];

function rankOf({ code, severity }: Finding): number {
  return harms.indexOf(harms.find((one) => one === code) ?? severity);
}

export const bySeverity = (findings: readonly Finding[]): Finding[] =>
  findings.toSorted((a, b) => rankOf(a) - rankOf(b));

export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en-US")} ${plural(count, noun)}`;

export function sizeText(bytes: number): string {
  const [unit, name] = bytes >= 2 ** 30 ? [2 ** 30, "GiB"] : bytes >= 2 ** 20 ? [2 ** 20, "MiB"] : [2 ** 10, "KiB"];
  return `${(bytes / unit).toFixed(1)} ${name}`;
}

/** Returns the items by their keys, the largest group first. Equal groups keep their order. */
export function groupsOf<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): [Item, ...Item[]][] {
  const groups = new Map<unknown, [Item, ...Item[]]>();
  for (const item of items) {
    const key = keyOf(item);
    if (groups.get(key)?.push(item) === undefined) groups.set(key, [item]);
  }
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

/** Who made a revision, and when. Names come from clients, so escape them before you print them. */
export type Authorship =
  | {
      readonly isKnown: true;
      /** Unix time in whole seconds, by the clock of `member`. */
      readonly timeMs: number;
      /** For people: `alice (10.0.0.7)`, `certificate web (10.0.0.7)`, `10.0.0.7`, `lease expired` or `member m1`. */
      readonly by: string;
      /** `client`, `lease-expiry` or `member`. */
      readonly kind: string;
      /** These three are empty if the write had none. */
      readonly user: string;
      readonly certificate: string;
      readonly address: string;
      /** The name of the member that received the write. */
      readonly member: string;
    }
  | {
      readonly isKnown: false;
      /** Starts in lower case, and has no full stop. Many revisions have the same reason. */
      readonly reason: string;
    };
