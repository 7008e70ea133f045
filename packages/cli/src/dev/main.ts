/** `quorate dev` runs a cluster of three members on this machine. Its data stays in a directory. */
import { resolve } from "node:path";
import { AdaptiveTimeouts, deadlinesFor } from "@quorate/base";
import { Client, grpcConnect } from "@quorate/client";
import { printHelp, printUsageError } from "../help-output.ts";
import { looksLikeNohup } from "../ignored-signals.ts";
import { CommandError, Exit } from "../io.ts";
import { defaultOptions, type Options, parseOptions, UsageError } from "../pflag.ts";
import { processStreams, sizeOf } from "../process-streams.ts";
import { loadPlan } from "./folder.ts";
import { isPortFree } from "./free-port.ts";
import { DevMembers } from "./members.ts";
import { clientUrl, type DevMember, type DevPlan, devEndpoints, memberArgs } from "./plan.ts";
import { Screen } from "./screen.ts";
import { quorateLine, type Shell, usersShell } from "./shell.ts";
import { askDevStatus } from "./status.ts";
import {
  adviceText,
  endpointColumn,
  type DevMemberState,
  statusLine,
  devStatusTable,
  stoppedText,
  urlColumns,
} from "./view.ts";

const options = [
  ["data-dir", "string", ".quorate-dev", "Directory for data, logs and ports"],
  ["allow-changes", "bool", "false", "Let the console change the cluster"],
  ["members", "string", "3", "Number of members for a command"],
  ["help", "bool", "false", "Print this help", { letter: "h" }],
] as const;

const help = `Starts a test cluster of three members on this machine and shows their state.

  quorate dev [--data-dir DIRECTORY] [--allow-changes] (default: .quorate-dev)
  quorate dev [--members N] -- COMMAND [ARGUMENTS]

Clients connect to the ports 2379, 22379 and 32379, or to the next free ones. The directory keeps data and
ports, so the next start with it continues the same cluster. Its console is read-only without --allow-changes.

With a command, the cluster is fresh, lives in memory, and has free ports. The command finds them in
ETCDCTL_ENDPOINTS, and its exit code is that of quorate dev.
`;

const pollMs = 500;
const ctrlC = "\x03";

/** Checks that all ports are free. A member cannot take another port, because the cluster knows its address. */
async function checkPorts(plan: DevPlan, folder: string): Promise<void> {
  for (const member of plan.members) {
    for (const port of [member.clientPort, member.peerPort]) {
      if (await isPortFree(port)) continue;
      const who = `port ${port} of ${member.name} is in use, perhaps by another "quorate dev" in ${folder}.`;
      throw new CommandError(
        Exit.error,
        `${who} Stop that process, or start a second cluster with --data-dir DIRECTORY`,
      );
    }
  }
}

class DevCluster {
  readonly #plan: DevPlan;
  readonly #folder: string;
  readonly #members: DevMembers;
  readonly #screen: Screen;
  readonly #clients: readonly Client[];
  readonly #shell: Shell = usersShell();
  readonly #canPress: boolean;
  readonly #states: DevMemberState[];
  #stop: () => void = () => undefined;
  #stopped = false;
  #wasReady = false;
  /** The last known leader. */
  #leader: string | undefined;

