/** A machine with real systemd, in a container. It reads the programs of this machine, and has only its loopback device. */
import { repositoryRoot, type Scope, waitFor } from "../support/index.ts";
import { Host } from "./host.ts";

const files = `
  mkdir ~/root; cd ~/root
  mkdir -p etc/quorate etc/systemd/system var/lib var/backups local/bin; mkdir -m 1777 var/tmp
  for name in bin sbin lib lib64; do ln -s usr/$name $name; done
  printf 'root:x:0:0::/root:/bin/sh\\nquorate:x:900:900::/home/quorate:/bin/sh\\n' > etc/passwd
  printf 'root:x:0:\\nquorate:x:900:\\n' > etc/group
  for name in quorate quoratectl quorateutl; do ln -s /opt/packages/cli/bin/$name.mjs local/bin/$name; done
  ln -s /opt/node local/bin/node
  cd etc/systemd/system; cp '${repositoryRoot}'/deploy/*.service .
  for name in sysinit basic multi-user; do echo [Unit] > $name.target; done
  mkdir service.d; printf '[Service]\\nStandardOutput=append:/var/%%N.log\\n' > service.d/log.conf`;

/** systemd knows only the units above, so it starts no service of the distribution. */
const boot = `
  podman run --detach --name=machine --systemd=always --network=none --cap-add=SYS_ADMIN,NET_ADMIN \
    --volume=/usr:/usr:ro --volume="$HOME/root/local:/usr/local:ro" --volume='${process.execPath}:/opt/node:ro' \
    --volume='${repositoryRoot}/packages:/opt/packages:ro' \
    --env=SYSTEMD_UNIT_PATH=/etc/systemd/system:/run/systemd/transient --env=SYSTEMD_GENERATOR_PATH=/none \
    --rootfs ~/root /lib/systemd/systemd --unit=basic.target`;

/** Runs a script as root. It must succeed. Returns its output. */
export type Shell = (script: string) => Promise<string>;

export async function bootSystemd(scope: Scope): Promise<Shell> {
  const host = await Host.start(scope);
  await host.run(files + boot);
  const logsOnFailure = "trap '[ $? = 0 ] || tail -n 8 /var/quorate*.log >&2' EXIT";
  const shell: Shell = (script) => host.run('podman exec machine sh -ec "$(cat)"', `${logsOnFailure}\n${script}`);
  await waitFor("systemd", () => shell("systemctl is-active basic.target"), { timeoutMs: 120_000, intervalMs: 500 });
  return shell;
}
