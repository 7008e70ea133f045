/** A machine with real systemd, in a container. It reads the programs of this machine, and has only its loopback device. */
import { repositoryRoot, type Scope, waitFor } from "../support/index.ts";
import { Host } from "./host.ts";

const files = `
  mkdir ~/root; cd ~/root
  mkdir -p etc/systemd/system var/lib var/backups local/bin units root; mkdir -m 1777 var/tmp
  for name in bin sbin lib lib64; do ln -s usr/$name $name; done
  echo root:x:0:0::/root:/bin/sh > etc/passwd; echo root:x:0: > etc/group
  # Without an ID, each boot is a first one, at which systemd enables all units.
  systemd-id128 new > etc/machine-id
  cd etc/systemd/system
  for name in sysinit basic multi-user; do echo [Unit] > $name.target; done
  mkdir service.d; printf '[Service]\\nStandardOutput=append:/var/%%N.log\\n' > service.d/log.conf
  cd ~/root`;

const fromClone = `
  mkdir etc/quorate; cp '${repositoryRoot}'/deploy/*.service etc/systemd/system
  echo quorate:x:900:900::/home/quorate:/bin/sh >> etc/passwd; echo quorate:x:900: >> etc/group
  for name in quorate quoratectl quorateutl; do ln -s /opt/packages/cli/bin/$name.mjs local/bin/$name; done
  ln -s /opt/node local/bin/node`;

/** systemd sees no unit of the distribution. Changes below /usr go to an overlay, which survives a reboot. */
const boot = `
  cd; mkdir usr upper work; mount -t overlay -o lowerdir=/usr,upperdir=upper,workdir=work overlay usr
  podman run --detach --name=machine --systemd=always --network=none --cap-add=SYS_ADMIN,NET_ADMIN \
    --volume="$HOME/usr:/usr" --volume="$HOME/root/local:/usr/local" --volume="$HOME/root/units:/usr/lib/systemd/system" \
    --volume='${process.execPath}:/opt/node:ro' --volume='${repositoryRoot}/packages:/opt/packages:ro' \
    --env=SYSTEMD_GENERATOR_PATH=/none --rootfs ~/root /lib/systemd/systemd --unit=multi-user.target`;

/** Runs a script as root. It must succeed. Returns its output. */
export type Shell = (script: string) => Promise<string>;

export interface SystemdMachine {
  readonly shell: Shell;
  /** Kills all processes, boots again, and waits until systemd has started the enabled units. */
  readonly reboot: () => Promise<void>;
}

/** @param prepare runs in the root folder of the machine before its boot. By default, it installs Quorate. */
export async function bootSystemd(scope: Scope, prepare = fromClone): Promise<SystemdMachine> {
  const host = await Host.start(scope);
  await host.run(files + prepare + boot);
  const logsOnFailure = "trap '[ $? = 0 ] || tail -n 8 /var/quorate*.log >&2' EXIT";
  const shell: Shell = (script) => host.run('podman exec machine sh -ec "$(cat)"', `${logsOnFailure}\n${script}`);
  const booted = (): Promise<string> =>
    waitFor("systemd", () => shell("systemctl is-active multi-user.target"), { timeoutMs: 120_000, intervalMs: 500 });
  await booted();
  const reboot = async (): Promise<void> => {
    await host.run("podman restart --time=0 machine");
    await booted();
  };
  return { shell, reboot };
}

/** Joins lines of the manual, for a cluster that has only m1. */
export const forOneMember = (lines: string[]): string =>
  lines.join("\n").replaceAll(/,(m\d=http:\/\/)?10\.0\.0\.[23](:\d+)?/g, "");
export const write = (path: string, text: string): string => `cat > ${path} <<'END'\n${text}\nEND`;
export const until = (command: string): string => `timeout 120 sh -c 'until ${command}; do sleep 0.2; done'`;
export const logs = (unit: string, text: string): string => until(`grep -q "${text}" /var/${unit}.log`);
export const restart = (unit: string, text: string): string =>
  `systemctl stop ${unit}; cat /var/${unit}.log >> /var/earlier.log || true; : > /var/${unit}.log; systemctl start ${unit}; ${logs(unit, text)}`;
export const serves = "ready to serve client";
export const waits = "waits for its cluster";
export const follows = "following the cluster";
export const member = (settings: string): string => write("/etc/quorate/member.env", settings);
/** The start of the member must fail, with this text in its log. */
export const failsToStart = (text: string): string =>
  `if systemctl start quorate; then exit 1; fi; grep -q "${text}" /var/quorate.log`;
