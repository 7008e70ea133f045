/** What doctor reports. Scripts get the same objects as JSON. */
import type { CodeOf, Severity } from "./codes.ts";

export interface Step {
  readonly text: string;
  /** For a POSIX shell. Missing if it depends on things that doctor cannot see. */
  readonly command?: string;
  /** The member on whose machine the step happens. Missing for any machine. */
  readonly on?: string;
  /** The step is an alternative for this case. */
  readonly onlyIf?: string;
}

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

export interface Report {
  /** One sentence about what was examined. */
  readonly summary: string;
  /** Critical ones first. */
  readonly findings: readonly Finding[];
  /** What could not be examined, and why. */
  readonly unchecked: readonly string[];
  /** For stopped members: how to continue if all others are lost. */
  readonly recovery?: Pick<Finding, "evidence" | "steps">;
}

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

export const bySeverity = (findings: readonly Finding[]): Finding[] =>
  findings.toSorted((a, b) => Number(b.severity === "critical") - Number(a.severity === "critical"));

export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;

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
