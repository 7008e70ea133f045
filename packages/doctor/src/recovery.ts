/** The way back after a lost quorum, with the names of the cluster. */
import { forceFlags, shellWord } from "@quorate/api";
import type { Step } from "./finding.ts";

export interface Machine {
  readonly name: string;
  readonly isEtcd: boolean;
  readonly peerUrls: readonly string[];
  /** Undefined if it is not known. */
  readonly dataDir: string | undefined;
  /** A separate directory of the log. */
  readonly walDir?: string;
}

export const service = ({ isEtcd }: Machine, verb: string): string =>
  `systemctl ${verb} ${isEtcd ? "etcd" : "quorate"}`;

/** An unset variable stops the command. */
export const directoryOf = ({ dataDir }: Machine): string =>
  dataDir === undefined ? '"${DATA_DIR:?}"' : shellWord(dataDir.replace(/(?<=.)\/+$/, ""));

const hint = ({ dataDir }: Machine): string =>
  dataDir === undefined ? " First set DATA_DIR to its path, without a slash at the end." : "";

/** Returns the same step for the data directory, and for a separate directory of the log. */
function forDirectories(machine: Machine, text: (what: string) => string, command: (dir: string) => string): Step[] {
  const { name: on, walDir } = machine;
  const ofData = { text: `${text("its data directory")}${hint(machine)}`, command: command(directoryOf(machine)), on };
  if (walDir === undefined) return [ofData];
  return [ofData, { text: text("its --wal-dir"), command: command(directoryOf({ ...machine, dataDir: walDir })), on }];
}

export const moveAway = (machine: Machine): Step[] =>
  forDirectories(
    machine,
    (what) => `Move ${what} away, and keep it.`,
    (dir) => `[ ! -e ${dir} ] || mv ${dir} ${dir}.old-$(date +%s)`,
  );

export const keepCopy = (machine: Machine): Step[] =>
  forDirectories(
    machine,
    (what) => `Keep a copy of ${what}.`,
    (dir) => `cp -a ${dir} ${dir}.copy-$(date +%s)`,
  );

export const rejoinStep = ({ name }: Machine): Step => ({
  text: "Start it with --rejoin. It replaces itself, and gets the data of the others. Its --initial-cluster must list them. With `quorate start`, its usual line does the same.",
  on: name,
});

export const trustStep = ({ name }: Machine): Step => ({
  text: "Start it once with --trust-copy, which lets this copy vote. Then take the flag out of its settings.",
  on: name,
});

export const startStep = (on: string): Step => ({ text: "Start it as usual.", on });

/** Returns a command for the cluster that goes on. */
type Ctl = (...words: string[]) => string;

/** Returns the steps that add a stopped machine as a new member. */
export const addAgain = (machine: Machine, ctl: Ctl): Step[] => [
  ...moveAway(machine),
  {
    text: `When all members are healthy, add ${machine.name}.`,
    command: ctl("member", "add", `--peer-urls=${machine.peerUrls.join()}`, "--", machine.name),
  },
  {
    text: `Start it with the settings that this has printed${machine.isEtcd ? "" : ", or with its line of `quorate start`"}.`,
    on: machine.name,
  },
];

/** Returns the steps that make a new cluster of one stopped member, and add the others again. */
export function continueFrom(best: Machine, others: readonly Machine[], ctl: Ctl): Step[] {
  const text = best.isEtcd
    ? "Start it once with --force-new-cluster, which removes all other members. Then take the flag out of its settings. With Quorate, add --jump-revision; with etcd, restart all clients that watch."
    : `Start it once with ${forceFlags}. This removes all other members, and makes watchers read again. Then take both flags out of its settings.`;
  return [...keepCopy(best), { text, on: best.name }, ...others.flatMap((other) => addAgain(other, ctl))];
}
