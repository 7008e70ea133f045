/** What the rules for a running cluster work with. */
import { newMachineWords, shellWord, usesStartLine } from "@quorate/api";
import { hexId } from "@quorate/base";
import type { Step } from "./finding.ts";
import type { Look, Patient } from "./look.ts";
import type { View } from "./prober.ts";
import { type Machine, moveAway, rejoinStep, service, startStep } from "./recovery.ts";

/** Returns the start of a command for these endpoints, with the options of the user. */
export type CommandStart = (endpoints: readonly string[]) => string;

/** Returns the last value of a flag. Undefined if the command line lacks it. */
export function flagOf({ args }: Pick<View, "args">, name: string): string | undefined {
  const at = args.findLastIndex((arg) => arg.replace(/^--?/, "").replace(/=.*/s, "") === name && arg.startsWith("-"));
  if (at < 0) return undefined;
  const next = args[at + 1] ?? "-";
  return /=(.*)/s.exec(args[at] ?? "")?.[1] ?? (next.startsWith("-") ? "true" : next);
}

export class Case {
  readonly look: Look;
  /** The looks before, oldest first. */
  readonly earlier: readonly Look[];
  readonly #start: CommandStart;

  constructor(look: Look, earlier: readonly Look[], start: CommandStart) {
    this.look = look;
    this.earlier = earlier;
    this.#start = start;
  }

  /** Returns the member as the look before has seen it. */
  before({ id }: Patient): Patient | undefined {
    return this.earlier.at(-1)?.members.find((member) => member.id === id);
  }

  /** Returns a command for one address. */
  ctlAt(endpoint: string, ...words: readonly string[]): string {
    return [this.#start([endpoint]), ...words.map(shellWord)].join(" ");
  }

  /** Returns a command for the working voters, apart from `without`. */
  ctl(words: readonly string[], without?: Patient): string {
    const { members, given } = this.look;
    const working = members.filter(
      (member) => member !== without && member.role === "voter" && member.state === "healthy",
    );
    const views = working.flatMap(({ view }) => view ?? []);
    return [
      this.#start((views.length > 0 ? views : given).map(({ endpoint }) => endpoint.text)),
      ...words.map(shellWord),
    ].join(" ");
  }

  machine(member: Patient): Machine {
    const seen = [member, ...this.earlier.flatMap(({ members }) => members.filter(({ id }) => id === member.id))];
    const dataDir = seen.map(({ view }) => view && flagOf(view, "data-dir")).find((path) => path?.startsWith("/"));
    return { name: member.label, isEtcd: member.isForeign, peerUrls: member.peerUrls, dataDir };
  }

  removal(member: Patient, onlyIf: string): Step {
    return { text: "Remove it.", command: this.ctl(["member", "remove", hexId(member.id)], member), onlyIf };
  }

  /** Gives the place of a lost machine to a new one. A removal alone would leave the cluster smaller. */
  succession(member: Patient): Step[] {
    const onlyIf = "the machine is gone for good";
    if (member.role !== "voter") return [this.removal(member, onlyIf)];
    const working = this.look.members.filter(({ role, state }) => role === "voter" && state === "healthy");
    if (working.every(({ isForeign }) => isForeign) && member.isForeign) {
      const text = "Add a new machine, with its name and peer URL. Start it with the settings that this prints.";
      return [
        this.removal(member, onlyIf),
        { text, command: this.ctl(["member", "add", "NAME", "--peer-urls=URL"], member), onlyIf },
      ];
    }
    const shrink = this.removal(member, "the cluster should stay smaller");
    const zone = member.zone === "" ? [] : [`--zone=${member.zone}`];
    if (usesStartLine(this.look.members)) {
      const command = [...newMachineWords(this.look.members, []), `--name=${member.name}`, ...zone]
        .map(shellWord)
        .join(" ");
      return [
        {
          text: "Replace it. Start a new machine under its name, with the flags of the other members.",
          command,
          onlyIf,
        },
        shrink,
      ];
    }
    const urls = working.flatMap(({ clientUrls }) => clientUrls).join();
    const words = ["quorate", "join", urls, "--name", "NAME", "--replace", hexId(member.id), ...zone];
    return [
      {
        text: "Replace it. Run this on a new machine, with its name and --data-dir. Add the flags for TLS and --user if the cluster needs them.",
        command: words.map(shellWord).join(" "),
        onlyIf,
      },
      shrink,
    ];
  }

  /** Lets a member return as a new one with the data of the others. Its directory is kept. */
  replacement(member: Patient): Step[] {
    const machine = this.machine(member);
    const on = machine.name;
    const stop = [{ text: "Stop it.", command: service(machine, "stop"), on }, ...moveAway(machine)];
    if (!member.isForeign && usesStartLine(this.look.members)) return [...stop, startStep(on)];
    const canRejoin = this.look.members.some((other) => other !== member && !other.isForeign);
    if (!member.isForeign && canRejoin) return [...stop, rejoinStep(machine)];
    return [
      ...stop,
      { text: "Remove its old identity.", command: this.ctl(["member", "remove", hexId(member.id)], member) },
      {
        text: "Add it again.",
        command: this.ctl(["member", "add", `--peer-urls=${member.peerUrls.join()}`, "--", on], member),
      },
      { text: "Start it with the settings that this has printed.", on },
    ];
  }
}
