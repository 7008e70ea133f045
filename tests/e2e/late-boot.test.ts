/** Machines with the cluster key start before their address, their host name or their volume is right. */
import { appendFileSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ownBinary, type Program, Scope } from "../support/index.ts";
import { canHaveOwnNetwork, type Machine, OwnNetwork } from "../support/own-network.ts";

const [quorate, quoratectl, quorateutl] = (["quorate", "quoratectl", "quorateutl"] as const).map(ownBinary);
const scope = new Scope();
const keyFile = join(scope.dir("key"), "cluster.pem");
const key = `--cluster-key=${keyFile}`;
const addresses = { a: "192.0.2.2", b: "192.0.2.3", c: "192.0.2.4" };
const line = ["--peers", addresses.a, addresses.b, key, `--peers=${addresses.c}`];
const machines: Record<string, Machine> = {};
const running: Record<string, Program> = {};
afterAll(() => scope.close());

async function run(name: string, ...command: string[]): Promise<string> {
  const { code, stdout, stderr } = await machines[name].run(...command);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

const each = (names: string, act: (name: string) => Promise<unknown>) => Promise.all(names.split("").map(act));
const sh = (names: string, script: string) =>
  each(names, (name) => run(name, "sh", "-ec", `NAME=${name} ADDRESS=${addresses[name]}; ${script}`));
const until = (names: string, text: RegExp) => each(names, (name) => running[name].waitForOutput(text, 60_000));
const kill = (names: string) => each(names, (name) => running[name].kill());
const ctl = (host: string, ...args: string[]) =>
  run("desk", quoratectl, `--endpoints=${host}:2379`, key, "--dial-timeout=60s", "--command-timeout=60s", ...args);
const members = () => ctl(addresses.a, "member", "list");

function start(names: string, folder = "work", ...flags: string[]): void {
  for (const name of names)
    running[name] = machines[name].spawn("env", "-C", folder, quorate, "start", ...line, ...flags);
}

const serves = /ready to serve client requests/;
const servesAgain = /starts again[^]*ready to serve client requests/;
const holdLock = "echo locked; exec sleep 120";
const addAddress = "ip address add $ADDRESS/24 dev eth0";

describe.runIf(canHaveOwnNetwork)("a late boot", { timeout: 180_000 }, () => {
  let founded = "";
  async function expectSameCluster(): Promise<void> {
    expect(await ctl(addresses.c, "get", "k")).toBe("k\nv\n");
    expect(await members()).toBe(founded);
  }

  beforeAll(async () => {
    const network = new OwnNetwork(scope);
    for (const name of ["desk", "a", "b", "c"]) machines[name] = await network.add(name);
    await run("desk", quorateutl, "cluster-key", "new", keyFile);
    // The default route leads to this bridge, and ends there.
    const bridge = "ip link add docker0 type veth peer name end; ip link set end up; ip link set docker0 up";
    await sh(
      "abc",
      `${bridge}; ip address add 172.17.0.1/16 dev docker0; ip route add default dev docker0; mkdir work`,
    );
  });

  test("an empty machine waits for its address, and is bootstrapped under its final host name", async () => {
    await sh("c", "ip address flush eth0; hostname booting");
    start("abc");
    await until("c", /waits for its cluster/);
    expect(running.c.output).not.toContain("172.17.0.1");
    await sh("c", `hostname c; ${addAddress}`);
    await run("desk", quorate, "init", ...line);
    await ctl(addresses.a, "put", "k", "v");
    founded = await members();
    expect(founded).toContain(`c, https://${addresses.c}:2380, https://${addresses.c}:2379`);
  });

  test("members that start before their addresses never use a bridge, and serve when the addresses come", async () => {
    await kill("abc");
    await sh("abc", "ip address flush eth0");
    start("abc");
    await until("abc", /serving peer traffic|does not have the stored address/);
    await sh("abc", addAddress);
    for (const { output } of Object.values(running)) expect(output).not.toContain("172.17.0.1");
    await until("abc", servesAgain);
    await expectSameCluster();
  });

  test("members keep their data and their names under new host names, and name it in another working directory", async () => {
    await kill("abc");
    await sh("ab", "hostname $NAME.lan");
    await sh("c", "hostname other");
    start("a");
    start("bc", ".");
    await each("bc", async (name) => {
      const [, path] = await running[name].waitForOutput(/with that data, add --data-dir ([^;]+)/, 60_000);
      start(name, ".", "--data-dir", path);
    });
    await until("abc", /ready to serve client requests|waits for its cluster/);
    for (const { output } of Object.values(running)) expect(output).not.toContain("quorate init");
    await expectSameCluster();
  });

  test("a renamed machine whose database is in use names that directory, and starts from it afterwards", async () => {
    await kill("c");
    await sh("c", "hostname third");
    const tool = machines["c"].spawn("flock", "--no-fork", "work/c.etcd/member/snap/db", "sh", "-c", holdLock);
    await tool.waitForOutput(/locked/);
    start("c");
    await until("c", /c\.etcd is in use by another process|waits for its cluster|ready to serve/);
    expect(running["c"].output).toContain("c.etcd is in use by another process");
    await tool.kill();
    start("c");
    await until("c", serves);
    await expectSameCluster();
  });

  test("a machine with two directories that may be its own names both, and starts with --data-dir", async () => {
    await kill("a");
    await sh("a", "mkdir -p work/a.lan.example.etcd/member/snap; touch work/a.lan.example.etcd/member/snap/db");
    start("a");
    await until("a", /a\.etcd and \S+a\.lan\.example\.etcd each hold a member.*set --data-dir/);
    start("a", "work", "--data-dir=a.etcd");
    await until("a", serves);
    expect(await members()).toBe(founded);
    await sh("a", "rm -r work/a.lan.example.etcd");
  });

  test("machines that start before their volumes take directory and name from them", async () => {
    await kill("abc");
    await sh("abc", "mv work volume; mkdir work");
    start("abc");
    await until("abc", /waits for its cluster/);
    await sh("abc", "mount --bind volume work");
    await until("abc", serves);
    await expectSameCluster();
  });

  test("a member waits for the volume of its separate log", async () => {
    await running.c.stop();
    await sh("c", "mkdir -p log volume/log; mv volume/c.etcd/member/wal volume/log/wal");
    start("c", "work", "--wal-dir=../log/wal");
    await until("c", /waits for its cluster.*mount its volume/);
    await sh("c", "mount --bind volume/log log");
    await until("c", serves);
    await expectSameCluster();
  });

  test("a running member follows its address, and returns to the listed one", async () => {
    await sh("c", "ip address flush eth0; ip address add 192.0.2.99/24 dev eth0");
    await until("c", /recorded the new peer URLs|updated member.*192.0.2.99/);
    expect(await ctl("192.0.2.99", "member", "list")).toContain("c, https://192.0.2.99:2380");
    await sh("c", addAddress);
    await expect.poll(members, { timeout: 60_000, interval: 2000 }).toBe(founded);
  });

  test("a member that has joined before its volume came changes no file there, and starts again from it", async () => {
    await kill("b");
    await sh("b", "umount work; hostname b");
    start("b");
    await until("b", serves);
    const volume = join(machines.b.home, "volume/b.etcd");
    const files = () =>
      readdirSync(volume, { recursive: true }).map((name) => [name, statSync(join(volume, name)).mtimeMs]);
    const before = files();
    // The lock ends the next start, which would be free to change the files.
    const lock = machines.b.spawn("flock", "--no-fork", volume, "sh", "-c", "echo locked; exec sleep 600");
    await lock.waitForOutput(/locked/);
    await sh("b", "mount --bind volume/b.etcd work/b.etcd");
    await until("b", /starts again[^]*in use by another process/);
    expect(files()).toEqual(before);
    await lock.kill();
    start("b");
    await until("b", serves);
    expect(await ctl(addresses.b, "get", "k")).toBe("k\nv\n");
  });

  test("a member does not go on with a copy of its files that takes their place while it runs", async () => {
    await sh("b", "cp -a work/b.etcd stale || true; mount --bind stale work/b.etcd");
    await until("b", /A copy of its files has taken their place/);
    await kill("b");
    await sh("b", "umount work/b.etcd");
    start("b");
    await until("b", serves);
  });

  test("a new machine joins when DNS learns its seed peers, and takes no entry that only begins like its name", async () => {
    await run("desk", "hostname", "etcd.dc4");
    const late = machines.desk.spawn(quorate, "start", "--peers=etcd.dc1,etcd.dc2", key);
    await late.waitForOutput(/does not know its address/, 60_000);
    appendFileSync(join(machines.desk.home, "../hosts"), `${addresses.a} etcd.dc1\n`);
    await late.waitForOutput(serves, 60_000);
    expect(await members()).toContain("etcd.dc4, https://192.0.2.1:2380");
    await late.kill();
  });

  test("all members return like containers, with new host names and addresses under one DNS name", async () => {
    await kill("abc");
    await sh("abc", "hostname pod-$NAME; ip address flush eth0; ip address add $ADDRESS'0'/24 dev eth0");
    for (const name of "abc") {
      const flags = ["--peers=all", key, ...(name === "c" ? ["--wal-dir=../log/wal"] : [])];
      appendFileSync(join(machines.desk.home, "../hosts"), `${addresses[name]}0 all\n`);
      running[name] = machines[name].spawn("env", "-C", "work", quorate, "start", ...flags);
    }
    await until("abc", serves);
    const moved = async () => (await ctl("all", "member", "list")).match(/ [abc], \S+0:2380/g);
    await expect.poll(moved, { timeout: 60_000, interval: 2000 }).toHaveLength(3);
    expect(await ctl("all", "get", "k")).toBe("k\nv\n");
  });
});
