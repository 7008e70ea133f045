/** Decides whether a case of the matrix has ended worse than with a control. */

export interface Failure {
  /** The role that the client's only endpoint had before the fault, or `all`. */
  readonly endpoint: string;
  /** What has failed, such as `get, no deadline` or `quiet watch, WithRequireLeader`. */
  readonly kind: string;
  readonly error: string;
}

export interface CaseOutcome {
  readonly calls: number;
  readonly failures: readonly Failure[];
  /** How many responses of each kind the plain client has received. */
  readonly plainResponses: Readonly<Record<string, number>>;
}

/** @param text the kind and the error, with a colon between them. */
export function failureOf(endpoint: string, text: string): Failure {
  const [kind = "", ...error] = text.split(": ");
  return { endpoint, kind, error: error.join(": ") };
}

/** A client has few of these, so a single failure counts. All other kinds are calls at a steady rate. */
const singleKinds = ["session", "quiet watch", "lock waiter", "candidate", "member remove"];
const isSingle = ({ kind }: Failure): boolean =>
  [...singleKinds, "plain watch"].some((single) => kind.startsWith(single));

function groupsOf(failure: Failure): string[] {
  const { endpoint, kind } = failure;
  const client = endpoint === "all" ? "three endpoints" : "one endpoint";
  if (!isSingle(failure)) return [`${client}: ${kind}`, `${client}: all calls`];
  return [endpoint === "all" ? `${client}: ${kind}` : `${client} (${endpoint}): ${kind}`];
}

function grouped({ failures }: CaseOutcome): Map<string, Failure[]> {
  const groups = new Map<string, Failure[]>();
  for (const failure of failures) {
    for (const name of groupsOf(failure)) groups.set(name, [...(groups.get(name) ?? []), failure]);
  }
  return groups;
}

/** The margin allows for the calls that are open when a fault begins, and for random election timeouts. */
const isClearlyMore = (failed: number, inControl: number): boolean => failed > 1.2 * inControl + 3;

/** A plain watch that learns of its end is no worse off than the same one that misses writes without knowing it. */
const noBetterGroupsOf = (name: string): string[] => [name, name.replace(/, ended$/, ", silent")];

/** Returns the groups of failures in which `subject` is worse, each with both counts and its last error. */
export function worseGroups(subject: CaseOutcome, control: CaseOutcome): Map<string, string> {
  const theirs = grouped(control);
  const marks = new Map<string, string>();
  for (const [name, failures] of grouped(subject)) {
    const inControl = theirs.get(name)?.length ?? 0;
    const isWorse = failures.some(isSingle)
      ? !noBetterGroupsOf(name).some((group) => theirs.has(group))
      : isClearlyMore(failures.length, inControl);
    if (isWorse) marks.set(name, `${failures.length} against ${inControl} (${failures.at(-1)?.error})`);
  }
  return marks;
}

const runsMax = 3;

/** Repeats `run` while it has a mark that each earlier run had too, up to three runs. Returns those marks. */
export async function lastingMarks(run: () => Promise<readonly string[]>): Promise<readonly string[]> {
  let marks = await run();
  for (let runs = 1; runs < runsMax && marks.length > 0; runs++) {
    const again = await run();
    marks = marks.filter((mark) => again.includes(mark));
  }
  return marks;
}

export function summaryOf(outcome: CaseOutcome): string {
  const groups = grouped(outcome);
  const [one, three] = ["one endpoint", "three endpoints"].map((name) => groups.get(`${name}: all calls`)?.length ?? 0);
  const ended = singleKinds
    .map((single) => ({ single, count: outcome.failures.filter(({ kind }) => kind.startsWith(single)).length }))
    .filter(({ count }) => count > 0)
    .map(({ single, count }) => `${single} ${count}`);
  const plain = Object.entries(outcome.plainResponses).map(([kind, count]) => `${kind} ${count}`);
  return [
    `of ${outcome.calls} calls, ${one} fail with one endpoint and ${three} with three`,
    `ended: ${ended.join(", ") || "nothing"}`,
    `plain watches: ${plain.join(", ")}`,
  ].join("; ");
}
