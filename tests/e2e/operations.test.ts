import { readdirSync, rmSync } from "node:fs";
import { Certificates } from "@quorate/platform/testing";
import { afterEach, describe, expect, test } from "vitest";
import {
  freePort,
  ownBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
  startFront,
} from "../support/index.ts";
import { accepted, follow, quoratectl, refused } from "./support/advice.ts";
import { clientOf, expectMembers, quickElections, spawnCtl, startZones, succeeds } from "./support/operations.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

type Three = [ServerMember, ServerMember, ServerMember];

const key = Buffer.from("k");

async function failsToJoin(member: ServerMember, pattern: RegExp): Promise<void> {
  expect((await member.process.waitForExit()).code).toBe(1);
  expect(member.process.output).toMatch(pattern);
}

describe("operations with real processes", () => {
  test("member replace prints a line that starts the new machine, and no write fails at the leader that leaves", async () => {
    const cluster = await startZones(scope, []);
    const { leader: leaderId, members } = await clientOf(scope, cluster.members).clusterStatus();
    const { name, zone } = members.find(({ id }) => id === leaderId) ?? { name: "", zone: "" };
    const old = cluster.members.find((member) => member.name === name) as ServerMember;
    const others = cluster.members.filter((member) => member !== old);
    const m4 = await cluster.join();
    const client = clientOf(scope, [old, ...others]);
    let isWriting = true;
    const write = async (): Promise<void> => {
      while (isWriting) await client.put({ key });
    };
    const writers = Promise.allSettled([write(), write(), write()]);
    const line = `member replace ${name} m4=${m4.peerUrl}@${zone} --yes --id swap`;
    const tool = spawnCtl(scope, old.clientUrl, line);
    const [printed = ""] = await tool.waitForOutput(/(?<=quorate )join .*/);
    m4.flags = [...printed.split(" "), `--data-dir=${m4.dataDir}`, `--listen-client-urls=${m4.clientUrl}`];
    m4.start();
    await succeeds(tool);
    expect((await old.process.waitForExit()).code).toBe(80);
    isWriting = false;
    expect((await writers).filter(({ status }) => status === "rejected")).toEqual([]);
    expect(tool.output).toMatch(
      /hand over the leadership[^]*\[5\/5\] leave it; remove .*done\nOperation swap succeeded.*1 member or 1 zone/,
    );
    expect(await accepted(m4, line)).toMatch(/^Operation swap succeeded/);

    await m4.kill();
    m4.start();
    await m4.ready();
    old.startJoining([m4.clientUrl]);
    expect((await old.process.waitForExit()).code).toBe(80);
    await expectMembers(m4, [...others.map((member) => member.name), "m4"].join(" "));
  });

  test("a client that knows only the single member keeps writing while that member is replaced", async () => {
    const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1 });
    const m1 = cluster.members[0] as ServerMember;
    const m2 = await cluster.join();
    await m1.start().waitForOutput(/ready to serve client requests/);
    const client = clientOf(scope, [m1]);
    const replace = spawnCtl(scope, m1.clientUrl, `member replace m1 m2=${m2.peerUrl} --yes`);
    await replace.waitForOutput(/quorate join/);
    m2.startJoining([m1.clientUrl]);
    let isWriting = true;
    const write = async (): Promise<void> => {
      while (isWriting) await client.put({ key });
    };
    const writer = Promise.allSettled([write()]);
    await succeeds(replace);
    await m1.process.waitForExit();
    isWriting = false;
    expect(await writer).toMatchObject([{ status: "fulfilled" }]);
    await client.put({ key });
  });

  test("refusals change nothing, and a cancelled operation leaves only its history, also through the proxy", async () => {
    const cluster = await startZones(scope);
    const [m1, m2] = cluster.members as Three;
    const { address } = await startFront(scope, { program: "grpc-proxy", endpoints: cluster.endpoints });
    const proxy = { clientUrl: address } as ServerMember;
    const add = `--add m4=http://127.0.0.1:${await freePort()}@c`;
    const { steps } = JSON.parse(await accepted(proxy, `member plan ${add} --remove m3 -w json`)) as {
      steps: object[];
    };
    for (const step of steps) expect(step).toMatchObject({ voters: 3, quorum: 2, canLose: { members: 1, zones: 1 } });
    await refused(proxy, "member apply --remove m7 --yes", /No member has the name or the ID "m7"/);
    await refused(m1, `member apply --add m4=${m2.peerUrl} --yes`, /m2 .* is at .* already/);
    await refused(m1, "member apply --remove m1,m2,m3 --yes", /No voter would be left/);
    await refused(m1, "member apply --remove m3 --yes", /add --allow-lower-tolerance/);
    await refused(m1, `member apply ${add} --remove m3`, /not confirmed/);
    for (const line of ["apply", "apply m3", "apply --add http://m4:2380", `apply ${add} --remove=`, "replace m3"]) {
      expect((await quoratectl(m1, `member ${line}`)).code, line).toBe(128);
    }
    expect(await accepted(m2, "member history")).toMatch(/no change/);

    const tool = spawnCtl(scope, address, `member apply ${add} --remove m3 --yes --id first`);
    await tool.waitForOutput(/add m4 as a learner: done/);
    await follow(await refused(m2, "member apply --demote m1 --yes", /Operation first .* is running/), "cancel");
    expect((await tool.waitForExit()).code).toBe(1);
    await refused(
      m2,
      `member apply ${add} --remove m3 --yes --wait-timeout 300ms`,
      /failed: m4 has not started.*time limit/,
    );
    const { operations } = JSON.parse(await accepted(proxy, "member history -w json")) as {
      operations: { state: string }[];
    };
    expect(operations).toMatchObject([{ id: "first", state: "cancelled" }, { state: "failed" }]);
    await expectMembers(m1, "m1 m2 m3");
  });

  test("an answer to a plan is refused if the members have changed meanwhile", async () => {
    const [m1] = (await ServerCluster.start(scope, { program: "quorate", members: 1 })).members as Three;
    const ctl = `"$0" --endpoints ${m1.clientUrl} member`;
    const [first, second] = [await freePort(), await freePort()].map((port) => `http://127.0.0.1:${port}`);
    const asked = `${scope.dir()}/asked`;
    const answer = `until grep -qs 'Apply this plan' ${asked}; do sleep 0.05; done; ${ctl} add x --learner --peer-urls=${first} >&2; echo y`;
    const script = `(${answer}) | ${ctl} apply --add m2=${second} 2>${asked}; cat ${asked}`;
    const { stdout } = await runProgram("/bin/sh", ["-c", script, ownBinary("quoratectl")]);
    expect(stdout).toMatch(/members have changed since the plan/);
    expect(await accepted(m1, "member history")).toMatch(
      /^STARTED.*\n\S+Z +\(single change\) +127.0.0.1 +add-learner .*succeeded\n$/,
    );
  });

  test("a machine joins a cluster that requires certificates, and one with a foreign peer certificate changes nothing", async () => {
    const certificates = new Certificates();
    scope.defer(() => certificates.remove());
    for (const ca of ["ca", "other"]) {
      certificates.createCa(ca);
      certificates.certificate(`of-${ca}`, { ca, names: "IP:127.0.0.1" });
    }
    const file = (name: string): string => `${certificates.folder}/${name}`;
    const tls = (prefix: string, ca = "ca"): string[] => [
      `--${prefix}cert-file=${file(`of-${ca}.pem`)}`,
      `--${prefix}key-file=${file(`of-${ca}.key`)}`,
      `--${prefix}trusted-ca-file=${file("ca.pem")}`,
    ];
    const cluster = await ServerCluster.create(scope, {
      program: "quorate",
      members: 1,
      flags: [...tls(""), ...tls("peer-")],
    });
    const m1 = cluster.members[0] as ServerMember;
    const m2 = await cluster.join();
    for (const member of cluster.members)
      member.flags = member.flags.map((flag) => flag.replaceAll("http://", "https://"));
    await m1.start().waitForOutput(/ready to serve client requests/);
    const endpoints = [m1.clientUrl.replace("http:", "https:")];
    m2.startJoining(endpoints, ...tls("peer-", "other"));
    await failsToJoin(m2, /cannot reach https.*certificate.*Nothing was changed/);
    await m2
      .startJoining(endpoints, "--replace=m1", ...tls("peer-"))
      .waitForOutput(/Operation \w+ succeeded. The voters are m2\./);
    expect((await m1.process.waitForExit()).code).toBe(80);
  });

  test("the member of a cancelled addition stays out, and joins with the same line when the addition is repeated", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: quickElections });
    const m1 = cluster.members[0] as ServerMember;
    const m2 = await cluster.join();
    const m3 = await cluster.join();
    const apply = `member apply --add m2=${m2.peerUrl} --add m3=${m3.peerUrl} --yes --no-wait`;
    await accepted(m1, apply);
    await m2.startJoining([m1.clientUrl]).waitForOutput(/ready to serve client requests/);
    await accepted(m1, "member cancel");
    expect((await m2.process.waitForExit()).code).toBe(80);
    expect((await m2.start().waitForExit()).code).toBe(80);
    expect(m2.process.output).toContain(`member apply --add m2=${m2.peerUrl}`);
    await accepted(m1, apply);
    m2.start();
    m3.startJoining([m1.clientUrl]);
    await expectMembers(m1, "m1 m2 m3");
    expect(readdirSync(m2.dataDir).sort().join()).toMatch(/^member,member\.aside-\w+$/);
  });

  test("after a wipe, an old --replace does not remove a later member of that name", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 2 });
    const [m1] = cluster.members as Three;
    const second = await cluster.join();
    const third = await cluster.join();
    for (const machine of [second, third]) {
      await machine.startJoining([m1.clientUrl], "--name=m2", "--replace=m2").waitForOutput(/join: .*succeeded/);
    }
    expect((await second.process.waitForExit()).code).toBe(80);
    rmSync(second.dataDir, { recursive: true });
    second.start();
    await failsToJoin(second, /has replaced m2 before.*write --replace [\da-f]+/);
    await expectMembers(third, "m1 m2");
  });

  test("a join line with data starts although it has no route to its contact", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: quickElections });
    const m1 = cluster.members[0] as ServerMember;
    const m2 = await cluster.join();
    m2.flags = m2.flags.filter((flag) => !flag.includes("peer-urls"));
    m2.flags.push(`--listen-peer-urls=${m2.peerUrl.replace("127.0.0.1", "0.0.0.0")}`);
    // Like a host name that is gone, a socket file tells nothing about the address of this machine.
    const gone = `unix://${scope.dir("gone")}/socket`;
    m2.startJoining([gone]);
    await failsToJoin(m2, /cannot tell at which address/);
    await m2.startJoining([gone, m1.clientUrl]).waitForOutput(/ready to serve client requests/);
    await m2.kill();
    m2.startJoining([gone]);
    await expectMembers(m2, "m1 m2");
    expect(m2.process.output).toContain(`"initial-advertise-peer-urls":["${m2.peerUrl}"]`);
  });

  test("machines join at the same moment, a wrong peer URL changes nothing, and a wiped member replaces itself", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: quickElections });
    const [m1] = cluster.members as Three;
    await accepted(m1, "put k v");
    const m2 = await cluster.join();
    const m3 = await cluster.join();
    const m4 = await cluster.join();
    const typo = await cluster.join("typo");
    typo.startJoining([m1.clientUrl], `--initial-advertise-peer-urls=http://127.0.0.1:${await freePort()}`);
    await failsToJoin(typo, /m1 .* cannot reach .*connection refused.*Nothing was changed/);
    expect(await accepted(m1, "member history")).toMatch(/no change/);

    m2.startJoining([m1.clientUrl]);
    m3.startJoining([m1.clientUrl]);
    m4.env = { QUORATE_LEARNER: "true" };
    m4.startJoining([m1.clientUrl]);
    await expectMembers(m1, "m1 m2 m3 m4:learner");

    await m3.kill();
    rmSync(m3.dataDir, { recursive: true });
    m3.start();
    await failsToJoin(m3, /m3 .* is at .* already.*add --replace/);
    m3.startJoining([m4.clientUrl], "--replace=m3");
    await m3.ready();
    // The next operation is refused while the replacement still runs.
    await expectMembers(m1, "m1 m2 m3 m4:learner");
    expect(await accepted(m3, "get k --print-value-only")).toBe("v\n");
    const client = clientOf(scope, [m1, m2]);
    await client.put({ key });
    await accepted(m4, "member apply --promote m4 --demote m1 --yes");
    await client.put({ key });
    await expectMembers(m1, "m1:learner m2 m3 m4");
  });
});