  constructor(plan: DevPlan, folder: string) {
    this.#plan = plan;
    this.#folder = folder;
    this.#canPress = process.stdin.isTTY === true && process.stdout.isTTY === true;
    const size = process.stdout.isTTY === true ? () => sizeOf(process.stdout) : undefined;
    this.#screen = new Screen((text) => void process.stdout.write(text), size);
    this.#members = new DevMembers(plan, folder, (member, how) => this.#onEnd(member, how));
    this.#clients = plan.members.map(
      ({ clientPort }) =>
        new Client({
          followMembers: false,
          endpoints: [`127.0.0.1:${clientPort}`],
          connect: grpcConnect,
        }),
    );
    this.#states = plan.members.map(({ name }) => ({ name, pid: undefined, status: undefined, ended: undefined }));
  }

  async run(isNew: boolean, allowsChanges: boolean): Promise<void> {
    const stopping = new Promise<void>((done) => {
      this.#stop = () => {
        this.#stopped = true;
        done();
      };
    });
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => this.#stop());
    if (!looksLikeNohup()) process.on("SIGHUP", () => this.#stop());
    // The reader of the output has gone, as in `quorate dev | head`.
    process.stdout.on("error", () => this.#stop());
    this.#listenToKeys();
    this.#screen.say(
      `${isNew ? "Starting a new cluster" : "Continuing the cluster"} in ${this.#folder}\nThis folder keeps the data and the logs for the next start.\n`,
    );
    for (const member of this.#plan.members) this.#members.start(member);
    const page = await (await import("../console.ts")).startOwnConsole(devEndpoints(this.#plan), allowsChanges);
    this.#screen.say(`The console is at ${page?.url}\n\n`);
    const polling = this.#poll(stopping);
    await stopping;
    await polling;
    this.#screen.say("Stopping…\n");
    await Promise.all([page?.close(), ...this.#clients.map((client) => client.close())]);
    await this.#members.stop(this.#leader);
    this.#screen.say("All members have stopped.\n");
  }

  #listenToKeys(): void {
    if (!this.#canPress) return;
    process.stdin.setRawMode(true);
    process.stdin.setEncoding("utf8");
    process.stdin.on("data", (keys: string) => {
      for (const key of keys) {
        if (key === ctrlC || key === "q") this.#stop();
        const member = this.#plan.members[Number.parseInt(key, 10) - 1];
        if (member !== undefined) this.#members.toggle(member);
      }
    });
  }

  #onEnd(member: DevMember, how: string): void {
    // The log of a killed member does not explain why it stopped.
    const tail = how.startsWith("SIG") ? "" : this.#members.logTail(member);
    const command = quorateLine(this.#shell, memberArgs(this.#plan, member, this.#folder));
    this.#screen.say(stoppedText(member.name, how, command, tail, this.#canPress));
    this.#show();
  }

  async #poll(stopping: Promise<void>): Promise<void> {
    const timeouts = new AdaptiveTimeouts({ nowMs: () => performance.now() }, deadlinesFor({}));
    while (!this.#stopped) {
      await Promise.all(
        this.#plan.members.map(async (member, at) => {
          const asked = await timeouts.call(member.name, (ms) =>
            askDevStatus(this.#clients[at] as Client, clientUrl(member), ms),
          );
          const status = asked.kind === "answer" ? asked.value : undefined;
          const pid = this.#members.pid(member);
          const ended = this.#members.ended(member);
          if (status?.isLeader === true) this.#leader = member.name;
          this.#states[at] = { name: member.name, pid, status, ended };
        }),
      );
      this.#show();
      let timer: NodeJS.Timeout | undefined;
      const pause = new Promise<void>((done) => {
        timer = setTimeout(done, pollMs);
      });
      await Promise.race([pause, stopping]);
      clearTimeout(timer);
    }
  }

  #show(): void {
    if (this.#stopped) return;
    if (!this.#wasReady && this.#states.every((state) => state.status?.hasLeader === true)) {
      this.#wasReady = true;
      const table = process.stdout.isTTY === true ? "" : `${devStatusTable(this.#plan, this.#states, urlColumns)}\n`;
      this.#screen.say(`The cluster is ready.\n\n${table}${adviceText(this.#plan, this.#canPress, this.#shell)}\n`);
      // Only a write detects a closed pipe. So print the status at the next poll, when a reader like `head` has exited.
      if (process.stdout.isTTY !== true) return;
    }
    this.#screen.show(devStatusTable(this.#plan, this.#states, endpointColumn), statusLine(this.#states));
  }
}

async function withCommand(command: readonly string[], given: Options<typeof options>): Promise<number> {
  if ((command[0] ?? "") === "") throw new UsageError("a command must follow --");
  for (const name of ["data-dir", "allow-changes"] as const) {
    if (given.given(name))
      throw new UsageError(`--${name} has no effect with a command, whose cluster lives in memory`);
  }
  const members = given.members.trim();
  if (!/^[1-9]$/.test(members)) throw new UsageError("--members must be from 1 to 9");
  return await (await import("./with-command.ts")).runWithCluster(command, Number(members));
}

/** Runs `quorate dev`. `args` are the arguments after `dev`. Returns the exit status. */
export async function runDev(args: readonly string[]): Promise<number> {
  const given = defaultOptions(options);
  try {
    const dashes = args.indexOf("--");
    const words = parseOptions(dashes < 0 ? args : args.slice(0, dashes), given);
    if (given.help) {
      printHelp(processStreams, help);
      return Exit.success;
    }
    if (words.length > 0)
      throw new UsageError(`unknown argument ${JSON.stringify(words[0])}; write -- before a command`);
    if (dashes >= 0) return await withCommand(args.slice(dashes + 1), given);
    if (given.given("members")) throw new UsageError("--members has an effect only with a command");
    const folder = resolve(given.dataDir);
    const { plan, isNew } = await loadPlan(folder);
    await checkPorts(plan, folder);
    await new DevCluster(plan, folder).run(isNew, given.allowChanges);
    return Exit.success;
  } catch (error) {
    if (!(error instanceof UsageError) && !(error instanceof CommandError)) throw error;
    if (error instanceof UsageError) printUsageError(processStreams, "quorate dev", error.lines, `\n${help}`);
    else process.stderr.write(`Error: ${error.message}\n`);
    return error instanceof CommandError ? error.exitCode : Exit.error;
  }
}
