/** The life of one cluster on five machines, with host names, the cluster key and users. The command line never changes. */
import { execFileSync } from "node:child_process";
import { copyFileSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ownBinary, type Program, realBinary, Scope, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork, type Machine, OwnNetwork } from "../support/own-network.ts";

const [quorate, quoratectl, quorateutl] = (["quorate", "quoratectl", "quorateutl"] as const).map(ownBinary);
const etcdctl = realBinary("etcdctl-3.6") ?? "";
const line = ["--peers", "a,b,c", "--cluster-key", "cluster.pem"];

const scope = new Scope();
const network = new OwnNetwork(scope);
const machines: Record<string, Machine> = {};
const running: Record<string, Program> = {};
afterAll(() => scope.close());

async function succeed(...command: string[]): Promise<string> {
  const { code, stdout, stderr } = await machines.desk.run(...command);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

const at = (name: string, port = 2379) => [
  `--endpoints=${name}:${port}`,
  "--dial-timeout=30s",
  "--command-timeout=30s",
];
const asRoot = (name: string, ...args: string[]) =>
  succeed(quoratectl, ...at(name), "--cluster-key=cluster.pem", ...args);
const valueAt = async (name: string) => (await asRoot(name, "get", "k", "--print-value-only")).trim();
const membersAt = async (name: string) =>
  Object.fromEntries(
    [...(await asRoot(name, "member", "list")).matchAll(/^(\w+), started, (\w+), /gm)].map(([, id, one]) => [one, id]),
  );
const key = (verb: string, ...args: string[]) => succeed(quorateutl, "cluster-key", verb, "cluster.pem", ...args);
const filesOf = (folder: string) => [
  `--cacert=${folder}/ca.pem`,
  `--cert=${folder}/cert.pem`,
  `--key=${folder}/key.pem`,
];
const dataOf = (name: string) => join(machines[name].home, `${name}.etcd`);
const copyKeyTo = (name: string) =>
  copyFileSync(join(machines.desk.home, "cluster.pem"), join(machines[name].home, "cluster.pem"));

const doctor = async () =>
  (await machines.desk.run(quoratectl, "--endpoints=a:2379", "--cluster-key=cluster.pem", "doctor")).stdout;

const serve = /ready to serve client requests/;
const wait = /waits for its cluster/;
const all = (names: string, text: RegExp) =>
  Promise.all(names.split("").map((name) => running[name].waitForOutput(text, 90_000)));
const kill = (names: string) => Promise.all(names.split("").map((name) => running[name].kill()));

async function start(names: string, until: RegExp): Promise<void> {
  for (const name of names) running[name] = machines[name].spawn(quorate, "start", ...line);
  await all(names, until);
}

describe.runIf(canHaveOwnNetwork && etcdctl !== "")("one line", { timeout: 180_000 }, () => {
  beforeAll(async () => {
    for (const name of ["desk", "a", "b", "c", "d"]) machines[name] = await network.add(name);
    await key("new");
    await key("issue", "--user=root", "--out=root");
    await succeed(quorateutl, "cluster-key", "new", "foreign.pem");
    for (const name of "abcd") copyKeyTo(name);
    await start("abc", wait);
  }, 120_000);

  const strangers = [
    [["--cluster-key=foreign.pem"], /cluster key of another cluster/],
    [["--peer-auto-tls", "--peer-cert-file=root/cert.pem", "--peer-key-file=root/key.pem"], /certificate/],
    [["--peer-auto-tls"], /certificate/],
    [["--insecure"], /TLS/],
  ] as const;

  async function expectStrangersRefused(...command: string[]): Promise<void> {
    for (const [flags, cause] of strangers) {
      const outcome = await machines.desk.run(quorate, ...command, "--peers=a,b,c", ...flags);
      expect.soft(outcome).toMatchObject({ code: 1, stderr: expect.stringMatching(cause) });
    }
  }

  test("only the key bootstraps the cluster", async () => {
    expect(await doctor()).toMatch(/waits for its cluster.*quorate\s+init/s);
    await expectStrangersRefused("init", "--timeout=0s");
    expect(await succeed(quorate, "init", ...line)).toMatch(/Bootstrapped.*https:\/\/a:2380 +https:\/\/a:2379/s);
    await asRoot("a", "put", "k", "first");
  });

  test("etcdctl acts as the user of its certificate, and the clients of a proxy do not", async () => {
    const root = (words: string) => succeed(etcdctl, ...at("b"), ...filesOf("root"), ...words.split(" "));
    for (const words of [
      "user add root:secret",
      "user grant-role root root",
      "user add app --no-password",
      "auth enable",
    ])
      await root(words);
    await key("issue", "--user=app", "--out=app");
    expect((await machines.desk.run(quoratectl, ...at("b"), "--credentials=app", "get", "k")).stderr).toContain(
      "permission denied",
    );
    expect(
      (await machines.desk.run(quoratectl, "--endpoints=b:2379", "--cacert=app/ca.pem", "get", "k")).stderr,
    ).toContain("certificate required");
    expect((await machines.a.run(quoratectl, "--cluster-key=cluster.pem", "get", "k")).stdout).toBe("k\nfirst\n");

    const proxy = machines.desk.spawn(
      quorate,
      "grpc-proxy",
      "start",
      "--endpoints=a:2379",
      "--credentials=root",
      "--insecure",
    );
    await proxy.waitForOutput(/started gRPC proxy/);
    const through = (...args: string[]) => machines.desk.run(etcdctl, ...at("127.0.0.1", 23790), ...args);
    expect(await through("--user=root:secret", "get", "k", "--consistency=s")).toEqual({
      code: 0,
      stdout: "k\nfirst\n",
      stderr: "",
    });
    for (const words of ["get k --consistency=s", "put k stolen", "user list", "watch k"])
      expect((await through(...words.split(" "))).stderr).toMatch(/user name is empty|permission denied/);
    await proxy.kill();
    const gateway = machines.desk.spawn(quorate, "gateway", "start", "--endpoints=a:2379", "--credentials=root");
    await gateway.waitForOutput(/using the members of the cluster.*c:2379/);
    expect((await through(...filesOf("root"), "get", "k")).stdout).toBe("k\nfirst\n");
    await gateway.kill();
  });

  test("only a machine with the key joins", async () => {
    for (const [flags] of strangers) {
      // A port without a certificate needs its URL.
      const urls = ["--listen-peer-urls=https://0.0.0.0:2380", "--listen-client-urls=http://0.0.0.0:2379"];
      const own = flags[0] === "--peer-auto-tls" ? urls : [];
      const stranger = machines.desk.spawn(quorate, "start", "--peers=a,b,c", ...flags, ...own);
      await stranger.waitForOutput(/waits for its cluster.*(certificate|TLS)/);
      await stranger.kill();
    }
    await start("d", serve);
    expect(Object.keys(await membersAt("d")).sort()).toEqual(["a", "b", "c", "d"]);
    expect(await asRoot("d", "member", "status")).toMatch(/^d +\w+ +spare /m);
    expect(await asRoot("d", "cluster", "set", "replace-after=10m")).toContain("replace-after=10m");
    const denied = await machines.desk.run(quoratectl, ...at("d"), "--credentials=app", "cluster", "set", "voters=1");
    expect(denied.stderr).toContain("permission denied");
  });

  test("members keep their IDs at new addresses, and one with a lost disk gets a new one", async () => {
    const before = await membersAt("a");
    for (const name of "cd") {
      await kill(name);
      machines[name].move();
      await start(name, serve);
    }
    await kill("b");
    rmSync(dataOf("b"), { recursive: true });
    await start("b", serve);
    expect(await membersAt("d")).toEqual({ ...before, b: expect.not.stringMatching(before.b) });
    expect(await asRoot("a", "member", "status")).toMatch(/^b +\w+ +voter .*^d +\w+ +spare /ms);
    expect(await valueAt("b")).toBe("first");
  });

  test("a rotation fails no write, and takes the access from a removed machine and from old credentials", async () => {
    await asRoot("a", "member", "apply", "--remove", "d", "--yes");
    await kill("d");
    await key("issue", "--user=root", "--out=old");
    const library = join(import.meta.dirname, "../../packages/client/dist/index.mjs");
    const writer = machines.desk.spawn(
      process.execPath,
      join(import.meta.dirname, "support/steady-writer.mjs"),
      library,
      "root",
      "a:2379",
      "b:2379",
      "c:2379",
    );
    await writer.waitForOutput(/writing/);
    const watcher = machines.desk.spawn(etcdctl, ...at("a"), ...filesOf("old"), "watch", "k", "--rev=1");
    await watcher.waitForOutput(/first/);
    const loads = (name: string) => running[name].output.split("issued the certificates").length;
    for (const [step, verdict] of [
      ["trust", "safe to sign"],
      ["sign", "the old one is in use"],
      ["drop", "Nothing needs action"],
    ]) {
      await key("rotate", "--step", step);
      for (const name of "abc") {
        const before = loads(name);
        copyKeyTo(name);
        await waitFor(`${name} to load the key`, () => loads(name) > before);
      }
      expect(await doctor()).toContain(verdict);
      if (step === "trust") await key("issue", "--user=root", "--out=root");
      if (step === "sign") await succeed(etcdctl, ...at("c"), ...filesOf("old"), "get", "k");
    }
    expect(
      (
        await machines.desk.run(
          etcdctl,
          "--endpoints=a:2379",
          "--command-timeout=2s",
          ...filesOf("old"),
          "--insecure-skip-tls-verify",
          "get",
          "k",
        )
      ).code,
    ).not.toBe(0);
    expect((await machines.d.run(quorate, "init", ...line, "--timeout=0s")).code).toBe(1);
    await succeed(etcdctl, ...at("a"), ...filesOf("root"), "put", "k", "rotated");
    await writer.stop(30_000);
    const { writes, errors } = JSON.parse(writer.output.replace("writing", ""));
    expect(errors).toEqual([]);
    expect(JSON.parse(await asRoot("b", "get", "load/", "--prefix", "--limit=1", "-w", "json")).count).toBe(writes);
    expect(watcher.output).not.toContain("rotated");
    await watcher.kill();
  });

  test("only the key recovers from the loss of two, which return later and keep their old data", async () => {
    await kill("bc");
    await expectStrangersRefused("recover", "--yes");
    const [advised = ""] = /(?<=quorate )recover --peers .*/.exec(await doctor()) ?? [];
    expect(await machines.a.run(quorate, ...advised.split(" "), "--yes")).toMatchObject({ code: 0 });
    await asRoot("a", "put", "k", "recovered");
    await start("bc", serve);
    for (const name of "bc") expect([await valueAt(name), readdirSync(dataOf(name)).length]).toEqual(["recovered", 2]);
    expect(await doctor()).toContain("b.etcd/member.aside-");
  });

  test("after the loss of all disks, the machines wait for a backup", async () => {
    await asRoot("a", "snapshot", "save", "backup.db");
    await kill("abc");
    for (const name of "abc") rmSync(dataOf(name), { recursive: true });
    await start("abc", wait);
    await succeed(quorate, "init", ...line, "--from", "backup.db");
    expect(await valueAt("c")).toBe("recovered");
    expect(await asRoot("c", "auth", "status")).toContain("true");
  });

  test("the cluster starts after a sleep of two years", async () => {
    await kill("abc");
    const library = execFileSync("faketime", ["-m", "now", "printenv", "LD_PRELOAD"]).toString().trim();
    network.env = { LD_PRELOAD: library, FAKETIME: "+2y", FAKETIME_DONT_FAKE_MONOTONIC: "1", NO_FAKE_STAT: "1" };
    await start("abc", serve);
    expect(Date.parse(running.a.logLines()[0].ts) - Date.now()).toBeGreaterThan(700 * 24 * 3_600_000);
    expect(await succeed(quoratectl, ...at("b"), "--credentials=root", "get", "k")).toBe("k\nrecovered\n");
  });
});
