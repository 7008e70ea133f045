/** Runs the README's lines for real machines from the archive, on machines whose root has a shell and no Node. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { repositoryRoot, Scope, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork, type Machine, OwnNetwork } from "../support/own-network.ts";
import { downloadNode, run } from "./install.ts";

const firstBlock = (page: string, heading: string): string =>
  /```sh\n(.*?)```/s.exec(readFileSync(join(repositoryRoot, page), "utf8").split(`## ${heading}`)[1])[1];
const [newKey, start, init, put] = firstBlock("README.md", "On real machines")
  .split("\n")
  .map((line) => line.replace(/ *#.*/, ""));
const patient = { timeoutMs: 120_000 };

describe.runIf(canHaveOwnNetwork)("the first hour", { timeout: 300_000 }, () => {
  const scope = new Scope();
  const machines: Record<string, Machine> = {};
  let root = "";
  afterAll(() => scope.close());

  const inRoot = (line: string): string[] => [
    "chroot",
    root,
    "/bin/sh",
    "-c",
    `export PATH=/usr/local/bin:/bin HOME=/ ETCDCTL_DIAL_TIMEOUT=20s; ${line}`,
  ];
  const spawn = (name: string, line: string) => machines[name].spawn(...inRoot(`exec ${line}`));
  async function said(name: string, line: string, exitCode = 0): Promise<string> {
    const { code, stdout, stderr } = await machines[name].run(...inRoot(line));
    expect(code, `${line}\n${stdout}${stderr}`).toBe(exitCode);
    return stdout + stderr;
  }

  beforeAll(async () => {
    root = scope.dir("root");
    // `npm run dist` would also remove old chunks, which the programs of other tests may still load.
    const outfile = join(scope.dir(), "archive.mjs");
    await build({
      entryPoints: [join(repositoryRoot, "scripts/packing/archive.ts")],
      outfile,
      bundle: true,
      platform: "node",
      format: "esm",
    });
    const node = await downloadNode(scope);
    const archive = (await run(root, process.execPath, outfile, repositoryRoot, root, `--node=${node}`)).trim();
    for (const folder of ["dev", "etc", "tmp", "usr/local/bin"]) mkdirSync(join(root, folder), { recursive: true });
    // The other lines prepare for systemd, and run in tests/containers.
    const install = /^sha256sum.*?^ln [^\n]*/ms
      .exec(firstBlock("docs/install.md", "On servers without Node"))[0]
      .replaceAll(/quorate-\S+\.tar\.gz/g, basename(archive));
    await run(root, "sh", "-ec", install.replaceAll(/(?<=^| )\//gm, "./").replace("ln -sf", "ln -sfr"));
    const tools = ["/bin/sh", "/bin/readlink"];
    const libraries = execFileSync("ldd", [join(node, "bin/node"), ...tools], { encoding: "utf8" }).match(
      /\/\S+(?= \()/g,
    );
    for (const path of new Set([...tools, ...libraries])) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      cpSync(realpathSync(path), join(root, path));
    }
    writeFileSync(join(root, "dev/null"), "");
    const network = new OwnNetwork(scope);
    for (const name of ["a", "b", "c", "desk"]) machines[name] = await network.add(name);
    writeFileSync(join(root, "etc/hosts"), (await machines["a"].run("cat", "/etc/hosts")).stdout);
  }, 300_000);

  test("the lines of the README bootstrap a cluster and write to it, and a put before init says why it waits", async () => {
    await said("desk", newKey);
    const members = ["a", "b", "c"].map((name) =>
      spawn(name, `${start} --data-dir /${name} --quota-backend-bytes 16000000`),
    );
    for (const member of members) await member.waitForOutput(/waits for its cluster/, patient.timeoutMs);
    await waitFor("the reason", async () => /not ready: .*quorate init/.test(await said("desk", put, 1)), patient);
    expect(await said("desk", `${init} --timeout 1m`)).toContain("compact-near-quota=off");
    expect(await said("desk", `${put} --command-timeout 1m`)).toBe("OK\n");
  });

  const variables = "QUORATE_PEERS=a,b,c QUORATE_CLUSTER_KEY=cluster.pem ETCDCTL_COMMAND_TIMEOUT=1m";

  test("the variables of a member serve quoratectl, which refuses another cluster on its own machine", async () => {
    expect(await said("a", "quoratectl get greeting", 1)).toContain("set QUORATE_CLUSTER_KEY");
    for (const name of ["a", "desk"])
      expect(await said(name, `${variables} quoratectl get greeting`)).toBe("greeting\nhello\n");
    const local = spawn("desk", "quorate --data-dir /local");
    await local.waitForOutput(/ready to serve/, patient.timeoutMs);
    const refusal = await said("desk", `${variables} quoratectl del greeting`, 1);
    const [, named, near] = /with (--peers \S+), or with (--endpoints \S+)\./.exec(refusal);
    expect(await said("desk", `${variables} quoratectl get greeting ${named}`)).toBe("greeting\nhello\n");
    expect(await said("desk", `${variables} quoratectl get greeting ${near}`)).toBe("");
    await said("desk", `${variables} quoratectl version`);
    await local.stop();
    const drop = (verb: string) =>
      machines["desk"].run("sh", "-c", `iptables ${verb} INPUT -p tcp --dport 2379 -j DROP`);
    await drop("-A");
    await said("desk", `${variables} ETCDCTL_DIAL_TIMEOUT=1s ETCDCTL_COMMAND_TIMEOUT=3s quoratectl del greeting`, 1);
    await drop("-D");
  });

  test("a health check with the variables fails while the member of its machine is down, even if they do not list it", async () => {
    const refuse = (verb: string) =>
      machines["a"].run("sh", "-c", `iptables ${verb} INPUT -p tcp --dport 2379 -j REJECT`);
    await refuse("-A");
    const line = `${variables} QUORATE_PEERS=b ETCDCTL_DIAL_TIMEOUT=5s ETCDCTL_COMMAND_TIMEOUT=5s quoratectl endpoint health`;
    expect(await said("a", line, 1)).toContain("https://a:2379 is unhealthy");
    await refuse("-D");
  });

  test("overwrites of one key never fill the quota of a new cluster", async () => {
    writeFileSync(join(root, "value"), "v".repeat(800_000));
    await said("a", "quorateutl cluster-key issue cluster.pem --user app --out app");
    for (let count = 0; count < 22; count++)
      await said("a", "quoratectl --credentials app --command-timeout 1m put large <value");
  });

  test("behind NAT, one setting is enough, and init and quoratectl find the ports from the same list", async () => {
    const nat = "ip route add 198.51.100.7 dev eth0; iptables -t nat -A OUTPUT -d 198.51.100.7 -j DNAT --to 192.0.2.4";
    expect(await machines["desk"].run("sh", "-ec", nat)).toMatchObject({ code: 0 });
    const urls =
      "initial-advertise-peer-urls: http://198.51.100.7:2380\nadvertise-client-urls: http://198.51.100.7:4001";
    writeFileSync(join(root, "nat.yaml"), `peers:\n  - 198.51.100.7\ninsecure: yes\ndata-dir: /nat\n${urls}\n`);
    await spawn("desk", "quorate start --config-file nat.yaml").waitForOutput(
      /waits for its cluster/,
      patient.timeoutMs,
    );
    expect(await said("desk", "quoratectl --endpoints 198.51.100.7:4001 put k v", 1)).toContain("not ready: ");
    expect(await said("desk", "QUORATE_PEERS=a,b,c quorate init --config-file nat.yaml --timeout 1m")).toContain(
      "Bootstrapped cluster",
    );
    await waitFor("a put", () => said("desk", "quoratectl --peers 198.51.100.7 put k v"), patient);
  });

  test("a member without a key does not listen at all addresses while its private address is missing", async () => {
    const line =
      "quorate start --insecure --peers 10.9.0.1 --data-dir /late --initial-advertise-peer-urls http://10.9.0.1:5380";
    const member = spawn("desk", line);
    await member.waitForOutput(/behind NAT, add --listen-peer-urls http:\/\/0.0.0.0:5380/, patient.timeoutMs);
    await member.waitForOutput(/cannot assign|EADDRNOTAVAIL|waits for/, patient.timeoutMs);
    expect((await machines["desk"].run("ss", "-ltn")).stdout).not.toContain("0.0.0.0:5380");
  });

  test("quorate answers help and version, and names the command for a typo", async () => {
    expect(await said("desk", "quorate version; quorate help; quorate help init")).toMatch(
      /Quorate Version.*Usage:\n\n +quorate start.*init - /s,
    );
    expect(await said("desk", "quorate strat", 1)).toContain("Did you mean `quorate start`?");
  });
});
