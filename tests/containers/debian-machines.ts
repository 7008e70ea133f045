/**
 * Three minimal Debian machines with Quorate's package, at 10.0.0.1 to 10.0.0.3. Each has the essential packages, apt,
 * systemd as its first process with Debian's units and the journal, and what apt has installed for the package.
 */
import { type Outcome, type Scope, waitFor } from "../support/index.ts";
import { type Built, buildPackage, minimalRoot } from "./debian-root.ts";
import { Host } from "./host.ts";

export class DebianMachine {
  /** m1 to m3. It is also the host name, and the name of the machine's port at the bridge of the host. */
  readonly name: string;
  readonly address: string;
  readonly #host: Host;

  constructor(host: Host, number: number) {
    this.name = `m${number}`;
    this.address = `10.0.0.${number}`;
    this.#host = host;
  }

  /** Runs the lines in a login shell of root, in `/root`, until one fails. */
  try(...lines: string[]): Promise<Outcome> {
    const script = ["set -e", ...lines].join("\n");
    return this.#host.try(`podman exec --workdir=/root ${this.name} bash --login -c "$(cat)"`, script);
  }

  /** Like `try`, but the lines must succeed. Returns their output. */
  async run(...lines: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.try(...lines);
    if (code === 0) return stdout;
    const journal = (await this.try("journalctl --no-pager --lines=15")).stdout;
    throw new Error(`on ${this.name},\n${lines.join("\n")}\nended with ${code}:\n${stdout}${stderr}\n${journal}`);
  }

  /** Copies a file or a folder to the same absolute path on another machine. */
  async copyTo(other: DebianMachine, path: string): Promise<void> {
    await this.#host.run(`cp -aT ~/${this.name}'${path}' ~/${other.name}'${path}'`);
  }

  /** Kills all processes, and boots again. */
  async reboot(): Promise<void> {
    await this.#host.run(`podman restart --time=0 ${this.name}`);
    await this.booted();
  }

  /** Waits until systemd has started the enabled units. */
  async booted(): Promise<void> {
    const isBooted = async (): Promise<boolean> => (await this.try("systemctl is-active multi-user.target")).code === 0;
    await waitFor(`systemd on ${this.name}`, isBooted, { timeoutMs: 120_000, intervalMs: 300 });
  }
}

const network = "ip link add lan type bridge; ip address add 10.0.0.254/24 dev lan; ip link set lan up";

/** As Debian's installer writes it. */
const hostsFile = (name: string): string => `127.0.0.1 localhost
127.0.1.1 ${name}
::1 localhost ip6-localhost ip6-loopback
ff02::1 ip6-allnodes
ff02::2 ip6-allrouters`;

const boot = ({ name, address }: DebianMachine, root: string, { folder }: Built): string => `
  ip netns add ${name}; ip link add ${name} master lan up type veth peer name eth0 netns ${name}
  ip -n ${name} address add ${address}/24 dev eth0
  ip -n ${name} link set lo up; ip -n ${name} link set eth0 up; ip -n ${name} route add default via 10.0.0.254
  mkdir ~/${name}; cd ~/${name}; tar -xf '${root}' --exclude='./dev/*'; cp '${folder}'/*.deb root
  echo ${name} > etc/hostname; echo '${hostsFile(name)}' > etc/hosts; : > etc/resolv.conf
  tr -d - < /proc/sys/kernel/random/uuid > etc/machine-id
  podman run --detach --name=${name} --hostname=${name} --systemd=always --network=ns:/run/netns/${name} \
    --no-hosts --dns=none --http-proxy=false --cap-add=SYS_ADMIN,NET_ADMIN,SYS_PTRACE --rootfs ~/${name} /sbin/init`;

export interface DebianMachines {
  readonly machines: readonly [DebianMachine, DebianMachine, DebianMachine];
  /** Reaches the machines from 10.0.0.254, and has all programs of this machine. Their files are in `~/m1` to `~/m3`. */
  readonly host: Host;
}

/** Packs this clone, boots the machines, and installs the package with apt. No member is set up. */
export async function bootDebianMachines(scope: Scope): Promise<DebianMachines> {
  const built = await buildPackage(scope);
  const root = await minimalRoot(["apt", "systemd", "systemd-sysv"], [...built.dependencies, "needrestart"]);
  const host = await Host.start(scope);
  await host.run(network);
  const machines = [new DebianMachine(host, 1), new DebianMachine(host, 2), new DebianMachine(host, 3)] as const;
  // A warning of Node in this output fails the test.
  scope.defer(async () => {
    for (const machine of machines) await machine.try("journalctl --output=cat | grep -a '(node:'");
  });
  for (const machine of machines) await host.run(boot(machine, root, built));
  await Promise.all(
    machines.map(async (machine) => {
      await machine.booted();
      await machine.run("apt-get update", "apt-get install -y ./quorate_*.deb");
    }),
  );
  return { machines, host };
}
