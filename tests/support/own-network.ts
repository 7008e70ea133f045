/** Machines in namespaces of Linux, each with its own address and host name. They reach only each other. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Outcome, type Program, runProgram } from "./program.ts";
import type { Scope } from "./scope.ts";

const namespaces = ["--net", "--mount", "--uts"];

/** It needs root. */
export const canHaveOwnNetwork: boolean =
  spawnSync("unshare", [...namespaces, "ip", "link", "add", "hub", "type", "bridge"]).status === 0;

/** The lines for `localhost` in a hosts file. Docker and macOS have those of Debian. */
export const localhostLines = {
  "only IPv4": ["127.0.0.1 localhost"],
  "IPv4 and IPv6": ["127.0.0.1 localhost", "::1 localhost ip6-localhost ip6-loopback"],
};

export interface Machine {
  readonly name: string;
  /** Its programs start here. */
  readonly home: string;
  spawn(...command: string[]): Program;
  run(...command: string[]): Promise<Outcome>;
  /** Gives it another address, also in the `/etc/hosts` of all machines. */
  move(): void;
}

export class OwnNetwork {
  /** For the programs that start from now on. */
  env: Record<string, string> = {};
  readonly #scope: Scope;
  readonly #localhost: readonly string[];
  readonly #folder: string;
  readonly #addresses = new Map<string, string>();
  #lastAddress = 0;
  /** Runs a script on the machine that has the bridge. */
  #atHub: ((script: string) => void) | undefined;

  constructor(scope: Scope, localhost: keyof typeof localhostLines = "IPv4 and IPv6") {
    this.#localhost = localhostLines[localhost];
    this.#scope = scope;
    this.#folder = scope.dir("network");
  }

  async add(name: string): Promise<Machine> {
    const home = join(this.#folder, name);
    const hosts = join(this.#folder, "hosts");
    mkdirSync(home);
    const args = [...namespaces, "sh", "-c", "echo $$; exec sleep 3600"];
    const [pid] = await this.#scope.spawn({ name, command: "unshare", args }).waitForOutput(/\d+/);
    const enter = ["--target", pid, ...namespaces, "env", "-C", home];
    const here = (script: string) => void execFileSync("nsenter", [...enter, "sh", "-ec", script, hosts]);
    if (this.#atHub === undefined) here("ip link add hub type bridge; ip link set hub up");
    this.#atHub ??= here;
    this.#atHub(`ip link add to-${name} type veth peer name eth0 netns ${pid}; ip link set to-${name} master hub up`);
    const move = () => {
      this.#addresses.set(name, `192.0.2.${++this.#lastAddress}`);
      here(`ip address flush eth0; ip address add ${this.#addresses.get(name)}/24 dev eth0`);
      const lines = [...this.#addresses].map(([host, address]) => `${address} ${host}`);
      writeFileSync(hosts, [...this.#localhost, ...lines, ""].join("\n"));
    };
    move();
    here(`hostname ${name}; ip link set lo up; ip link set eth0 up; mount --bind "$0" /etc/hosts`);
    return {
      name,
      home,
      move,
      spawn: (...command) =>
        this.#scope.spawn({ name, command: "nsenter", args: [...enter, ...command], env: this.env }),
      run: (...command) => runProgram("nsenter", [...enter, ...command], { env: this.env, timeoutMs: 90_000 }),
    };
  }
}
