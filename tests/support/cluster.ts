import { join } from "node:path";
import { missingError, ownBinary, realBinary } from "./binaries.ts";
import { freePorts } from "./ports.ts";
import type { Exit, Program } from "./program.ts";
import type { Scope } from "./scope.ts";
import { statuses } from "./status.ts";
import { waitFor } from "./wait.ts";

/** `quorate`, a real etcd such as `etcd-3.6`, or the path of a program with etcd's flags. */
export type ServerProgram = string;

/** Returns the path of a server program. Undefined if it is missing. Then the test skips itself. */
export function serverCommand(program: ServerProgram): string | undefined {
  if (program === "quorate") return ownBinary("quorate");
  return program.includes("/") ? program : realBinary(program);
}

/** The name and the URLs of a member. */
export interface MemberAddress {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
}

/** One member of a cluster under test. Its process can be stopped and started again. */
export class ServerMember implements MemberAddress {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly dataDir: string;
  /** The program to start. A test may change it between two starts, for example to another version of etcd. */
  program: ServerProgram;
  flags: string[];
  env: Record<string, string>;
  /** Options for Node. Only used for `quorate`. */
  nodeOptions: string[];
  /** See `ProgramOptions`. */
  ownSession = false;
  readonly #scope: Scope;
  #process: Program | undefined;

  constructor(
    scope: Scope,
    address: MemberAddress,
    setup: {
      dataDir: string;
      program: ServerProgram;
      flags: readonly string[];
      env: Readonly<Record<string, string>>;
      nodeOptions: readonly string[];
    },
  ) {
    this.#scope = scope;
    this.name = address.name;
    this.clientUrl = address.clientUrl;
    this.peerUrl = address.peerUrl;
    this.dataDir = setup.dataDir;
    this.program = setup.program;
    this.flags = [...setup.flags];
    this.env = { ...setup.env };
    this.nodeOptions = [...setup.nodeOptions];
  }

  /** True after the first {@link start}. */
  get started(): boolean {
    return this.#process !== undefined;
  }

  /** The current process, or the last one. */
  get process(): Program {
    if (this.#process === undefined) throw new Error(`${this.name} was never started`);
    return this.#process;
  }

  /** Starts the process. Does not wait until the member is ready. */
  start(): Program {
    const command = serverCommand(this.program);
    if (command === undefined) throw missingError(this.program);
    if (this.#process !== undefined && this.#process.exit === undefined) throw new Error(`${this.name} already runs`);
    const { name, flags, env, ownSession } = this;
    const node = this.program === "quorate" && this.nodeOptions.length > 0;
    this.#process = node
      ? this.#scope.spawn({
          name,
          command: process.execPath,
          args: [...this.nodeOptions, command, ...flags],
          env,
          ownSession,
        })
      : this.#scope.spawn({ name, command, args: flags, env, ownSession });
    return this.#process;
  }

  /** Starts the process with `quorate join`, which needs no list of members. */
  startJoining(endpoints: readonly string[], ...more: string[]): Program {
    const kept = this.flags.filter(
      (flag) => flag.startsWith("--") && !/^--(initial-cluster|replace|learner)/.test(flag),
    );
    this.flags = ["join", endpoints.join(), ...kept, ...more];
    return this.start();
  }

