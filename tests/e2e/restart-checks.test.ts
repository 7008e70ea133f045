/** `quorate check` and the report of a start, without systemd. tests/containers has them with the unit. */
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Certificates } from "@quorate/platform/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import { freePorts, ownBinary, realBinary, runProgram, ServerCluster, waitFor } from "../support/index.ts";

const long = { timeout: 120_000 };
const check = (args: readonly string[], options = {}) => runProgram(ownBinary("quorate"), ["check", ...args], options);
const fails = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });

describe.runIf(process.platform === "linux")("quorate check", long, () => {
  test.for(["quorate", "etcd-3.6"])(
    "passes next to a busy member of %s, and notices another directory",
    async (program, { skip }) => {
      if (program !== "quorate" && realBinary(program) === undefined) skip();
      const scope = scopeOfTest();
      const [m1, m2] = (await ServerCluster.start(scope, { program, members: 2 })).members;
      const keys = clientOfTest({ endpoints: [m1.clientUrl], timeoutMs: 30_000 }).keyspace("");
      let isBusy = true;
      const writing = (async () => {
        for (let n = 0; isBusy; n++) await keys.put(`k${n % 500}`, "v".repeat(2000));
      })();
      for (let round = 0; round < 5; round++)
        expect(await check(m1.flags)).toMatchObject({ code: 0, stderr: expect.not.stringContaining("Error") });
      isBusy = false;
      await writing;

      const typo = join(scope.dir(), "typo");
      expect(await check([...m1.flags, `--data-dir=${typo}`])).toMatchObject(fails(`runs from ${m1.dataDir}`));
      expect(existsSync(typo)).toBe(false);
      expect(await check([...m1.flags, `--data-dir=${m2.dataDir}`])).toMatchObject(fails("has other files"));
      const taken = [...m1.flags, `--listen-metrics-urls=${m2.clientUrl}`];
      expect(await check(taken)).toMatchObject(fails("address already in use"));
      await Promise.all([m1.stop(), m2.stop()]);
      expect(await check([...m1.flags, `--data-dir=${m2.dataDir}`])).toMatchObject(fails("belongs to member"));
      expect((await check(m1.flags)).code).toBe(0);
    },
  );

  test("fails for the name of another member, as the restart does, and passes a free name", async () => {
    const [m1, m2] = (await ServerCluster.start(scopeOfTest(), { program: "quorate", members: 2 })).members;
    const refusal = "--name m2 is the name of another member; start with --name m1";
    const flags = m1.flags;
    expect(await check([...flags, "--name=m2"])).toMatchObject(fails(refusal));
    expect((await check([...flags, "--name=m3"])).code).toBe(0);
    const joinFlags = flags.filter((flag) => !flag.startsWith("--initial-cluster"));
    expect((await check(["join", m2.clientUrl, ...joinFlags, "--replace=m9"])).code).toBe(0);
    expect(await check(["join", m2.clientUrl, ...joinFlags, "--name=m2"])).toMatchObject(fails(refusal));
    const [peer, client] = await freePorts(2);
    const empty = ["start", `--peers=${m2.peerUrl}`, "--insecure", `--data-dir=${scopeOfTest().dir()}`];
    empty.push(`--listen-peer-urls=http://127.0.0.1:${peer}`, `--listen-client-urls=http://127.0.0.1:${client}`);
    expect(await check([...empty, "--name=m1"])).toMatchObject(fails(`a member named m1 runs at ${m1.peerUrl}`));
    expect((await check([...empty, "--name=m3"])).code).toBe(0);
    await m1.stop();
    m1.flags = [...flags, "--name=m2"];
    await m1.start().waitForOutput(new RegExp(refusal));
    expect((await m1.process.waitForExit()).code).toBe(1);
    m1.flags = flags;
    m1.start();
    await m1.ready();
  });

  test("fails for a quota below the database, unless the member takes writes with it or the alarm is active", async () => {
    const [m1] = (await ServerCluster.start(scopeOfTest(), { program: "quorate", members: 1 })).members;
    const ctl = (...args: string[]) => runProgram(ownBinary("quoratectl"), ["--endpoints", m1.clientUrl, ...args]);
    const keys = clientOfTest({ endpoints: [m1.clientUrl], timeoutMs: 30_000 }).keyspace("");
    const [roomy, small] = [m1.flags, [...m1.flags, "--quota-backend-bytes=2MiB"]];
    const restart = async (flags: string[]): Promise<void> => {
      await m1.stop();
      m1.flags = flags;
      await m1.start().waitForOutput(/ready to serve client/);
    };
    const warns = (text: string) => ({ code: 0, stderr: expect.stringContaining(text) });
    for (let n = 0; n < 4; n++) await keys.put(`k${n}`, "v".repeat(1_000_000));
    await restart(roomy);
    expect(await check(small)).toMatchObject(fails("would stop all writes"));
    await restart(small);
    expect(await ctl("put", "a", "b")).toMatchObject(fails("database space exceeded"));
    await restart(small);
    expect(await check(small)).toMatchObject(warns("the alarm NOSPACE stays"));

    await restart(roomy);
    await ctl("alarm", "disarm");
    const { header } = JSON.parse((await ctl("del", "--prefix", "k", "-w", "json")).stdout);
    await ctl("put", "a", "b");
    expect((await ctl("compact", "--physical", String(header.revision + 1))).code).toBe(0);
    await restart(roomy);
    expect(await check(small)).toMatchObject(warns("are in use"));
    await restart(small);
    expect((await ctl("put", "a", "c")).code).toBe(0);
  });

  test.for(["quorate", "etcd-3.6"])(
    "fails for a peer certificate that members of %s refuse, and the start is reported only with a good one",
    async (program, { skip }) => {
      if (program !== "quorate" && realBinary(program) === undefined) skip();
      const scope = scopeOfTest();
      const files = new Certificates();
      onTestFinished(() => files.remove());
      files.createCa("ca");
      files.certificate("good");
      files.certificate("other", { names: "IP:10.0.0.9" });
      const pair = (prefix: string, name: string) => [
        `--${prefix}-cert-file=${files.path(`${name}.pem`)}`,
        `--${prefix}-key-file=${files.path(`${name}.key`)}`,
      ];
      const flags = [...pair("peer", "good"), `--peer-trusted-ca-file=${files.path("ca.pem")}`];
      const cluster = await ServerCluster.create(scope, { program, members: ["quorate", program, program], flags });
      for (const member of cluster.members)
        member.flags = member.flags.map((flag) =>
          /peer-urls|cluster=/.test(flag) ? flag.replaceAll("http:", "https:") : flag,
        );
      cluster.startAll();
      await cluster.ready();
      const [m1] = cluster.members;
      const hangsUp = "closes each connection after the TLS handshake";
      expect(await check(m1.flags)).toMatchObject({ code: 0, stderr: expect.not.stringContaining("certificate") });
      expect(await check([...m1.flags, ...pair("peer-client", "other")])).toMatchObject(fails(hangsUp));
      expect(await check([...m1.flags, "--peer-cert-allowed-cn=typo"])).toMatchObject(fails("is none of typo"));

      await m1.stop();
      const started = join(scope.dir(), "started");
      for (const ending of ["pem", "key"]) files.replace(`own.${ending}`, `other.${ending}`);
      m1.flags.push(...pair("peer", "own"));
      m1.env = { QUORATE_STARTED_FILE: started };
      expect(await check(m1.flags)).toMatchObject(fails("and not for 127.0.0.1"));
      await m1.start().waitForOutput(new RegExp(`cannot call the others.*${hangsUp}`));
      expect(existsSync(started)).toBe(false);
      for (const ending of ["pem", "key"]) files.replace(`own.${ending}`, `good.${ending}`);
      await waitFor("the report", () => existsSync(started), { timeoutMs: 60_000 });
      await m1.ready();
    },
  );

  test("creates no file, and fails for each mistake that a start refuses or only warns of", async () => {
    const cwd = scopeOfTest().dir();
    const files = scopeOfTest().dir();
    const [client, peer] = await freePorts(2);
    const urls = [
      `--listen-client-urls=https://127.0.0.1:${client}`,
      `--advertise-client-urls=https://127.0.0.1:${client}`,
    ];
    const line = [
      ...urls,
      `--listen-peer-urls=http://127.0.0.1:${peer}`,
      "--auto-tls",
      "--log-outputs=log",
      "--audit-log=audit",
    ];
    const run = (more: readonly string[], env = {}) => check([...line, ...more], { cwd, env });
    const file = (name: string, content: string | Buffer): string => {
      writeFileSync(join(files, name), content);
      return join(files, name);
    };
    expect(await run(["--quota-backend-bytes", "8GiB"], { ETCD_SERVICE_HOST: "a" })).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("the data directory is empty"),
    });
    expect(await run([], { ETCD_DATADIR: "d" })).toMatchObject(fails("ETCD_DATADIR"));
    expect(await run(["--initial-cluster=other=http://a:1"])).toMatchObject(fails("couldn't find local name"));
    expect(await run(["--restored"])).toMatchObject(fails("check the path"));
    expect(await run([`--data-dir=${file("plain", "")}`])).toMatchObject(fails("--data-dir"));
    expect(await run(["--log-outputs=missing/log"])).toMatchObject(fails("no such file"));
    const pem = file("bad.pem", "text");
    expect(await run([`--cert-file=${pem}`, `--key-file=${pem}`])).toMatchObject(fails("bad.pem"));
    expect(await run([`--config-file=${file("m.yaml", "data_dir: d")}`])).toMatchObject(fails("write data-dir"));
    const utf16 = file("m.env", Buffer.from("\ufeffETCD_NAME=m1", "utf16le"));
    expect(await run([`--environment-file=${utf16}`])).toMatchObject(fails("UTF-8"));
    const latin1 = file("latin1.env", Buffer.from("# Zürich\nETCD_NAME=m1\n", "latin1"));
    expect(await run([`--environment-file=${latin1}`])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("m1"),
    });
    expect(await run(["--unit=no-such-unit"])).toMatchObject(fails("no unit no-such-unit"));
    expect((await run(["--unit=etcd", `--environment-file=${latin1}`])).code).toBe(2);
    expect(await run(["--environment-file=missing"])).toMatchObject(fails("no such file"));
    expect(await run(["--datadir=d"])).toMatchObject({ code: 2, stderr: expect.stringContaining("`--data-dir`") });
    expect(readdirSync(cwd)).toEqual([]);
  });
});

