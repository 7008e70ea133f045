/** Members on 127.0.0.1, each with its own copy of a cluster key. Commands run in the folder of the operator's copy. */
import { copyFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { expect } from "vitest";
import {
  type Outcome,
  ownBinary,
  runProgram,
  type Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../../support/index.ts";

export const secured = (text: string): string => text.replaceAll("http://", "https://");

export class KeyCluster {
  readonly folder: string;
  readonly servers: ServerCluster;

  private constructor(folder: string, servers: ServerCluster) {
    this.folder = folder;
    this.servers = servers;
  }

  static async found(scope: Scope, programs: readonly string[], flags: readonly string[] = []): Promise<KeyCluster> {
    const servers = await ServerCluster.create(scope, { program: "quorate", members: programs });
    const cluster = new KeyCluster(scope.dir("key"), servers);
    const peers = secured(`--peers=${servers.members.map(({ peerUrl }) => peerUrl).join()}`);
    await cluster.run("quorateutl cluster-key new cluster.pem");
    for (const member of servers.members) {
      const own = member.flags.filter((flag) => !flag.startsWith("--initial-cluster")).map(secured);
      member.flags = ["start", peers, `--cluster-key=${cluster.#copy(member)}`, ...own, ...flags];
      member.start();
    }
    await cluster.run(`quorate init ${peers} --cluster-key=cluster.pem --timeout=90s`);
    return cluster;
  }

  #copy({ name }: ServerMember): string {
    const file = join(this.folder, `${name}.pem`);
    copyFileSync(join(this.folder, "cluster.pem"), file);
    return file;
  }

  /** Copies the operator's key to these members, and waits until they have read it. */
  async distribute(members: readonly ServerMember[] = this.servers.members): Promise<void> {
    for (const member of members) {
      const loads = (): number => member.process.output.split("issued the certificates").length;
      const before = loads();
      this.#copy(member);
      await waitFor(`${member.name} to read the key`, () => loads() > before);
    }
  }

  /** Runs lines of the shell that may fail. `quoratectl` calls the member `at`. */
  attempt(lines: string, at: ServerMember | undefined = this.servers.members[0]): Promise<Outcome> {
    const env = {
      PATH: [dirname(ownBinary("quorate")), process.env["PATH"]].join(delimiter),
      ETCDCTL_ENDPOINTS: secured(at?.clientUrl ?? ""),
      ETCDCTL_DIAL_TIMEOUT: "30s",
      ETCDCTL_COMMAND_TIMEOUT: "30s",
    };
    return runProgram("sh", ["-ec", lines], { env, cwd: this.folder, timeoutMs: 120_000 });
  }

  async run(lines: string, at?: ServerMember): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(lines, at);
    expect(code, `${lines}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }
}
