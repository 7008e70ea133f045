/**
 * Words an operator's actions for the start mode and the surroundings of one member: as numbered steps for doctor, and as
 * sentences for logs, refusals and the status. No command deletes a directory or a claim.
 */
import { hexId } from "@quorate/base";
import { shellCommand, shellWord } from "../advice.ts";
import type { AdvisedMachine } from "./machine.ts";
import { enableUnit, unitSettingsFile } from "./new-machine.ts";

export interface Wording {
  /** An imperative in lower case, without a full stop. */
  readonly clause: string;
  /** Further sentences, which only numbered steps show. */
  readonly note?: string | undefined;
  /** A command for any machine. */
  readonly run?: string | undefined;
  /** A command for the machine of the member, which only numbered steps show. */
  readonly local?: string | undefined;
}

type ProcessAction = "stop" | "restart" | "read-log";
type FileAction = "move-away" | "keep-copy";
type StartAction = "start" | "start-old" | "first-start" | "trust-copy" | "force";
/** After `move-away`: `rejoin` is for a cluster that still lists the member, `add` and `join` for one that does not. */
type MemberAction =
  "rejoin" | "add" | "join" | "replace" | "add-another" | "add-to-unit" | "remove" | "end-wait" | "update-url";
export type ActionName = ProcessAction | FileAction | StartAction | MemberAction;

/** A verdict words an action itself if no other verdict has it. */
export type OperatorAction = ActionName | Wording;

export const forceFlags = "--force-new-cluster";

/** An unset variable stops the command. */
export const directoryWord = (path: string | undefined): string =>
  path === undefined ? '"${DATA_DIR:?}"' : shellWord(path.replace(/(?<=.)\/+$/, ""));

const unit = ({ startMode }: AdvisedMachine): string => (startMode === "etcd" ? "etcd" : "quorate");
const idOf = ({ id }: AdvisedMachine): string => (id === undefined ? "ID" : hexId(id));
const kubectl = ({ pod }: AdvisedMachine, verb: string): string | undefined =>
  pod && `kubectl -n ${pod.namespace} ${verb} ${pod.name}`;
const change = ({ ctl = "quoratectl --endpoints CLIENT_URL" }: AdvisedMachine, ...words: string[]): string =>
  `${ctl} member ${shellCommand(...words)}`;

const start = (m: AdvisedMachine, how: string): string => `start ${m.own ? "this member" : "it"} ${how}`;

/** Returns the same step for the data directory, and for a separate WAL directory. */
function forDirectories(
  m: AdvisedMachine,
  clause: (what: string) => string,
  local: (dir: string) => string,
): Wording[] {
  if (m.own) return [{ clause: clause(m.walDir ? "--data-dir with --wal-dir" : "--data-dir") }];
  const note = m.dataDir === undefined ? "First set DATA_DIR to its path, without a slash at the end." : undefined;
  const ofLog = m.walDir ? [{ clause: clause("its --wal-dir"), local: local(directoryWord(m.walDir)) }] : [];
  return [{ clause: clause("its data directory"), note, local: local(directoryWord(m.dataDir)) }, ...ofLog];
}

/** `quorate dev` stops and starts a member with one key. Without a terminal, it prints the command that starts one. */
const devStep = (verb: "stop" | "start", { key }: NonNullable<AdvisedMachine["dev"]>): Wording => ({
  clause: key === undefined ? `${verb} it` : `${verb} it: press ${key} in the terminal of \`quorate dev\``,
  note:
    key !== undefined && verb === "start"
      ? "Without a terminal, run the command that `quorate dev` has printed."
      : undefined,
});

