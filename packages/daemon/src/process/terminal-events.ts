/** Chooses the log entries that a person at a terminal needs, and words them. */

/** A log entry, as its JSON has it. */
export interface JsonLogEntry {
  readonly level: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

export type TerminalEvent =
  /** `details` has one item for each line. */
  | { readonly kind: "text"; readonly title: string; readonly details: readonly string[] }
  /** The machine has no member yet. It repeats this entry every few seconds. */
  | { readonly kind: "waiting"; readonly sentences: readonly string[] }
  /** `error` is undefined if the peer is reachable. */
  | { readonly kind: "peer"; readonly id: string; readonly error: string | undefined }
  | { readonly kind: "started" }
  | { readonly kind: "serving" };

/** Warnings of etcd that need no action with `quorate start`, or that another line already reports. */
export const hiddenWarnings: readonly string[] = [
  "'data-dir' was empty; using default",
  "lost TCP streaming connection with remote peer",
];

/** The entries of level `info` that are shown as they are, without their cause after ", because". Most end a warning. */
export const shownInfos: readonly string[] = [
  "a change of members starts",
  "a change of members has ended",
  "changed settings of the cluster",
  "the cluster has a quorum, so the start is complete when this member serves",
  "compacted the oldest revisions",
  "recorded the new peer URLs of a member",
  "sending clients to the other members",
  "sending clients to the other members until this member has caught up",
  "serving clients again",
  "the cluster has recovered",
  "the disk works again",
  "this member is no longer fenced",
];

const text = (title: string, details: readonly string[] = []): TerminalEvent => ({ kind: "text", title, details });

const valueText = (value: unknown): string =>
  typeof value === "string" ? value : Array.isArray(value) ? value.map(valueText).join(", ") : JSON.stringify(value);

const peerEvent = (id: unknown, error?: unknown): TerminalEvent => ({
  kind: "peer",
  id: valueText(id),
  error: error === undefined ? undefined : valueText(error),
});

/** The entries that get a form of their own, by their message. */
export const rewordedEntries: ReadonlyMap<string, (entry: JsonLogEntry) => TerminalEvent> = new Map([
  [
    "this machine waits for its cluster",
    (entry: JsonLogEntry): TerminalEvent => ({
      kind: "waiting",
      sentences: valueText(entry["reason"]).split(/(?<=\.) (?=[A-Z])/),
    }),
  ],
  ["the machine enters a phase", (entry) => text(`Phase: ${valueText(entry["phase"])}.`)],
  ["starting etcd server", () => ({ kind: "started" })],
  ["ready to serve client requests", () => ({ kind: "serving" })],
  ["peer became active", (entry) => peerEvent(entry["peer-id"])],
  ["lost contact with a peer", (entry) => peerEvent(entry["peer-id"], entry["error"] ?? "")],
  ["prober detected unhealthy status", (entry) => peerEvent(entry["remote-peer-id"], entry["error"] ?? "")],
  ["received signal; shutting down", () => text("Shutting down.")],
  ["closed etcd server", () => text("Stopped.")],
]);

/** etcd's line about the leader has no fields. */
const leaderLine = /^raft\.node: \w+ (?:lost leader \w+|(?:elected leader|changed leader from \w+ to) (\w+)) at term/;

const proseFields: readonly string[] = ["error", "reason", "advice"];
const hiddenFields: readonly string[] = ["level", "ts", "caller", "logger", "msg", "local-member-id", "cluster-id"];

/** Returns the sentences of an entry, and one line with its other fields. */
function detailsOf(entry: JsonLogEntry, nameOf: (id: string) => string): string[] {
  const { stacktrace = "", ...fields } = entry;
  const shown = Object.entries(fields)
    .map(([name, value]) => ({ name, value: valueText(value) }))
    .filter(({ name, value }) => value !== "" && !hiddenFields.includes(name));
  const prose = (name: string): string => shown.find((field) => field.name === name)?.value ?? "";
  const facts = shown
    .filter(({ name, value }) => !proseFields.includes(name) && !(name === "flag" && prose("error").includes(value)))
    .map(({ name, value }) => `${name}: ${name.endsWith("-id") ? nameOf(value) : value}`);
  const next = prose("advice") === "" ? "" : `Next: ${prose("advice")}`;
  const stack = valueText(stacktrace).split("\n");
  return [prose("error"), prose("reason"), facts.join("; "), next, ...stack].filter((line) => line !== "");
}

/**
 * Returns undefined for an entry that a terminal does not show. An unknown warning or error is always shown.
 *
 * @param nameOf returns the name of the member with a hexadecimal ID, or else that ID.
 */
export function terminalEventOf(entry: JsonLogEntry, nameOf: (id: string) => string): TerminalEvent | undefined {
  const { level, msg } = entry;
  const reworded = rewordedEntries.get(msg);
  if (reworded !== undefined) return reworded(entry);
  const leader = leaderLine.exec(msg);
  if (leader !== null)
    return text(leader[1] === undefined ? "This member has no leader." : `The leader is ${nameOf(leader[1])}.`);
  if (level === "info")
    return shownInfos.includes(msg.replace(/, because .*/, ""))
      ? text(`${msg.charAt(0).toUpperCase()}${msg.slice(1)}.`, detailsOf(entry, nameOf))
      : undefined;
  if (hiddenWarnings.includes(msg)) return undefined;
  return text(`${level === "warn" ? "Warning" : "Error"}: ${msg}`, detailsOf(entry, nameOf));
}
