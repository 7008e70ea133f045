/** Shortens the messages of members to the facts that a transcript records. */

const columnsMax = 120;

export const listed = (names: Iterable<string>): string =>
  [...names].sort((a, b) => a.localeCompare(b, "en", { numeric: true })).join(", ");

/** The member that answers first becomes the witness of a refusal. */
const witness =
  /(Each of )?\bm\d+(, m\d+)*(?= (belongs to|has met a copy|has a quorum without|has a member with|has removed|knows|knew|cannot reach|confirms|has these machines)\b)/g;

/** Returns the text without its IDs, times and witnesses, which depend on the run, and with hosts in the place of URLs. */
export const plain = (text: string): string =>
  text
    .replaceAll(/\b[\da-f]{12,16} \((\w+)\)/g, "$1")
    .replaceAll(/ \([\da-f]{12,16}\)/g, "")
    .replaceAll(/-\d{13}\b/g, "-TIME")
    .replaceAll(/\b[\da-f]{12,16}\b/g, "ID")
    .replaceAll(/(\b\w+) at http:\/\/\1:2380/g, "$1")
    .replaceAll(/http:\/\/(\w+):23\d\d/g, "$1")
    .replaceAll(witness, "another member");

/** Whether a member has stored entries of its own before its stop is a matter of milliseconds. */
const laterEntries = / Its log has \d+ later entr[^.]*\./;
const adviceStart = /^(if|to|start|stop|run|keep|before|otherwise|remove|move|check|--data-dir \/data may)\b/i;
const remedies =
  /quorate(?:ctl|utl)? (?:--endpoints \S+ )?(?:member \w+|recover --keep|recover|init|join|doctor|salvage)|--(?:rejoin|trust-copy|force-new-cluster|bootstrap-with-majority|initial-advertise-peer-urls)|member remove|move [^.]*?away/g;

/** Returns the sentences before the advice, and then only the commands and flags that the advice names. */
export function gistOf(message: string): string {
  const sentences = [
    ...new Set(
      plain(message)
        .replace(laterEntries, "")
        .split(/(?<=[.;]) /),
    ),
  ];
  const found = sentences.findIndex((sentence) => adviceStart.test(sentence));
  const count = found < 0 ? sentences.length : found;
  const facts = sentences.slice(0, count).join(" ").replace(/[.;]$/, "");
  const named = (sentences.slice(count).join(" ").match(remedies) ?? []).map((words) =>
    words.replace(/--endpoints \S+ /, "").replace(/^move .*/, "move the directory away"),
  );
  return named.length === 0 ? facts : `${facts} [${[...new Set(named)].join(", ")}]`.trim();
}

/** Breaks a long line at spaces, and indents the rest. */
export function wrapped(line: string): string[] {
  const end = line.length > columnsMax ? line.lastIndexOf(" ", columnsMax) : -1;
  return end <= 2 ? [line] : [line.slice(0, end), ...wrapped(` ${line.slice(end)}`)];
}

/** Returns what a process has done on its own, or undefined for an ordinary start or stop. */
export function actOfProcess(event: string): string | undefined {
  const [, what, why = ""] =
    /^(does not start|stops serving|stops|chooses its settings again): (.*)/s.exec(event) ?? [];
  // The acts around such a restart say what it is for.
  const isRestart = why === "it starts again to rejoin" || why === "the data directory must be read again";
  return what === undefined || isRestart ? undefined : `${what}: ${gistOf(why)}`;
}

/** Parts of the warnings that an outcome leaves out. */
const omittedWarnings: readonly string[] = [
  // The timing decides whether these appear, and at which member.
  "gives up the leadership of term",
  "has not recorded this member's name and client URLs yet",
  "leadership transfer failed",
  "cannot record the new address of a member",
  "cannot renew the identity file",
  "a seed peer serves another cluster or timeline",
  "an added member has no vote yet",
  "a change of members has ended",
  "updated a member that does not run at its new peer URLs",
  "the branch of this member goes on",
  // These announce a wait, which appears if it lasts.
  "this machine waits for its cluster",
  "waiting before this member",
  "this member lacks its address",
  "this member is fenced, and waits",
  "this member stops serving for another branch",
  "split brain: a choice between two branches",
  // These repeat the plan of `recover`, or an act of the same member or of another one.
  "quorate recover: this member restarts, and continues",
  "quorate recover: the cluster continues",
  "raised the revision",
  "replacing a member whose data is lost",
  "the cluster has gone on without this member",
  "a member has lost its data, and has refused to start",
  "fenced a member with another disk or timeline",
  "another member knows another disk for this member",
];

/** Returns the act that a warning announces, or undefined if an outcome leaves it out. */
export function actOfWarning(message: string, { reason }: Readonly<Record<string, unknown>>): string | undefined {
  if (omittedWarnings.some((part) => message.includes(part))) return undefined;
  if (message.startsWith("this member is fenced until it is safe")) return `starts fenced: ${plain(String(reason))}`;
  if (message.startsWith("quarantined the old files")) return "quarantines its files";
  return plain(message);
}