  /** Waits until `/health` reports that the member has a leader. Fails at once if the process ends. */
  async ready(timeoutMs = 30_000): Promise<void> {
    const ended = await waitFor(
      `${this.name} (${this.program}) to be healthy`,
      async () => {
        if (this.process.exit !== undefined) return "ended" as const;
        const response = await fetch(`${this.clientUrl}/health`, { signal: AbortSignal.timeout(2_000) });
        const body = (await response.json()) as { health?: unknown };
        return response.ok && String(body.health) === "true" ? ("ready" as const) : undefined;
      },
      { timeoutMs },
    ).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${this.process.tail()}`, { cause: error });
    });
    if (ended === "ended") throw new Error(`${this.name} (${this.program}) ended\n${this.process.tail()}`);
  }

  /** Sends SIGKILL. */
  kill(): Promise<void> {
    return this.process.kill();
  }

  /** Sends SIGTERM. */
  stop(timeoutMs?: number): Promise<Exit> {
    return this.process.stop(timeoutMs);
  }
}

/** What to start. */
export interface ClusterOptions {
  readonly program: ServerProgram;
  /** Number of members, or one program per member for a mixed cluster. Default: 3. */
  readonly members?: number | readonly ServerProgram[];
  /** Additional flags for all members. */
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Options for Node. Only used for `quorate`. */
  readonly nodeOptions?: readonly string[];
  readonly token?: string;
  /** Folder for the data directories. Default: a new temporary folder. */
  readonly dir?: string;
}

/** A cluster of real processes on 127.0.0.1. */
export class ServerCluster {
  readonly members: ServerMember[] = [];
  readonly #scope: Scope;
  readonly #options: ClusterOptions;
  readonly #dir: string;

  private constructor(scope: Scope, options: ClusterOptions) {
    this.#scope = scope;
    this.#options = options;
    this.#dir = options.dir ?? scope.dir("cluster");
  }

  /** Prepares the members without starting them. */
  static async create(scope: Scope, options: ClusterOptions): Promise<ServerCluster> {
    const cluster = new ServerCluster(scope, options);
    const { members = 3, program } = options;
    const programs = typeof members === "number" ? Array.from({ length: members }, () => program) : members;
    const addresses = await Promise.all(programs.map((_, i) => newAddress(`m${i + 1}`)));
    const initial = initialCluster(addresses);
    programs.forEach((name, i) => cluster.#addMember(addresses[i] as MemberAddress, name, initial, "new"));
    return cluster;
  }

  /** Starts all members, and waits until they are ready. */
  static async start(scope: Scope, options: ClusterOptions): Promise<ServerCluster> {
    const cluster = await ServerCluster.create(scope, options);
    cluster.startAll();
    await cluster.ready();
    return cluster;
  }

  #addMember(address: MemberAddress, program: ServerProgram, initial: string, state: "new" | "existing"): ServerMember {
    const dataDir = join(this.#dir, `${address.name}.data`);
    const { flags = [], env = {}, nodeOptions = [], token = "quorate-test" } = this.#options;
    const own = memberFlags(address, { dataDir, initial, state, token });
    const member = new ServerMember(this.#scope, address, {
      dataDir,
      program,
      flags: [...own, ...flags],
      env,
      nodeOptions,
    });
    this.members.push(member);
    return member;
  }

  /** Prepares one more member for an existing cluster. Before you start it, call `member add` with its peer URL. */
  async join(
    name: string = `m${this.members.length + 1}`,
    program: ServerProgram = this.#options.program,
  ): Promise<ServerMember> {
    const address = await newAddress(name);
    return this.#addMember(address, program, initialCluster([...this.members, address]), "existing");
  }

  get endpoints(): string[] {
    return this.members.map(({ clientUrl }) => clientUrl);
  }

  startAll(): void {
    for (const member of this.members) member.start();
  }

  async ready(timeoutMs?: number): Promise<void> {
    await Promise.all(this.members.map((member) => member.ready(timeoutMs)));
  }

  /** Returns the members whose process runs. */
  running(): ServerMember[] {
    return this.members.filter((member) => member.started && member.process.exit === undefined);
  }

  /** Waits until a running member is the leader, and returns it. Uses etcdctl 3.4, or else 3.7. */
  leader(timeoutMs?: number): Promise<ServerMember> {
    const program = realBinary("etcdctl-3.4") === undefined ? "etcdctl-3.7" : "etcdctl-3.4";
    return waitFor(
      "a leader",
      async () => {
        const running = this.running();
        const answers = await statuses({ program, endpoints: running.map(({ clientUrl }) => clientUrl) });
        const leading = answers.filter(({ memberId, leaderId }) => memberId === leaderId);
        // A former leader may not know yet that it was replaced. The current one has the higher term.
        const leader = leading.sort((a, b) => b.term - a.term)[0];
        return running.find(({ clientUrl }) => clientUrl === leader?.endpoint);
      },
      timeoutMs === undefined ? {} : { timeoutMs },
    );
  }

  /** Sends SIGTERM to all running members, and waits until they have stopped. */
  async stop(): Promise<void> {
    await Promise.all(
      this.members.filter((member) => member.process.exit === undefined).map((member) => member.stop()),
    );
  }
}

async function newAddress(name: string): Promise<MemberAddress> {
  const [client, peer] = (await freePorts(2)) as [number, number];
  return { name, clientUrl: `http://127.0.0.1:${client}`, peerUrl: `http://127.0.0.1:${peer}` };
}

/** Returns the value of `--initial-cluster`. */
export function initialCluster(members: readonly MemberAddress[]): string {
  return members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
}

/** Returns etcd's flags for the identity, the URLs and the data directory of a member. */
export function memberFlags(
  { name, clientUrl, peerUrl }: MemberAddress,
  { dataDir, initial, state, token }: { dataDir: string; initial: string; state: "new" | "existing"; token: string },
): string[] {
  return [
    ["name", name],
    ["data-dir", dataDir],
    ["listen-client-urls", clientUrl],
    ["advertise-client-urls", clientUrl],
    ["listen-peer-urls", peerUrl],
    ["initial-advertise-peer-urls", peerUrl],
    ["initial-cluster", initial],
    ["initial-cluster-state", state],
    ["initial-cluster-token", token],
    ["logger", "zap"],
    ["log-outputs", "stderr"],
  ].map(([flag, value]) => `--${flag}=${value}`);
}
