/** The installed package on three minimal Debian machines, with the commands of the manual. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { blocksOf, documentedSettings, forMember } from "../e2e/support/machines.ts";
import { environmentFiles } from "../../packages/cli/src/testing/environment-files.ts";
import { repositoryRoot, Scope } from "../support/index.ts";
import { bootDebianMachines, type DebianMachine, type DebianMachines } from "./debian-machines.ts";
import { canBootDebian } from "./debian-root.ts";
import { follows, member, serves, until, waits, write } from "./systemd.ts";

const timeout = 900_000;
const scope = new Scope();
let machines: DebianMachines["machines"];
let host: DebianMachines["host"];

const settings = "/etc/quorate/member.env";
const [playbook] = blocksOf("systemd.md", "Restart all members");
const [timerScript] = blocksOf("systemd.md", "Restart from a timer");
const onAll = (...lines: string[]) => Promise.all(machines.map((machine) => machine.run(...lines)));
const pids = () => onAll("systemctl show -P MainPID quorate");
const typo = `sed -i s,/quorate/data,/quorate/dtaa, ${settings}`;
/** Gives each machine a certificate of a CA of the operator, and the certificate of another CA. alice gets one too. */
const issueCertificates = `
  mkdir ~/tls; cd ~/tls
  new() { name=$1; shift; openssl req -x509 -newkey ed25519 -nodes -subj /CN=$name -keyout $name.key -out $name.pem "$@"; }
  issue() { new "$@" -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE; }
  new ca; new other-ca; issue alice
  cp ca.pem ~/m1/root/alice; cp alice.pem ~/m1/root/alice/cert.pem; cp alice.key ~/m1/root/alice/key.pem
  for n in 1 2 3; do
    issue member -addext subjectAltName=IP:10.0.0.$n
    install -m 600 ca.pem other-ca.pem member.pem member.key ~/m$n/etc/quorate
  done`;
const withOwnCertificates = ({ name, address }: DebianMachine): string => `ETCD_NAME=${name}
ETCD_DATA_DIR=/var/lib/quorate/own
ETCD_INITIAL_CLUSTER=m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380
ETCD_LISTEN_PEER_URLS=http://${address}:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://${address}:2380
ETCD_LISTEN_CLIENT_URLS=https://${address}:2379
ETCD_ADVERTISE_CLIENT_URLS=https://${address}:2379
ETCD_CERT_FILE=/etc/quorate/member.pem
ETCD_KEY_FILE=/etc/quorate/member.key
ETCD_TRUSTED_CA_FILE=/etc/quorate/ca.pem`;
const startTimeout = (seconds: number): string =>
  `printf '[Unit]\\nJobRunningTimeoutSec=${seconds}\\n' > /etc/systemd/system/quorate.service.d/time.conf; systemctl daemon-reload`;

/** Runs a script at the desk of an operator, whose ssh enters the machines. */
const atDesk = (script: string) =>
  host.try(`
    mkdir -p ~/bin; printf '#!/bin/sh\\nname=\${1#root@}; shift; exec podman exec "$name" "$@"\\n' > ~/bin/ssh; chmod +x ~/bin/ssh
    export PATH=~/bin:$PATH:~/m1/usr/bin ETCDCTL_CREDENTIALS=~/m1/root/alice
    export ETCDCTL_ENDPOINTS=10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379
    ${script}`);

