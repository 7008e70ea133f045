/** The installed package on three minimal Debian machines, with the commands of the manual. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { blocksOf, documentedSettings, forMember } from "../e2e/support/machines.ts";
import { environmentFiles } from "../../packages/cli/src/testing/environment-files.ts";
import { repositoryRoot, Scope } from "../support/index.ts";
import { bootDebianMachines, type DebianMachines } from "./debian-machines.ts";
import { canBootDebian } from "./debian-root.ts";
import { member, serves, until, waits, write } from "./systemd.ts";

const timeout = 900_000;
const scope = new Scope();
let machines: DebianMachines["machines"];
let host: DebianMachines["host"];

const settings = "/etc/quorate/member.env";
const [playbook] = blocksOf("systemd.md", "Restart all members");
const onAll = (...lines: string[]) => Promise.all(machines.map((machine) => machine.run(...lines)));
const pids = () => onAll("systemctl show -P MainPID quorate");
const typo = `sed -i s,/quorate/data,/quorate/dtaa, ${settings}`;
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
});
