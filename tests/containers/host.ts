/**
 * A machine for containers, in namespaces of its own. It has no route to the outside, so its ports and addresses are
 * fixed. Its processes and mounts end together with its first process.
 */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { type Outcome, Program, repositoryRoot, runProgram, type Scope } from "../support/index.ts";
import { hostAddress } from "./programs/objects.ts";

const namespaces = ["--net", "--mount", "--pid"];
const unshare = [...namespaces, "--kill-child", "--mount-proc"];

const abilities = `
  ip link add hub type bridge; ip link add pair type veth
  mount -t tmpfs tmpfs /run; cd /run; mkdir a b c; mount -t overlay -o lowerdir=a:b overlay c
  [ -w /sys/fs/cgroup/memory ] || [ -w /sys/fs/cgroup/cgroup.procs ]`;

export const allowsContainers: boolean = spawnSync("unshare", [...unshare, "sh", "-ec", abilities]).status === 0;

const boot = `
  for folder in /run /dev/shm; do mount -t tmpfs tmpfs $folder; done
  ip link set lo up; ip link add hub address 02:00:00:00:00:01 type bridge
  ip address add ${hostAddress}/24 dev hub; ip link set hub up
  # A bridge of podman can take the MAC address of a new container. The others must learn that, or they lose their DNS.
  echo 1 > /proc/sys/net/ipv4/conf/all/arp_notify
  mount --bind resolv.conf /etc/resolv.conf
  echo booted; sleep 3600 & wait`;

/** Prints the warnings of Node from the logs of containers, pods and units. That output fails the test. */
export const printWarnings = `
  { podman ps --all --quiet | xargs -rn1 podman logs; cat ~/logs/* ~/root/var/*.log; } 2>&1 | grep -a '(node:' || true`;

const filesIn = (dir: string): Record<string, string> => ({
  "resolv.conf": `nameserver ${hostAddress}\nsearch cluster.local\noptions ndots:5\n`,
  "storage.conf": `[storage]\ndriver = "overlay"\ngraphroot = "${dir}/storage"\nrunroot = "/run/storage"\n`,
  "containers.conf": `
    [containers]
    default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
    log_driver = "k8s-file"
    [engine]
    cgroup_manager = "cgroupfs"
    events_logger = "file"
    runtime = "runc"
    [network]
    network_backend = "netavark"
    network_config_dir = "${dir}/networks"`,
});

export class Host {
  readonly dir: string;
  /** For the programs that start from now on. */
  readonly env: Record<string, string>;
  readonly programs: Program[] = [];
  readonly #enter: readonly string[];

  private constructor(dir: string, pid: number) {
    this.dir = dir;
    this.env = { HOME: dir, CONTAINERS_CONF: `${dir}/containers.conf`, CONTAINERS_STORAGE_CONF: `${dir}/storage.conf` };
    this.#enter = [
      `--target=${pid}`,
      "--net",
      "--mount",
      `--pid=/proc/${pid}/ns/pid_for_children`,
      "env",
      "-C",
      repositoryRoot,
    ];
  }

  static async start(scope: Scope): Promise<Host> {
    const cwd = scope.dir("host");
    for (const [name, text] of Object.entries(filesIn(cwd))) writeFileSync(join(cwd, name), text);
    const first = scope.spawn({ name: "host", command: "unshare", args: [...unshare, "sh", "-ec", boot], cwd });
    await first.waitForOutput(/booted/);
    const host = new Host(cwd, first.pid);
    scope.defer(async () => {
      await host.try(printWarnings);
      // This removes their control groups.
      await host.try("podman rm --all --force --time=0");
      await first.kill();
      await Promise.all(host.programs.map((program) => program.waitForExit()));
    });
    return host;
  }

  /** Starts a program that runs until the end of the host. */
  spawn(name: string, ...command: string[]): Program {
    const program = new Program({ name, command: "nsenter", args: [...this.#enter, ...command], env: this.env });
    this.programs.push(program);
    return program;
  }

  /** Starts a file of `programs/`. */
  async spawnOwn(name: string, ...args: string[]): Promise<Program> {
    const source = join(import.meta.dirname, `programs/${name}.ts`);
    const outfile = join(this.dir, `${name}.mjs`);
    await build({
      entryPoints: [source],
      outfile,
      bundle: true,
      platform: "node",
      format: "esm",
      conditions: ["quorate-source"],
    });
    return this.spawn(name, process.execPath, outfile, ...args);
  }

  /** Runs a script in the root of the repository. */
  try(script: string, input = ""): Promise<Outcome> {
    return runProgram("nsenter", [...this.#enter, "sh", "-ec", script], { env: this.env, input, timeoutMs: 600_000 });
  }

  /** Like `try`, but the script must succeed. Returns its output. */
  async run(script: string, input = ""): Promise<string> {
    const { code, stdout, stderr } = await this.try(script, input);
    if (code !== 0) throw new Error(`${script}\nended with ${code}:\n${stdout}${stderr}`);
    return stdout;
  }
}
