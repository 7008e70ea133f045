/** Doctor and the leader name the cause when real DNS or real certificates keep members apart. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { Certificates } from "@quorate/platform/testing";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, runProgram, ServerCluster } from "../support/index.ts";
import { canHaveOwnDns, startOwnDns } from "../support/own-dns.ts";
import { doctor, expectHealthy, kinds, noSyncs, type Report, startCluster } from "./support.ts";

/** Starts a new cluster whose names do not resolve. */
async function withoutNames(...flags: string[]) {
  const dns = await startOwnDns(scopeOfTest());
  const env = { RES_OPTIONS: "timeout:2 attempts:1" };
  const cluster = await ServerCluster.create(scopeOfTest(), {
    program: dns.wrap(ownBinary("quorate")),
    env,
    flags: [noSyncs, ...flags],
  });
  dns.nameMembers(cluster);
  dns.names.clear();
  dns.names.set("m3.test", "dropped");
  cluster.startAll();
  const ctl = dns.wrap(ownBinary("quoratectl"));
  const run = async (...words: string[]) =>
    (await runProgram(ctl, [`--endpoints=${cluster.endpoints[0]}`, ...words], { timeoutMs: 60_000 })).stdout;
  const expectHealth = async (text: string) => {
    for (const { clientUrl } of cluster.members)
      await expect.poll(async () => (await fetch(`${clientUrl}/health`)).text(), { timeout: 30_000 }).toContain(text);
  };
  const repair = async () => {
    for (const { name } of cluster.members) dns.names.set(`${name}.test`, { address: "127.0.0.1" });
    await cluster.ready();
    expect(await run("doctor")).toContain("Nothing needs action");
  };
  return { run, expectHealth, repair };
}

test.runIf(canHaveOwnDns)("members that wait for their bootstrap, and doctor, name DNS as the cause", async () => {
  const { run, expectHealth, repair } = await withoutNames();
  await expectHealth("ENOTFOUND");
  expect(await run("doctor")).toMatch(/ENOTFOUND\s+m2.test/);
  await repair();
});

test.runIf(canHaveOwnDns)("doctor names DNS first while running members cannot resolve each other", async () => {
  const { run, expectHealth, repair } = await withoutNames("--bootstrap-with-majority");
  await expectHealth("no quorum");
  const text = await run("doctor", "-w", "json");
  expect(text).not.toMatch(/never started|force-new-cluster/);
  expect((JSON.parse(text) as Report).findings).toMatchObject([
    { code: "no-quorum", title: expect.stringMatching(/^host names of members do not resolve/) },
    {
      code: "name-unresolved",
      evidence: [expect.stringContaining("ENOTFOUND m2.test"), expect.stringContaining("m3.test: DNS does not answer")],
    },
  ]);
  expect(await run("member", "status")).toMatch(/m2 is unreachable: .*ENOTFOUND m2.test.\n.*DNS/);
  await repair();
});

test("the leader does not say that a member has not started if its URL times out", async () => {
  const { cluster, etcd } = await startCluster({ program: "quorate", members: 1 });
  const silent = createServer((socket) => socket.on("error", () => undefined).resume());
  scopeOfTest().defer(() => void silent.close());
  await once(silent.listen(0, "127.0.0.1"), "listening");
  const url = `https://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const { member } = await etcd.client.memberAdd([url], true);
  const refusal = () => etcd.client.memberPromote(member.id).catch((error: unknown) => error);
  await expect
    .poll(refusal, { timeout: 30_000, interval: 300 })
    .toMatchObject({ explanation: expect.stringMatching(/cannot be reached \(.*timeout\)\. Check its peer URL/) });
  const { stdout } = await runProgram(ownBinary("quoratectl"), [
    `--endpoints=${cluster.endpoints.join()}`,
    "member",
    "status",
  ]);
  expect(stdout).toMatch(/is unreachable: connections to it fail: .*timeout/);
});

test.each(kinds)(
  "doctor finds peer certificates of %s that came before their CA, and a rotation in order works",
  async (program) => {
    const files = new Certificates();
    scopeOfTest().defer(() => files.remove());
    for (const age of ["old", "new"]) {
      files.createCa(`${age}-ca`, 400);
      files.certificate(age, { ca: `${age}-ca`, days: 300 });
    }
    writeFileSync(files.path("both-ca.pem"), files.read("old-ca.pem") + files.read("new-ca.pem"));
    const show = (age: string): void => ["key", "pem"].forEach((end) => files.replace(`peer.${end}`, `${age}.${end}`));
    show("old");
    files.replace("ca.pem", "old-ca.pem");
    const tls = { cert: "peer.pem", key: "peer.key", "trusted-ca": "ca.pem" };
    const flags = Object.entries(tls).map(([flag, file]) => `--peer-${flag}-file=${files.path(file)}`);
    const cluster = await ServerCluster.create(scopeOfTest(), { program, flags: [...flags, noSyncs] });
    for (const member of cluster.members)
      member.flags = member.flags.map((flag) =>
        flag.includes("-client-") ? flag : flag.replaceAll("http:", "https:"),
      );
    cluster.startAll();
    await cluster.ready();
    await expectHealthy(cluster.endpoints);

    show("new");
    expect((await doctor(cluster.endpoints)).names[0]).toBe("peer-certificate-refused");

    // The steps of the finding, which end with those of docs/certificates.md.
    show("old");
    files.replace("ca.pem", "both-ca.pem");
    for (const member of program === "quorate" ? [] : cluster.members) {
      await member.kill();
      member.start();
      await member.ready();
    }
    show("new");
    await expectHealthy(cluster.endpoints);
    files.replace("ca.pem", "new-ca.pem");
    const [first] = cluster.members;
    await first.kill();
    first.start();
    await first.ready();
  },
);
