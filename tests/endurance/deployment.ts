/** Three members and a backup agent from the installed package, with a cluster key, users and the shipped settings. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type * as Library from "@quorate/client";
import { secured } from "../e2e/support/key-cluster.ts";
import { installPacked, pack, run } from "../packages/install.ts";
import {
  PeerNetwork,
  type Program,
  repositoryRoot,
  type Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../support/index.ts";
import { heapProbe } from "./heap-probe.ts";
import { memoryLimiter } from "./memory-limit.ts";

/** Each run has its own, so that it removes neither the data of a running one nor the report of an earlier one. */
export const recordFolder: string = join(repositoryRoot, ".endurance", new Date().toISOString().replaceAll(":", "-"));
/** The temporary folder of the system may be in memory, where the data would count against the limit. */
const dataFolder = join(recordFolder, "data");

export const memoryLimitMiB = 512;
export const login = { name: "visitor", password: "of-the-visitor" };
/** A member reads its whole database at a start, and a new one must first receive it. */
export const patient = { timeoutMs: 600_000, intervalMs: 500 };

export type Etcd = ReturnType<typeof Library.connect>;

const users: readonly string[] = [
  "user add root --no-password",
  "user grant-role root root",
  "role add app",
  "role grant-permission app readwrite '' --prefix",
  "user add app --no-password",
  "user grant-role app app",
  `user add ${login.name}:${login.password}`,
  `user grant-role ${login.name} app`,
  "auth enable",
];

const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

export class Deployment {
  /** Has the installation, the key, and a folder with credentials for the users `root` and `app`. */
  readonly folder: string;
  readonly target: string = join(dataFolder, "backup");
  readonly members: readonly ServerMember[];
  /** The member that never restarts. */
  readonly veteran: ServerMember;
  readonly network: PeerNetwork;
  /** False if only `--memory-limit` tells the members their size. */
  readonly isLimitEnforced: boolean;
  readonly #scope: Scope;
  readonly #library: typeof Library;
  readonly #clusterFlags: readonly string[];

  private constructor(scope: Scope, folder: string, members: readonly ServerMember[], network: PeerNetwork) {
    this.#scope = scope;
    this.folder = folder;
    this.members = members;
    this.veteran = members[0] as ServerMember;
    this.network = network;
    this.#library = createRequire(join(folder, "package.json"))("quorate/client");
    const peers = members.map((member) => secured(network.urlOf(member)));
    this.#clusterFlags = [`--peers=${peers.join()}`, `--cluster-key=${join(folder, "cluster.pem")}`];
    const limiters = members.map(() => memoryLimiter(scope, memoryLimitMiB * 2 ** 20));
    this.isLimitEnforced = !limiters.includes(undefined);
    for (const [at, member] of members.entries()) this.#configure(member, limiters[at]);
  }

  static async start(scope: Scope): Promise<Deployment> {
    mkdirSync(dataFolder, { recursive: true });
    scope.defer(() => {
      if (process.env["KEEP"] === undefined) rmSync(dataFolder, { recursive: true });
    });
    const folder = await installPacked(scope, await pack(scope));
    const servers = await ServerCluster.create(scope, { program: "quorate", dir: dataFolder });
    const deployment = new Deployment(scope, folder, servers.members, await PeerNetwork.between(scope, servers));
    await deployment.shell("quorateutl cluster-key new cluster.pem");
    for (const user of ["root", "app"])
      await deployment.shell(`quorateutl cluster-key issue cluster.pem --user ${user} --out ${user}`);
    await deployment.#bootstrap();
    for (const line of users) await deployment.shell(`quoratectl ${line}`);
    return deployment;
  }

  #bin(name = ""): string {
    return join(this.folder, "node_modules/.bin", name);
  }

  #configure(member: ServerMember, limiter: readonly string[] | undefined): void {
    const probe = member === this.veteran ? heapProbe : [];
    const line = [...(limiter ?? []), process.execPath, ...probe, this.#bin("quorate")];
    member.program = join(this.folder, `${member.name}.sh`);
    writeFileSync(member.program, `#!/bin/sh\nexec ${line.map(quoted).join(" ")} "$@"\n`, { mode: 0o700 });
    const own = member.flags.filter((flag) => /^--(name|data-dir|[\w-]+-urls)=/.test(flag)).map(secured);
    const limit = limiter === undefined ? [`--memory-limit=${memoryLimitMiB}MiB`] : [];
    member.flags = ["start", ...this.#clusterFlags, ...own, ...limit];
  }

  async #bootstrap(...flags: string[]): Promise<void> {
    await Promise.all(this.members.map((member) => member.start().waitForOutput(/waits for its cluster/, 60_000)));
    await run(this.folder, this.#bin("quorate"), "init", ...this.#clusterFlags, "--timeout=8m", ...flags);
    await this.healthy();
  }

  get #operator(): Record<string, string> {
    return {
      ETCDCTL_ENDPOINTS: this.members.map(({ clientUrl }) => secured(clientUrl)).join(),
      ETCDCTL_CREDENTIALS: join(this.folder, "root"),
      BACKUP_TARGET: this.target,
      TMPDIR: dataFolder,
    };
  }

  /** Runs a line of an operator that must succeed, and returns its output. */
  shell(line: string): Promise<string> {
    const variables = Object.entries({ ...this.#operator, PATH: `${this.#bin()}:${process.env["PATH"]}` });
    return run(this.folder, "env", ...variables.map((pair) => pair.join("=")), "sh", "-ec", line);
  }

  /** Returns a client that uses only these members, and tries them in this order. The caller closes it. */
  connect(certificate: "root" | "app", members = this.members, user?: typeof login): Etcd {
    const endpoints = members.map(({ clientUrl }) => secured(clientUrl));
    return this.#library.connect({
      endpoints,
      followMembers: false,
      credentials: join(this.folder, certificate),
      user,
    });
  }

  async asRoot<Result>(member: ServerMember, work: (etcd: Etcd) => Promise<Result>): Promise<Result> {
    const etcd = this.connect("root", [member]);
    try {
      return await work(etcd);
    } finally {
      await etcd.close();
    }
  }

  status(): Promise<Library.ClusterStatusResponse> {
    return this.asRoot(this.veteran, ({ client }) => client.clusterStatus());
  }

  /** Waits until the cluster has three healthy voters and no other member, and each serves a linearizable read. */
  async healthy(): Promise<void> {
    const check = async (): Promise<true> => {
      const states = (await this.status()).members.map(({ name, role, state }) => `${name} ${role} ${state}`).sort();
      if (states.join() !== this.members.map(({ name }) => `${name} voter healthy`).join())
        throw new Error(states.join(", "));
      for (const member of this.members) await this.asRoot(member, (etcd) => etcd.keyspace("").get("health"));
      return true;
    };
    await waitFor("three healthy voters", check, patient);
  }

  /** With its default periods, the agent would prune nothing in the first two weeks. */
  async startAgent(): Promise<Program> {
    const periods = ["--keep=5m", "--snapshot-interval=15m"];
    const args = [...heapProbe, this.#bin("quoratectl"), "backup", "run", this.target, ...periods];
    const agent = this.#scope.spawn({ name: "agent", command: process.execPath, args, env: this.#operator });
    await agent.waitForOutput(/following the cluster/, patient.timeoutMs);
    return agent;
  }

  /** Wipes all members, and bootstraps a new cluster from the backup. */
  async restore(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    for (const { dataDir } of this.members) rmSync(dataDir, { recursive: true });
    await this.#bootstrap(`--from=${this.target}`);
  }
}
