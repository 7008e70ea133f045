/** Runs the units of deploy/ under real systemd, with the settings of this manual and of earlier ones. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { blocksOf, documentedSettings, read } from "../e2e/support/machines.ts";
import { realBinary, repositoryRoot, Scope } from "../support/index.ts";
import { allowsContainers } from "./host.ts";
import {
  bootSystemd,
  failsToStart,
  follows,
  forOneMember,
  logs,
  member,
  restart,
  serves,
  type Shell,
  until,
  waits,
  write,
} from "./systemd.ts";

const canRun = allowsContainers && ["podman", "systemctl"].every((name) => realBinary(name) !== undefined);
const timeout = 300_000;
const scope = new Scope();
let shell: Shell;

const earlier = (name: string): string => readFileSync(join(repositoryRoot, "tests/releases", name), "utf8");
const run = (...lines: string[]): Promise<string> => shell(forOneMember(lines));

describe.skipIf(!canRun)("under systemd", { timeout }, () => {
  beforeAll(async () => {
    ({ shell } = await bootSystemd(scope));
    await run("ip address add 10.0.0.1/32 dev lo; install -d -o quorate /home/quorate");
  }, timeout);
  afterEach(async () => {
    await run("systemctl stop quorate-backup quorate", "rm -rf /var/lib/quorate /var/*.log");
    await run("rm -rf /etc/systemd/system/quorate*.d; systemctl daemon-reload");
  }, timeout);
  afterAll(() => scope.close(), timeout);

  test("the member's unit runs the settings of 7aa57b88, and those after the move to quorate start", async () => {
    const ctl = "quoratectl --endpoints=10.0.0.1:2379 --command-timeout=1m";
    await run(member(earlier("member-7aa57b88.env")), restart("quorate", serves), `${ctl} put k v`);
    await run(": > /var/quorate.log", blocksOf("etcd-flags.md", "Move to `quorate start`")[0]);
    expect(await run(logs("quorate", serves), `${ctl} get k`)).toBe("k\nv\n");
    const status = await run("cat /proc/$(systemctl show --value -p MainPID quorate)/status");
    expect(status).toMatch(/^Name:\t(?!sh$).*^CapBnd:\t0+$.*^NoNewPrivs:\t1$.*^Seccomp:\t2$/ms);
  });

  test("the member's unit asks for more CPU, and starts in a container that may not raise priorities", async () => {
    expect(await run("nice -n -1 nice 2>/dev/null")).toBe(await run("nice"));
    await run(member("ETCD_DATA_DIR=/var/lib/quorate/m1"), restart("quorate", serves));
    expect(await run("systemctl show --value -p CPUWeight quorate")).toBe("1000\n");
    await run(blocksOf("reference/units.md", "The CPU weight")[0]);
    expect(await run("systemctl show --value -p CPUWeight quorate")).toBe("[not set]\n");
    await run("rm -r /etc/systemd/system.control/quorate.service.d");
  });

  test("both units run the manual's set-up, also with earlier settings of the agent and with the strict drop-in", async () => {
    const [, settings, issue, start] = blocksOf("backup.md", "Run the agent");
    await run(
      "cd /etc/quorate; quorateutl cluster-key new cluster.pem; chown quorate cluster.pem",
      member(documentedSettings("systemd.md")),
      restart("quorate", waits),
      blocksOf("systemd.md", "Bootstrap the cluster")[0],
      write("backup.env", settings),
      issue,
      start,
      logs("quorate-backup", follows),
    );
    expect(await run("stat -c '%U %a' /var/backups/quorate")).toBe("quorate 700\n");

    await run(
      write("/etc/quorate/backup.env", `${earlier("backup-b8a1d962.env")}BACKUP_TARGET=/home/quorate/backup`),
      "rm -r /var/backups/quorate",
      restart("quorate-backup", follows),
      "test -d /home/quorate/backup; test ! -e /var/backups/quorate",
    );

    await run(
      write("/etc/quorate/backup.env", settings),
      blocksOf("reference/units.md", "Protections")[0],
      restart("quorate", serves),
      restart("quorate-backup", follows),
    );
    expect(await run("quoratectl backup list /var/backups/quorate")).toContain("can be restored");
  });

  test.each([
    ["peers", "peers: 10.0.0.1\ninsecure: true\ndata-dir: /var/lib/quorate/m1", waits],
    ["peers, from Windows", "\uFEFFpeers : 10.0.0.1\r\ninsecure: true\r\ndata-dir: /var/lib/quorate/m1\r", waits],
    ["peers, and CR line ends", "# m1\rpeers: 10.0.0.1\rinsecure: true\rdata-dir: /var/lib/quorate/m1\r", waits],
    ["peers, in JSON", '{"insecure": true, "peers": "10.0.0.1", "data-dir": "/var/lib/quorate/m1"}', waits],
    ["etcd's flags", "# peers: a\ninitial-cluster-token: my-peers:1\ndata-dir: /var/lib/quorate/m1", serves],
  ])("the member's unit chooses the start mode for a configuration file with %s", async (_, text, line) => {
    await run(write("/etc/m1.yaml", text), member("ETCD_CONFIG_FILE=/etc/m1.yaml"), restart("quorate", line));
  });

  test.each(["export QUORATE_PEERS=10.0.0.1", "QUORATE_PEERS="])(
    "the member's unit bootstraps no cluster with the mistaken line %s",
    async (line) => {
      const settings = `${line}\nETCD_DATA_DIR=/var/lib/quorate/m1\nETCD_PEER_AUTO_TLS=true`;
      await run(member(settings), failsToStart("failed to verify flags"), "test ! -e /var/lib/quorate/m1/member");
    },
  );

  test("the member's unit keeps directories in a home and in /var/tmp where they are", async () => {
    await run(member("ETCD_DATA_DIR=home/x/../quorate/m1\nETCD_WAL_DIR=/var/tmp/wal"), "mkdir /home/x");
    await run(restart("quorate", serves), "ls /home/quorate/m1/member/snap/db /var/tmp/wal/*.wal");
  });

  test("the manual's exceptions give the member a directory below /etc and a low port", async () => {
    const right = "CAP_NET_BIND_SERVICE";
    const url = "http://127.0.0.1:379";
    await run(
      "install -d -o quorate /etc/data; cd /etc/systemd/system; mkdir quorate.service.d",
      write(
        "quorate.service.d/own.conf",
        `[Service]\nReadWritePaths=/etc/data\nCapabilityBoundingSet=${right}\nAmbientCapabilities=${right}`,
      ),
      member(`ETCD_DATA_DIR=/etc/data\nETCD_LISTEN_CLIENT_URLS=${url}\nETCD_ADVERTISE_CLIENT_URLS=${url}`),
      "systemctl daemon-reload",
      restart("quorate", serves),
    );
  });

  test.each([
    ["ETCD_DATA_DIR", "/srv/my data"],
    ["ETCD_WAL_DIR", "/srv/wal"],
  ])("the member does not start while the mount of %s fails, and starts by itself after it", async (name, path) => {
    await run(
      `install -d -o quorate "${path}"`,
      write(
        `"/etc/systemd/system/$(systemd-escape --path "${path}").mount"`,
        `[Unit]\nAssertPathExists=/run/${name}\n[Mount]\nWhat=tmpfs\nType=tmpfs\nWhere=${path}`,
      ),
      member(`ETCD_DATA_DIR=/var/lib/quorate/m1\n${name}="${path}/m1"`),
      "systemctl daemon-reload; systemctl start --no-block quorate",
      until('[ "$(grep -c "waiting for the mount of /srv" /var/quorate.log)" -ge 2 ]'),
    );
    expect(await run(`find "${path}" /var/lib/quorate -mindepth 1`)).toBe("");
    expect(await run(`touch /run/${name}`, logs("quorate", serves), `stat -fc %T "${path}/m1"`)).toBe("tmpfs\n");
  });

  const dropIn = /`(ExecStartPre=.*?)`/.exec(read("reference/units.md"))[1];

  test.each([
    ["quorate", "/var/lib/quorate", member("ETCD_DATA_DIR=/var/lib/quorate/m1"), "mode=755", serves],
    [
      "quorate",
      "/srv/data",
      `${member("ETCD_CONFIG_FILE=/etc/m1.yaml")}\necho data-dir: /srv/data/m1 > /etc/m1.yaml
      mkdir quorate.service.d; ${write("quorate.service.d/own.conf", `[Service]\n${dropIn}`)}`,
      "uid=900",
      serves,
    ],
    [
      "quorate-backup",
      "/srv/backup",
      `${member("ETCD_DATA_DIR=/var/lib/quorate/m1")}\nsystemctl start quorate
      echo BACKUP_TARGET=/srv/backup > /etc/quorate/backup.env`,
      "uid=900",
      follows,
    ],
  ])("%s starts by itself after systemd has given up the disk of %s", async (unit, path, settings, options, line) => {
    const mount = `${path.slice(1).replaceAll("/", "-")}.mount`;
    await run(
      `cd /etc/systemd/system; rm -f /run/disk; install -d -o quorate ${path}`,
      write("disk.service", "[Service]\nType=oneshot\nExecStart=test -e /run/disk"),
      write(
        mount,
        `[Unit]\nRequires=disk.service\nAfter=disk.service\n[Mount]\nWhat=tmpfs\nType=tmpfs\nOptions=${options}`,
      ),
      settings,
      "systemctl daemon-reload",
    );
    await expect(run(`systemctl start ${unit}`)).rejects.toThrow("failed");
    expect(await run(`ls -A ${path}`)).toBe("");
    expect(await run("touch /run/disk", logs(unit, line), `stat -fc %T ${path}; stat -c %U ${path}`)).toBe(
      "tmpfs\nquorate\n",
    );
    await run(`systemctl stop ${unit}; systemctl stop ${mount}; rm /etc/systemd/system/${mount}`);
  });

  const withPeers = "QUORATE_PEERS=10.0.0.1\nQUORATE_INSECURE=true\nETCD_DATA_DIR=/var/lib/quorate/data";

  test.each([
    [2379, "etcd's flags", documentedSettings("etcd-flags.md"), serves],
    [2380, "peers", withPeers, waits],
  ])(
    "the start fails while port %d is taken, and a member with %s starts once it is free",
    async (port, _, settings, line) => {
      await run(member(settings), restart("quorate", line), "systemctl stop quorate; : > /var/quorate.log");
      await run(
        `systemd-run --unit=other node -e 'net.createServer().listen(${port}, () => console.log("listens"))'`,
        logs("other", "listens"),
        failsToStart("address already in use"),
        // systemd is restarting the member by now.
        failsToStart("address already in use"),
        "systemctl stop other",
        logs("quorate", line),
      );
    },
  );

  test.each([
    ["its cluster", withPeers],
    ["its address", withPeers.replace("10.0.0.1", "10.9.0.1")],
    ["a quorum", documentedSettings("etcd-flags.md")],
  ])("the start succeeds before its time limit while the member waits for %s", async (_, settings) => {
    await shell(`${member(settings)}\nsystemctl start quorate; systemctl is-active quorate`);
    expect(await run("systemctl show -P ExecStartPost quorate")).toContain("code=exited ; status=0");
    expect(await run("cat /var/quorate.log")).not.toContain(serves);
  });

  test("the start fails if the program does not report it in time, and the program keeps running", async () => {
    await run(
      member(""),
      "cd /etc/systemd/system; mkdir quorate.service.d",
      write("quorate.service.d/own.conf", "[Unit]\nJobRunningTimeoutSec=2\n[Service]\nExecStart=\nExecStart=sleep 600"),
      "systemctl daemon-reload",
    );
    await expect(run("systemctl start quorate")).rejects.toThrow("timed out");
    expect(await run("systemctl show -P TimeoutStartUSec quorate")).toBe("infinity\n");
    await run("touch /run/quorate-start/started", until("systemctl is-active quorate"));
    expect(await run("systemctl show -P NRestarts quorate")).toBe("0\n");
  });

  test("each of 40 starts fails if the member exits before it has reported its start", async () => {
    await run(
      member(""),
      "cd /etc/systemd/system; mkdir quorate.service.d",
      write("quorate.service.d/own.conf", "[Service]\nRestart=no\nExecStart=\nExecStart=sh -c 'sleep 0.3; exit 1'"),
      "systemctl daemon-reload",
    );
    const start = "systemctl start quorate || echo failed; systemctl stop quorate";
    expect(await run(`for round in $(seq 40); do ${start}; done`)).toBe("failed\n".repeat(40));
  });

  test("a member returns after SIGTERM, and gets a folder back that root has restored", async () => {
    await run(member("ETCD_DATA_DIR=/var/lib/quorate/m1"), restart("quorate", serves));
    await run(": > /var/quorate.log; systemctl kill --signal=TERM quorate", logs("quorate", serves));
    await run(
      "systemctl stop quorate; chown -R root: /var/lib/quorate; chmod 755 /var/lib/quorate",
      restart("quorate", serves),
    );
    expect(await run("stat -c '%U %G %a' /var/lib/quorate")).toBe("quorate quorate 700\n");
  });

  test.each([
    ["during", ""],
    ["after", "touch $$QUORATE_STARTED_FILE; sleep 2; "],
  ])("the member's unit stays off if the member exits with 80 %s its start", async (_, before) => {
    await run(
      member(""),
      "cd /etc/systemd/system; mkdir quorate.service.d",
      write("quorate.service.d/own.conf", `[Service]\nExecStart=\nExecStart=sh -c '${before}exit 80'`),
      "systemctl daemon-reload; systemctl start --no-block quorate",
      until("systemctl is-failed quorate"),
    );
    expect(await run("systemctl show -P ExecMainStatus quorate; systemctl show -P NRestarts quorate")).toBe("80\n0\n");
  });

  test.each([
    ["quorate", "member.env", "QUORATE_CLUSTER_KEY", "quorateutl cluster-key new"],
    ["quorate-backup", "backup.env", "BACKUP_TARGET", "mkdir"],
    ["quorate-backup", "backup.env", "ETCDCTL_CREDENTIALS", "mkdir -m 700"],
  ])("the start of %s fails if %s has a %s of root, and its log has the remedy", async (unit, file, name, create) => {
    await run(member(documentedSettings("systemd.md")), ": > /etc/quorate/backup.env");
    await run(`${create} /var/${name}; echo ${name}=/var/${name} >> /etc/quorate/${file}`);
    await expect(run(`systemctl start ${unit}`)).rejects.toThrow("journalctl");
    const [, remedy] = /run: (.*)/.exec(await run(`cat /var/${unit}.log`));
    await run(remedy, `systemctl restart ${unit}`);
  });
});
