/** The way back after a lost quorum, with the names of the cluster. */
import { shellWord } from "@quorate/api";
import type { Step } from "./finding.ts";

export interface Machine {
  readonly name: string;
  readonly isEtcd: boolean;
  readonly peerUrls: readonly string[];
  /** Undefined if it is not known. */
  readonly dataDir: string | undefined;
}

export const service = ({ isEtcd }: Machine, verb: string): string =>
  `systemctl ${verb} ${isEtcd ? "etcd" : "quorate"}`;

/** An unset variable stops the command. */
export const directoryOf = ({ dataDir }: Machine): string =>
  dataDir === undefined ? '"${DATA_DIR:?}"' : shellWord(dataDir.replace(/(?<=.)\/+$/, ""));

const hint = ({ dataDir }: Machine): string =>
  dataDir === undefined ? " First set DATA_DIR to its path, without a slash at the end." : "";

export function moveAway(machine: Machine): Step {
  const dir = directoryOf(machine);
  return {
    text: `Move its data directory away, and keep it.${hint(machine)}`,
    command: `[ ! -e ${dir} ] || mv ${dir} ${dir}.old-$(date +%s)`,
    on: machine.name,
  };
}

export function keepCopy(machine: Machine): Step {
  const dir = directoryOf(machine);
  return {
    text: `Keep a copy of its data directory.${hint(machine)}`,
    command: `cp -a ${dir} ${dir}.copy-$(date +%s)`,
    on: machine.name,
  };
}

/**
 * Returns the steps that make a new cluster of one stopped member, and add the others again.
 *
 * @param ctl returns a command for the cluster of `best`.
 */
export function continueFrom(best: Machine, others: readonly Machine[], ctl: (...words: string[]) => string): Step[] {
  const on = best.name;
  return [
    keepCopy(best),
    {
      text: "Start it once with --force-new-cluster, which removes all other members. Then take the flag out of its settings.",
      on,
    },
    ...others.flatMap((other) => [
      moveAway(other),
      {
        text: `When all members are healthy, add ${other.name}.`,
        command: ctl("member", "add", `--peer-urls=${other.peerUrls.join()}`, "--", other.name),
      },
      { text: "Start it with the settings that this has printed.", on: other.name },
    ]),
  ];
}