/** Runs `act` while a client writes through all members. No write may fail or get lost. */
async function underLoad(act: () => Promise<void>): Promise<void> {
  const writer = host.spawn(
    "writer",
    process.execPath,
    join(repositoryRoot, "tests/e2e/support/steady-writer.mjs"),
    join(repositoryRoot, "packages/client/dist/index.mjs"),
    join(host.dir, "m1/root/alice"),
    "10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379",
    "10.0.0.2:2379,10.0.0.3:2379,10.0.0.1:2379",
    "10.0.0.3:2379,10.0.0.1:2379,10.0.0.2:2379",
  );
  await writer.waitForOutput(/writing/, 60_000);
  try {
    await act();
  } finally {
    await host.run("pkill -f 'node .*steady-write[r]'");
  }
  const [line] = await writer.waitForOutput(/\{"writes".*/, 60_000);
  const { writes, errors } = JSON.parse(line);
  expect(errors).toEqual([]);
  expect(await machines[0].run("quoratectl del --prefix load/")).toBe(`${writes}\n`);
}

describe.skipIf(!canBootDebian)("three minimal Debian machines", { timeout }, () => {
  afterAll(() => scope.close(), timeout);
  beforeAll(async () => {
    ({ machines, host } = await bootDebianMachines(scope));
  }, timeout);

  test("a member without flags serves quoratectl, although localhost is also ::1", async () => {
    const lines = [
      "getent ahosts localhost | grep -q ^::1",
      "mkdir /tmp/first; cd /tmp/first; quorate 2> log &",
      "trap 'kill $!; wait' EXIT",
      until(`grep -qs "${serves}" /tmp/first/log`),
      "quoratectl put a b",
    ];
    expect(await machines[0].run(...lines)).toBe("OK\n");
  });

  test("the guide for systemd leads from the installed package to a cluster in which each member serves", async () => {
    const [m1, m2, m3] = machines;
    await m1.run("quorateutl cluster-key new cluster.pem");
    for (const other of [m2, m3]) await m1.copyTo(other, "/root/cluster.pem");
    for (const machine of machines) {
      await machine.run(
        member(forMember(documentedSettings("systemd.md"), machine.name)),
        blocksOf("systemd.md", "Prepare the machines")[0],
        "rm cluster.pem",
        until(`journalctl -u quorate | grep -q "${waits}"`),
      );
    }
    await m1.run(...blocksOf("systemd.md", "Bootstrap the cluster"), ...blocksOf("systemd.md", "Keep the variables"));

    await m1.run("quoratectl put k v");
    for (const { address } of machines)
      expect(await m1.run(`ETCDCTL_ENDPOINTS=${address}:2379 quoratectl get k`)).toBe("k\nv\n");
    expect(await m1.run("quoratectl member status")).toContain("Healthy voters: 3 of 3");
    for (const machine of machines) expect(await machine.run("systemctl show -P NRestarts quorate")).toBe("0\n");
    await onAll(`cp -p ${settings} /etc/quorate/cluster.pem /root`);
  });

  /** Puts back what a test has changed in the settings. */
  const restoreSettings = () =>
    onAll(
      "cp -p member.env cluster.pem /etc/quorate",
      "rm -f /etc/systemd/system/quorate.service.d/time.conf; systemctl daemon-reload",
    );

  test("the playbook restarts all members with a new setting, twice, and no write fails", async () => {
    await onAll(`echo ETCD_QUOTA_BACKEND_BYTES=8GiB >> ${settings}`);
    await underLoad(async () => {
      for (const _ of [1, 2]) {
        const before = await pids();
        expect(await atDesk(playbook)).toMatchObject({ code: 0 });
        for (const [at, pid] of (await pids()).entries()) expect(pid).not.toBe(before[at]);
      }
    });
    expect(
      (await machines[0].run("quoratectl endpoint status -w json")).match(/"dbSizeQuota":8589934592/g),
    ).toHaveLength(3);
  });

  test.each([
    ["a typo in the data directory", typo, "/var/lib/quorate/dtaa is empty, but the member of this machine runs from"],
    ["a comment after the directory", `sed -i 's,/quorate/data,& # SSD,' ${settings}`, "a line of its own"],
    ["a new WAL directory", `echo ETCD_WAL_DIR=/var/lib/quorate/wal >> ${settings}`, "Correct --wal-dir"],
    ["a misspelt variable", `echo ETCD_QOUTA_BACKEND_BYTES=1 >> ${settings}`, "write ETCD_QUOTA_BACKEND_BYTES"],
    ["a line for a shell", `echo export ETCD_MAX_WALS=9 >> ${settings}`, "systemd ignores line"],
    ["an invalid value", `echo ETCD_ELECTION_TIMEOUT=1s >> ${settings}`, "ETCD_ELECTION_TIMEOUT"],
    ["a key that only root can read", "chown root /etc/quorate/cluster.pem", "make the user of the member its owner"],
    ["a log in a folder of root", `echo ETCD_LOG_OUTPUTS=/var/log/q.log >> ${settings}`, "permission denied"],
    [
      "an address of another machine",
      `echo ETCD_LISTEN_METRICS_URLS=http://10.0.0.9:9 >> ${settings}`,
      "cannot listen",
    ],
    [
      "the key of another cluster",
      "rm -f other.pem; quorateutl cluster-key new other.pem; install -m 600 -o quorate other.pem /etc/quorate/cluster.pem",
      "give it the cluster key of the other members",
    ],
  ])("the playbook stops at the first machine, and restarts nothing, after %s", async (_, mistake, text) => {
    onTestFinished(restoreSettings);
    const before = await pids();
    await onAll(mistake);
    const outcome = await atDesk(playbook);
    expect(outcome).toMatchObject({ code: 1, stderr: expect.stringContaining(text) });
    expect(await pids()).toEqual(before);
    expect(await onAll("ls /var/lib/quorate")).toEqual(["data\n", "data\n", "data\n"]);
  });

  /** All machines get the setting. The playbook must restart only m1, and must work again after the repair. */
  async function expectStopAtFirstMachine(setting: string): Promise<void> {
    onTestFinished(restoreSettings);
    await onAll(`echo ${setting} >> ${settings}`);
    const before = await pids();
    const outcome = await atDesk(playbook);
    expect(outcome).toMatchObject({ code: 1, stderr: expect.stringContaining("10.0.0.1:2379") });
    expect((await pids()).map((pid, at) => pid === before[at])).toEqual([false, true, true]);
    expect(await atDesk("quoratectl put k v")).toMatchObject({ code: 0 });
    // A playbook without the last step stops at its next gate.
    expect(await atDesk("quoratectl member status --can-stop m2")).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("m1 refuses this client at 10.0.0.1:2379"),
    });
    await restoreSettings();
    expect(await atDesk(playbook)).toMatchObject({ code: 0, stdout: expect.not.stringContaining("Healthy voters") });
  }

  test("the playbook stops at the first machine if a listen URL on loopback locks the clients out", async () => {
    await expectStopAtFirstMachine("ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:2379");
  });

  test("three timers that fire together restart one member at a time under their lock, and no write fails", async () => {
    for (const other of machines.slice(1))
      for (const path of ["/root/alice", "/root/.profile"]) await machines[0].copyTo(other, path);
    const before = await pids();
    await underLoad(async () => {
      await Promise.all(
        machines.map(({ name, address }, at) =>
          machines[at].run(timerScript.replace("m1", name).replace("10.0.0.1", address)),
        ),
      );
    });
    for (const [at, pid] of (await pids()).entries()) expect(pid).not.toBe(before[at]);
    // The machines share the clock of their kernel.
    const outages = await onAll(
      "for at in ActiveExit ActiveEnter; do systemctl show -P ${at}TimestampMonotonic quorate; done",
    );
    const times = outages.map((text) => text.trim().split("\n").map(Number)).sort(([a], [b]) => a - b);
    expect(times.flat()).toEqual(times.flat().sort((a, b) => a - b));
  });

  test("after apt has replaced a library, needrestart restarts the backup agent, and only lists the member", async () => {
    const [m1] = machines;
    onTestFinished(() => m1.run("systemctl stop quorate-backup; apt-get purge -y needrestart"));
    const [target, agentSettings, issue, start, check] = blocksOf("backup.md", "Run the agent");
    const follow = until(`journalctl -u quorate-backup | grep -q "${follows}"`);
    await m1.run(target, write("/etc/quorate/backup.env", agentSettings), issue, start, follow);
    await m1.run("apt-get install -y needrestart");
    const bothPids = async () => (await m1.run("systemctl show -P MainPID quorate quorate-backup")).split(/\s+/, 2);
    const patch = "NEEDRESTART_MODE=a apt-get install -y --reinstall libatomic1 2>&1";
    const [ofMember, ofAgent] = await bothPids();
    expect(await m1.run(patch)).toMatch(/restarts being deferred:[^]*systemctl restart quorate\.service/);
    expect(await bothPids()).toEqual([ofMember, expect.not.stringMatching(`^(${ofAgent}|0)$`)]);
    expect(await m1.run("quoratectl put after-patch v", check)).toContain("the cluster had the same keys");
    // Without the override, the same patch restarts the member.
    const override = "/etc/needrestart/conf.d/quorate.conf";
    await m1.run(`mv ${override} /root`, patch, `mv /root/quorate.conf ${override}`);
    expect((await bothPids())[0]).not.toBe(ofMember);
    await m1.run("quoratectl member status --wait 1m");
  });

  test("doctor's first step for a member that exits at each start shows the cause", async () => {
    const [m1, , m3] = machines;
    onTestFinished(async () => {
      await restoreSettings();
      await m3.run(until("systemctl restart quorate"));
      await m1.run("quoratectl member status --wait 1m");
    });
    await m3.run(`echo ETCD_MAX_WALS=plenty >> ${settings}`, "! systemctl restart quorate");
    const { findings } = JSON.parse((await m1.try("quoratectl doctor -w json")).stdout);
    const [first] = findings.find(({ code }) => code === "member-dead").steps;
    expect(first.on).toBe("m3");
    expect(await m3.run(first.command)).toContain("plenty");
  });

  test("the check reads drop-ins, and takes no variable of the shell for one of the unit", async () => {
    onTestFinished(restoreSettings);
    const [m1] = machines;
    await m1.run(`sed -i /^QUORATE_CLUSTER_KEY/d ${settings}`, 'test -n "$QUORATE_CLUSTER_KEY"');
    expect(await m1.try("quorate check")).toMatchObject({ code: 1, stderr: expect.stringContaining("--cluster-key") });
    const dropIn = "[Service]\nEnvironment=QUORATE_CLUSTER_KEY=/etc/quorate/cluster.pem";
    await m1.run(write("/etc/systemd/system/quorate.service.d/time.conf", dropIn));
    expect((await m1.try("quorate check")).stderr).toContain("run `systemctl daemon-reload`");
    expect(await m1.run("systemctl daemon-reload; quorate check")).toContain("OK");
  });

  test.each(environmentFiles)(
    "systemd reads an environment file with %s as the check does",
    async (_, text, variables) => {
      const shown = await machines[0].run(
        `echo ${Buffer.from(text).toString("base64")} | base64 -d > /run/test.env`,
        "systemd-run --quiet -p Type=oneshot -p EnvironmentFile=/run/test.env sh -c 'env -0 > /run/shown'; cat /run/shown",
      );
      const pairs = shown.split("\0").flatMap((one) => (/^[ABC]=/.test(one) ? [[one[0], one.slice(2)]] : []));
      expect(Object.fromEntries(pairs)).toEqual(variables);
    },
  );

  test("three bare restarts with a typo in the data directory keep the quorum and each write", async () => {
    await underLoad(async () => {
      for (const machine of machines) {
        await machine.run(typo, "systemctl restart quorate");
        expect(await machines[0].run("quoratectl member list")).not.toMatch(/unstarted|true$/m);
      }
    });
    expect(await machines[0].run("quoratectl get k")).toBe("k\nv\n");
    await onAll(`cp -p ${settings} /root`);
    for (const journal of await onAll("journalctl -u quorate")) expect(journal).not.toContain("quorate recover");
  });

  test("a restart with the key of another cluster fails, and its error has the priority of one", async () => {
    const [m1] = machines;
    await m1.run(startTimeout(8), "install -m 600 -o quorate other.pem /etc/quorate/cluster.pem");
    expect(await m1.try("systemctl restart quorate")).toMatchObject({ code: 1 });
    const errors = await m1.run("journalctl -u quorate -p err -o cat");
    expect(errors).toMatch(/^Error: this machine cannot call the others\n.*give it the cluster key/m);
    expect(errors).not.toContain("Phase");
    expect(await m1.run("journalctl -u quorate -o cat")).toMatch(/^Phase: opening\.$/m);
    await restoreSettings();
    await m1.run(`echo ETCD_LOG_FORMAT=json >> ${settings}`, "systemctl restart quorate");
    const [line] = (await m1.run(`journalctl -u quorate -o json | grep "${serves}"`)).split("\n");
    expect(JSON.parse(line)).toMatchObject({ PRIORITY: "6", MESSAGE: expect.stringMatching(/^\{"level":"info"/) });
    await restoreSettings();
  });

  test("a long join goes on in the same process when the time of its start is up", async () => {
    onTestFinished(restoreSettings);
    const [m1, , m3] = machines;
    await m1.run("for n in $(seq 20); do head -c 750000 /dev/urandom | base64 | quoratectl put large/$n; done");
    await m3.run(startTimeout(5), "systemctl stop quorate; rm -r /var/lib/quorate/dtaa");
    await host.run("tc qdisc add dev m3 root tbf rate 8mbit burst 64kb latency 200ms");
    expect(await m3.try("systemctl start quorate")).toMatchObject({ code: 1, stderr: expect.stringContaining("time") });
    const process = "systemctl show -p MainPID -p NRestarts quorate";
    const before = await m3.run(process);
    await m3.run(startTimeout(90), "systemctl start quorate");
    expect(await m3.run(process)).toBe(before);
    await host.run("tc qdisc del dev m3 root");
    expect(
      await m1.run("ETCDCTL_ENDPOINTS=10.0.0.3:2379 quoratectl get --prefix --keys-only large/ | grep -c large"),
    ).toBe("20\n");
  });

  test("after a stop of all members, each start succeeds in turn, also while the other machines are silent", async () => {
    const [m1, m2, m3] = machines;
    await onAll("systemctl stop quorate");
    await host.run("ip link set m2 down; ip link set m3 down");
    await m1.run("systemctl start quorate");
    await host.run("ip link set m2 up; ip link set m3 up");
    for (const machine of [m2, m3]) await machine.run("systemctl start quorate");
    expect(await m1.run("quoratectl member status --wait 1m > /dev/null; quoratectl get k")).toBe("k\nv\n");
  });

  // The cluster key excludes this setting, so the machines get another cluster.
  test("with own certificates, the playbook stops at the first machine if a wrong CA locks the clients out", async () => {
    await onAll("systemctl stop quorate");
    await host.run(issueCertificates);
    await Promise.all(
      machines.map((machine) =>
        machine.run(
          member(withOwnCertificates(machine)),
          `chown quorate /etc/quorate/*.pem /etc/quorate/member.key; cp -p ${settings} /root`,
          "systemctl start quorate",
        ),
      ),
    );
    expect(await atDesk("quoratectl member status --wait 1m")).toMatchObject({ code: 0 });
    await expectStopAtFirstMachine("ETCD_TRUSTED_CA_FILE=/etc/quorate/other-ca.pem");
  });
});
