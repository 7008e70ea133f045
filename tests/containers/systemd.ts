/** A machine with real systemd, in a container. It reads the programs of this machine, and has only its loopback device. */
import { repositoryRoot, type Scope, waitFor } from "../support/index.ts";
import { Host } from "./host.ts";

const files = `
  mkdir ~/root; cd ~/root
  mkdir -p etc/systemd/system var/lib var/backups local/bin units root; mkdir -m 1777 var/tmp
  for name in bin sbin lib lib64; do ln -s usr/$name $name; done
  echo root:x:0:0::/root:/bin/sh > etc/passwd; echo root:x:0: > etc/group
  cd etc/systemd/system
  for name in sysinit basic multi-user; do echo [Unit] > $name.target; done
  mkdir service.d; printf '[Service]\\nStandardOutput=append:/var/%%N.log\\n' > service.d/log.conf
  cd ~/root`;

const fromClone = `
  mkdir etc/quorate; cp '${repositoryRoot}'/deploy/*.service etc/systemd/system
  echo quorate:x:900:900::/home/quorate:/bin/sh >> etc/passwd; echo quorate:x:900: >> etc/group
  for name in quorate quoratectl quorateutl; do ln -s /opt/packages/cli/bin/$name.mjs local/bin/$name; done
  ln -s /opt/node local/bin/node`;

/** systemd sees no unit of the distribution. Changes below /usr go to an overlay. */
const boot = `
  podman run --detach --name=machine --systemd=always --network=none --cap-add=SYS_ADMIN,NET_ADMIN \
    --volume=/usr:/usr:O --volume="$HOME/root/local:/usr/local" --volume="$HOME/root/units:/usr/lib/systemd/system" \
    --volume='${process.execPath}:/opt/node:ro' --volume='${repositoryRoot}/packages:/opt/packages:ro' \
    --env=SYSTEMD_GENERATOR_PATH=/none --rootfs ~/root /lib/systemd/systemd --unit=basic.target`;

/** Runs a script as root. It must succeed. Returns its output. */
export type Shell = (script: string) => Promise<string>;

/** @param prepare runs in the root folder of the machine before its boot. By default, it installs Quorate. */
export async function bootSystemd(scope: Scope, prepare = fromClone): Promise<Shell> {
  const host = await Host.start(scope);
  await host.run(files + prepare + boot);
  const logsOnFailure = "trap '[ $? = 0 ] || tail -n 8 /var/quorate*.log >&2' EXIT";
  const shell: Shell = (script) => host.run('podman exec machine sh -ec "$(cat)"', `${logsOnFailure}\n${script}`);
  await waitFor("systemd", () => shell("systemctl is-active basic.target"), { timeoutMs: 120_000, intervalMs: 500 });
  return shell;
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