const table: Readonly<Record<ActionName, (m: AdvisedMachine) => OperatorAction | readonly OperatorAction[]>> = {
  stop: (m) => {
    if (m.dev) return devStep("stop", m.dev);
    return m.pod ? { clause: "keep its pod stopped" } : { clause: "stop it", local: `systemctl stop ${unit(m)}` };
  },
  restart: (m) =>
    m.dev
      ? devStep("start", m.dev)
      : {
          clause: `${m.pod ? "restart its pod if that has a persistent volume" : "start it"}, or repair the network to ${m.peerUrls.join()}`,
          run: kubectl(m, "delete pod"),
          local: `systemctl restart ${unit(m)}`,
        },
  "read-log": (m) => ({
    clause: "read its log, which tells the cause",
    note: "Look for full or slow disks, snapshots, refused connections and certificates, and at the last lines before each start.",
    run: kubectl(m, "logs --tail=100"),
    local: m.dev ? m.dev.logFile && `tail -n 100 ${shellWord(m.dev.logFile)}` : `journalctl -u ${unit(m)} -n 100`,
  }),
  "move-away": (m) => {
    if (m.pod)
      return { clause: "keep its volume with the reclaim policy Retain, then delete its claim with --wait=false" };
    const move = (dir: string): string => `[ ! -e ${dir} ] || mv ${dir} ${dir}.old-$(date +%s)`;
    return forDirectories(m, (what) => `move ${what} away and keep it`, move);
  },
  "keep-copy": (m) => {
    const copy = (dir: string): string => `cp -a ${dir} ${dir}.copy-$(date +%s)`;
    return m.pod ? { clause: "keep a copy of its volume" } : forDirectories(m, (it) => `keep a copy of ${it}`, copy);
  },
  start: (m) => ({ clause: start(m, "as usual"), run: kubectl(m, "delete pod") }),
  "start-old": (m) => ({ clause: start(m, `with its old ${m.pod ? "volume" : "data directory"}`) }),
  "first-start": (m) => {
    const flag = ", and with --initial-cluster-state=existing if it was added to a running cluster";
    return { clause: start(m, `with the peer URL ${m.peerUrls.join()}${m.startMode === "start" ? "" : flag}`) };
  },
  "trust-copy": (m) => ({
    clause: start(m, "once with --trust-copy"),
    note: "This lets the copy vote. Then take the flag out of its settings.",
  }),
  force: (m) => {
    // `quorate start` refuses these flags. Doctor chooses between `recover` and `init --from`.
    if (m.startMode === "start")
      return { clause: "ask for the steps", run: `quorateutl doctor ${directoryWord(m.dataDir)}` };
    const note =
      m.startMode === "etcd"
        ? "This removes all other members. Then take the flag out of its settings. With etcd, restart all clients that watch."
        : "This removes all other members, and makes watchers read again. Then take the flag out of its settings.";
    return { clause: start(m, `once with ${forceFlags}`), note };
  },
  rejoin: (m) => {
    if (m.startMode === "start") return "start";
    if (m.startMode === "etcd") return ["remove", "add"];
    const list = m.own?.listsOthers === false ? " and an --initial-cluster with all members" : "";
    const note =
      "It replaces itself, and gets the data of the others. If it has an --initial-cluster, that must list them.";
    return { clause: start(m, `with --rejoin${list}`), note, run: kubectl(m, "delete pod") };
  },
  add: (m) => {
    if (m.startMode === "start") return "start";
    const run = change(m, "add", `--peer-urls=${m.peerUrls.join() || "URL"}`, "--", m.name);
    const other = m.startMode === "unknown" ? ", or with its command line of `quorate start`" : "";
    const clause = start(m, `with the settings that this has printed${other}`);
    return [
      { clause: `add ${m.name} when \`${change(m, "status", "--wait", "2m")}\` succeeds`, run },
      { clause, run: kubectl(m, "delete pod") },
    ];
  },
  join: (m) => {
    const run = shellCommand("quorate", "join", "CLIENT_URL", "--name", m.name);
    return m.startMode === "flags" && !m.pod ? { clause: "join with a client URL of that cluster", run } : "add";
  },
  // A pod keeps its claim until the last step deletes it.
  replace: (m) => (m.pod ? ["move-away", "rejoin"] : ["stop", "move-away", "rejoin"]),
  "add-another": (m) => ({
    clause: "add a new machine, and start it with the settings that this prints",
    run: change(m, "add", "NAME", "--peer-urls=URL"),
  }),
  "add-to-unit": (m) => [
    { clause: "add a new machine", run: change(m, "add", "NAME", "--peer-urls=URL") },
    {
      clause: `copy a member's ${unitSettingsFile} there, put in its own URLs and the settings that this has printed, and start its unit`,
      note: "The user quorate must own its keys.",
      run: enableUnit,
    },
  ],
  "end-wait": (m) => ({ clause: `remove ${m.name}, which ends that wait`, run: change(m, "remove", idOf(m)) }),
  remove: (m) => ({ clause: `remove ${m.name}`, run: change(m, "remove", idOf(m)) }),
  // `quorate start` records a new address by itself.
  "update-url": (m) =>
    m.startMode === "start"
      ? []
      : { clause: "record its new peer URL", run: change(m, "update", idOf(m), "--peer-urls=URL") },
};

const wordingsOf = (machine: AdvisedMachine, actions: readonly OperatorAction[]): Wording[] =>
  actions.flatMap((one) => (typeof one === "string" ? wordingsOf(machine, [table[one](machine)].flat()) : one));

export interface AdviceStep {
  readonly text: string;
  /** For a POSIX shell. Missing if it depends on things that doctor cannot see. */
  readonly command?: string;
  /** The member on whose machine the step happens. Missing for any machine. */
  readonly on?: string;
  /** The step is an alternative for this case. */
  readonly onlyIf?: string;
}

/** One way to deal with a member, or a step that is the same for all machines. */
export type Advice = { readonly actions: readonly OperatorAction[]; readonly onlyIf?: string } | AdviceStep;

const sentence = (clause: string): string => `${clause.charAt(0).toUpperCase()}${clause.slice(1)}.`;

export const actionSteps = (
  machine: AdvisedMachine,
  actions: readonly OperatorAction[],
  onlyIf?: string,
): AdviceStep[] =>
  wordingsOf(machine, actions).map(({ clause, note, run, local }) => ({
    text: note === undefined ? sentence(clause) : `${sentence(clause)} ${note}`,
    ...(run === undefined ? { ...(local && { command: local }), on: machine.name } : { command: run }),
    ...(onlyIf && { onlyIf }),
  }));

/** Returns the actions as part of a sentence: in lower case, and without a full stop. */
export function clauseFor(machine: AdvisedMachine, ...actions: readonly OperatorAction[]): string {
  const all = wordingsOf(machine, actions).map(({ clause, run }) => (run ? `${clause}: \`${run}\`` : clause));
  return all.map((clause, at) => (at > 0 && at === all.length - 1 ? `and ${clause}` : clause)).join(", ");
}

export const adviceSteps = (machine: AdvisedMachine, advice: readonly Advice[]): AdviceStep[] =>
  advice.flatMap((one) => ("text" in one ? one : actionSteps(machine, one.actions, one.onlyIf)));

export const adviceSentences = (machine: AdvisedMachine, advice: readonly Advice[]): string[] =>
  advice.map((one, at) => {
    if ("text" in one)
      return `${one.onlyIf ? `If ${one.onlyIf}: ` : ""}${one.text}${one.command ? ` \`${one.command}\`` : ""}`;
    const lead = one.onlyIf ? `if ${one.onlyIf}, ` : advice[at - 1]?.onlyIf ? "otherwise " : "";
    return sentence(lead + clauseFor(machine, ...one.actions));
  });