describe("the report of a start", long, () => {
  async function newMachine(name: string) {
    const scope = scopeOfTest();
    const [peer, client] = await freePorts(2);
    const cwd = scope.dir(name);
    const file = join(cwd, "started");
    const start = (scheme: string, ...flags: string[]) => {
      const urls = [
        `--listen-peer-urls=${scheme}://127.0.0.1:${peer}`,
        `--listen-client-urls=${scheme}://127.0.0.1:${client}`,
      ];
      const args = ["start", `--name=${name}`, "--data-dir=data", ...urls, ...flags];
      return scope.spawn({ name, command: ownBinary("quorate"), args, cwd, env: { QUORATE_STARTED_FILE: file } });
    };
    return { peer: `127.0.0.1:${peer}`, client: `127.0.0.1:${client}`, start, hasStarted: () => existsSync(file) };
  }

  test.for(["quorate", "etcd-3.6"])(
    "a machine that joins a cluster of %s reports no start until it serves",
    async (program, { skip }) => {
      if (program !== "quorate" && realBinary(program) === undefined) skip();
      const [m1] = (await ServerCluster.start(scopeOfTest(), { program, members: 1 })).members;
      const machine = await newMachine("m2");
      const process = machine.start("http", `--peers=${m1.peerUrl}`, "--insecure");
      await process.waitForOutput(/the start is complete when this member serves/);
      // etcd admits no machine by itself.
      if (program !== "quorate") {
        await process.waitForOutput(/waits for its cluster/);
        expect(machine.hasStarted()).toBe(false);
        const add = ["--endpoints", m1.clientUrl, "member", "add", "m2", `--peer-urls=http://${machine.peer}`];
        expect(await runProgram(ownBinary("quoratectl"), add)).toMatchObject({ code: 0 });
      }
      await waitFor("the report", machine.hasStarted, { timeoutMs: 60_000, intervalMs: 5 });
      expect((await fetch(`http://${machine.client}/readyz`)).status).toBe(200);
    },
  );

  test.each([
    ["has no key, and the other has one", false, "it requires TLS"],
    ["has a key, and the other has none", true, "it does not use TLS"],
  ])("a machine that %s reports its start only when the other one has stopped", async (_, hasKey, error) => {
    const key = join(scopeOfTest().dir(), "key.pem");
    await runProgram(ownBinary("quorateutl"), ["cluster-key", "new", key]);
    const [m1, m2] = [await newMachine("m1"), await newMachine("m2")];
    const start = (machine: typeof m1, isSecure: boolean) =>
      machine.start(
        isSecure ? "https" : "http",
        `--peers=${m1.peer},${m2.peer}`,
        isSecure ? `--cluster-key=${key}` : "--insecure",
      );
    const other = start(m1, !hasKey);
    await waitFor("the first report", m1.hasStarted);
    await start(m2, hasKey).waitForOutput(new RegExp(`cannot call the others.*${error}`));
    expect(m2.hasStarted()).toBe(false);
    await other.stop();
    await waitFor("the second report", m2.hasStarted);
  });
});
