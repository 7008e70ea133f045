/** Limits and takes back the access that a cluster key has given, by following what the commands print. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freePort, ownBinary, Scope, type ServerMember, waitFor } from "../support/index.ts";
import { KeyCluster, secured } from "./support/key-cluster.ts";
import { blocksOf } from "./support/machines.ts";

const scope = new Scope();
afterAll(() => scope.close());
let cluster: KeyCluster;
let m1: ServerMember;
let m2: ServerMember;
let m3: ServerMember;

const root = "quoratectl --cluster-key cluster.pem";
const patient = { timeoutMs: 90_000, intervalMs: 2000 };
const key = (verb: string, flags: string) => cluster.run(`quorateutl cluster-key ${verb} cluster.pem ${flags}`);
const findings = async (code: string, doctor = `${root} doctor`) =>
  JSON.parse((await cluster.attempt(`${doctor} -w json`)).stdout).findings.filter((one) => one.code === code);
const fails = async (words: string, at = m1) => {
  const { code, stderr } = await cluster.attempt(
    `ETCDCTL_COMMAND_TIMEOUT=2s ETCDCTL_DIAL_TIMEOUT=2s quoratectl ${words}`,
    at,
  );
  expect(code, stderr).not.toBe(0);
};

describe.skipIf(process.platform === "win32")("the cluster key", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    cluster = await KeyCluster.found(scope, ["quorate", "quorate", "quorate"]);
    [m1, m2, m3] = cluster.servers.members;
    await cluster.run("cp cluster.pem first.pem");
  }, 180_000);

  test("the commands that issue and doctor print limit a user to its keys", async () => {
    const printed = await key("issue", "--user app --out app-credentials");
    await key("issue", "--user job --out job");
    await key("issue", "--user system:node:a --out node");
    await cluster.run("quoratectl --credentials job put other 1; quoratectl --credentials node put other 1");
    const [{ steps }] = JSON.parse(await cluster.run(`${root} doctor -w json`)).findings;
    expect(printed).toContain("all rights");
    await cluster.run(`${steps[0].command}; ${steps[1].command}`);
    await cluster.run(printed.match(/^ +quoratectl --cluster-key .*\n/gm).join(""));
    expect(await cluster.run(`set +e; ${steps[2].command}`)).toContain("Authentication Enabled");
    for (const [user, folder] of [
      ["app", "app-credentials"],
      ["job", "job"],
      ["system:node:a", "node"],
    ]) {
      const put = `quoratectl --credentials ${folder} put`;
      expect(await cluster.attempt(`${put} ${user}/k first; ${put} other 2`)).toMatchObject({
        stdout: "OK\n",
        stderr: expect.stringContaining("permission denied"),
      });
    }
  });

  test("the commands read certificates, the key and a snapshot from pipes", async () => {
    const piped = (line: string) => cluster.run(`bash -c '${line.replaceAll(/@(\S+)/g, "<(cat $1)")}' 2>&1`);
    expect(await piped("quoratectl --cacert @job/ca.pem --cert @job/cert.pem --key @job/key.pem put job/k 1")).toBe(
      "OK\n",
    );
    expect(await piped("quoratectl --cluster-key @cluster.pem doctor")).toContain("Nothing needs action");
    await cluster.run(`${root} snapshot save saved.db`);
    expect(await piped("quorateutl snapshot status @saved.db")).toContain(
      await cluster.run("quorateutl snapshot status saved.db"),
    );
  });

  test("a revocation closes an open watch, and doctor names the members that lack it", async () => {
    const args = [
      `--endpoints=${secured(m1.clientUrl)}`,
      `--credentials=${join(cluster.folder, "app-credentials")}`,
      "--dial-timeout=30s",
      "watch",
      "app/k",
      "--rev=1",
    ];
    const watcher = scope.spawn({ name: "watcher", command: ownBinary("quoratectl"), args });
    await watcher.waitForOutput(/first/, patient.timeoutMs);
    const shell = "export ETCDCTL_CREDENTIALS=job\n";
    const printed = await cluster.run(shell + blocksOf("security.md", "Revoke credentials")[0]);
    const lacking = async () =>
      (await findings("revocation-missing", shell + printed.trim().split("\n").at(-1))).map(({ subject }) => subject);
    expect(await lacking()).toEqual(["m1", "m2", "m3"]);
    await cluster.distribute([m2, m3]);
    expect(await lacking()).toEqual(["m1"]);
    await cluster.distribute([m1]);
    await waitFor(
      "the watcher to be refused",
      () => [m1, m2, m3].some(({ process }) => process.output.includes("is revoked")),
      patient,
    );
    await fails("--credentials app-credentials get app/k");
    await key("issue", "--user app --out renewed");
    await cluster.run("quoratectl --credentials renewed put app/k second");
    expect([await lacking(), watcher.output.includes("second")]).toEqual([[], false]);
    await watcher.kill();
  });

  test.each(["kept", "lost"])(
    "a machine with the first copy of the key and %s data waits for the file",
    async (data) => {
      await m3.stop();
      if (data === "lost") rmSync(m3.dataDir, { recursive: true });
      await cluster.run("cp first.pem m3.pem");
      const advice = /lacks the revocation.*? of the member (\w+) to (\S+) on this machine/;
      const [, source, file] = await m3.start().waitForOutput(advice, patient.timeoutMs);
      await fails("--credentials app-credentials put app/k revoked", m3);
      await cluster.run(`cp ${source}.pem ${file}`);
      await m3.process.waitForOutput(/ready to serve client requests/, patient.timeoutMs);
      await waitFor("three voters", () => cluster.run(`${root} doctor`), patient);
    },
  );

  test("a member with an outdated key keeps the quorum, and status and doctor name the cause", async () => {
    await m3.stop();
    await cluster.run("cp first.pem m3.pem");
    await m3.start().waitForOutput(/lacks the revocation/, patient.timeoutMs);
    const status = (at) => cluster.run(`${root} member status`, at);
    const polling = { timeout: patient.timeoutMs, interval: 500 };
    for (const at of [m2, m3])
      await expect.poll(() => status(at), polling).toMatch(/^DEGRADED: m3 has an outdated cluster key/);
    expect(await findings("cluster-key-outdated")).toMatchObject([{ subject: "m3" }]);
    await m1.stop();
    await waitFor("a write", () => cluster.run(`${root} put outside 1`, m2), patient);
    await fails("--credentials app-credentials put app/k revoked", m3);
    m1.start();
    await cluster.run("cp m2.pem m3.pem");
    await expect.poll(() => status(m2), polling).toMatch(/^OK/);
    await cluster.run(`${root} put outside 1`, m3);
  });

  test("a revocation that only one member has does not keep the others from restarting", async () => {
    await key("revoke", "--user leaver");
    await cluster.distribute([m1]);
    for (const member of [m2, m3]) {
      await member.stop();
      await member.start().waitForOutput(/ready to serve client requests/, patient.timeoutMs);
    }
    expect((await findings("revocation-missing")).map(({ subject }) => subject)).toEqual(["m2", "m3"]);
    await cluster.distribute();
  });

  test("a typed --cluster-key outranks the credentials that the shell has exported", async () => {
    expect(await cluster.run(`ETCDCTL_CREDENTIALS=job ${root} put outside 1`)).toBe("OK\n");
  });

  test("doctor's advice merges the revocations of two files", async () => {
    await cluster.run("quorateutl cluster-key revoke m1.pem --user one");
    await key("revoke", "--user two");
    await cluster.distribute([m2, m3]);
    const [{ steps }] = await findings("revocation-missing");
    await cluster.run(steps[0].command.replace("OTHER", "m1.pem").replace("FILE", "cluster.pem"));
    await cluster.distribute();
    expect(await findings("revocation-missing")).toEqual([]);
  });

  test("the step drop cuts off a member with only the old key, and doctor's advice brings it back", async () => {
    for (const step of ["trust", "sign"]) {
      await key("rotate", `--step ${step}`);
      await cluster.distribute([m1, m2]);
    }
    await waitFor(
      "a write through m3",
      () => cluster.run("quoratectl --credentials job put job/k before", m3),
      patient,
    );
    await key("rotate", "--step drop");
    const count = (verb: string) => m3.process.output.split(`${verb} TCP streaming`).length;
    await cluster.distribute([m1, m2]);
    await waitFor("m3 to lose all its streams", () => count("lost") >= count("established"), { timeoutMs: 90_000 });
    // The failing handshakes of m3 cost much time of the CPU, so these run together.
    const [[{ steps }]] = await Promise.all([
      findings("peer-certificate-refused"),
      fails("--credentials job put job/k stolen", m3),
      waitFor("a leader", () => cluster.run(`${root} put job/secret 1`), patient),
    ]);
    expect(await cluster.run("quoratectl --credentials job get job/ --prefix --consistency=s", m3)).toBe(
      "job/k\nbefore\n",
    );
    expect(JSON.stringify(steps)).toMatch(
      /Copy the newest file of the cluster key.*Restart that member.*shares no generation/,
    );
    await cluster.run("cp cluster.pem m3.pem");
    await m3.process.waitForOutput(/shares no generation/, patient.timeoutMs);
    await m3.kill();
    await m3.start().waitForOutput(/ready to serve client requests/, patient.timeoutMs);
    expect(await cluster.run(`${root} get job/ --prefix`, m3)).toBe("job/k\nbefore\njob/secret\n1\n");
  });

  test("doctor does not call the step drop safe after an old client has written, and names that client", async () => {
    await key("issue", "--user job --out job");
    for (const step of ["trust", "sign"]) {
      await key("rotate", `--step ${step}`);
      await cluster.distribute();
    }
    await cluster.run("quoratectl --credentials job put job/k late");
    const [{ title, evidence }] = await findings("cluster-key-rotation");
    expect(title).toMatch(/but the user "job" used the old one \w+ ago/);
    expect(evidence.join()).toMatch(/"job" last used the old generation \w+ ago, from 127.0.0.1 at m/);
    await key("revoke", "--user job");
    await cluster.distribute();
    expect((await findings("cluster-key-rotation"))[0].evidence.join()).not.toContain('"job"');
  });

  test("each command that removes a member says that its machine still has the key", async () => {
    await key("issue", "--user root --out root");
    for (const words of ["remove m3", "apply --remove m2 --allow-lower-tolerance --yes"]) {
      const remove = () => cluster.run(`quoratectl --credentials root member ${words} 2>&1`);
      expect(await waitFor(words, remove, patient)).toContain("still has the cluster key");
    }
  });
});

test("doctor follows a rotation of a member whose client URL serves no metrics", { timeout: 120_000 }, async () => {
  const single = await KeyCluster.found(
    scope,
    ["quorate"],
    [`--listen-client-http-urls=https://127.0.0.1:${await freePort()}`],
  );
  await single.run("quorateutl cluster-key rotate cluster.pem --step trust");
  await single.distribute();
  const { stdout } = await single.attempt("quoratectl doctor --cluster-key=cluster.pem");
  expect(stdout).toContain("serves no /metrics");
  expect(stdout).toContain("it is safe to sign");
});
