import {
  AlarmAction,
  AlarmType,
  CompactedError,
  InputError,
  json,
  RestoredError,
  SessionLostError,
} from "@quorate/client";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test, vi } from "vitest";
import { ctlOk, freePort, ownBinary, realBinary, runProgram } from "../support/index.ts";
import {
  block,
  clientOfTest,
  clusterOfTest,
  errorOf,
  scopeOfTest,
  startMember,
  type TestCluster,
  testCluster,
} from "./support.ts";

type Member = TestCluster["members"][number];
const threeOf = ({ members }: TestCluster): [Member, Member, Member] => members as [Member, Member, Member];

test("a cluster with TLS and a user serves other clients, and refuses strangers", async () => {
  const cluster = await clusterOfTest({
    tls: true,
    auth: { password: "s3cret" },
    seed: { text: "a", object: { n: 1 }, bytes: Uint8Array.of(98) },
  });
  const { endpoints, tls, user } = cluster;
  const ca = join(scopeOfTest().dir(), "ca.pem");
  writeFileSync(ca, tls?.ca ?? "");
  const program = realBinary("etcdctl-3.7") ?? ownBinary("quoratectl");
  expect(
    await ctlOk([`--cacert=${ca}`, "--user=root:s3cret", "get", "", "--prefix", "--print-value-only"], {
      program,
      endpoints,
    }),
  ).toBe('b\n{"n":1}\na\n');
  const other = new Etcd3({
    // grpc-js would send an IP address as the server name, and Node warns about that.
    hosts: endpoints.map((url) => url.replace("127.0.0.1", "localhost")),
    credentials: { rootCertificate: Buffer.from(tls?.ca ?? "") },
    auth: { username: "root", password: user?.password ?? "" },
  });
  expect(
    await other
      .get("text")
      .string()
      .finally(() => other.close()),
  ).toBe("a");
  await expect(clientOfTest({ endpoints, tls }).keyspace("").get("text")).rejects.toThrow("user name is empty");
  const untrusting = clientOfTest({ endpoints, timeoutMs: 500 }).keyspace("").get("text");
  expect(await errorOf(untrusting)).toMatchObject({ explanation: expect.stringMatching(/self.signed/) });
});

test("killed members keep their data and their endpoints, also after all were down", async () => {
  const cluster = await clusterOfTest({ members: 3 });
  const keys = cluster.client().keyspace("");
  const old = await cluster.leader();
  expect(await cluster.killLeader()).toBe(old);
  expect(await cluster.leader()).not.toBe(old);
  await keys.put("a", "1");
  await expect(cluster.killLeader()).rejects.toThrow("no majority would be left");
  for (const member of cluster.members) await member.kill();
  await expect(cluster.leader()).rejects.toThrow("no majority runs");
  for (const member of cluster.members) await member.restart();
  expect((await old.client().keyspace("").get("a"))?.value).toBe("1");
});

test("a member that is cut off or paused gets no writes, and catches up afterwards", async () => {
  const cluster = await clusterOfTest({ members: 3, seed: { a: "0" } });
  const [one, two] = threeOf(cluster);
  const there = one.client({ timeoutMs: 300 }).keyspace("");
  const here = two.client().keyspace("");
  await cluster.partition(["m1"], cluster.members.slice(1));
  await here.put("a", "1");
  expect((await there.get("a", { serializable: true, timeoutMs: 20_000 }))?.value).toBe("0");
  // The refusal comes only when the election is overdue, after 1.1 s.
  await expect(there.get("a", { timeoutMs: 2000 })).rejects.toThrow("no leader");
  await cluster.heal();
  await one.pause();
  await here.put("a", "2");
  await expect(there.get("a", { serializable: true })).rejects.toThrow("context deadline exceeded");
  await one.resume();
  expect((await there.get("a", { timeoutMs: 20_000 }))?.value).toBe("2");
  await cluster.partition(...cluster.members);
  await expect(here.get("a", { timeoutMs: 2000 })).rejects.toThrow("no leader");
});

test("each wiped member rejoins with a new ID and all data", async () => {
  const cluster = await clusterOfTest({ members: 3, auth: true, seed: { a: "1" } });
  const ids = async (): Promise<bigint[]> => (await cluster.client().members.status()).members.map(({ id }) => id);
  const before = await ids();
  const [one, two, three] = threeOf(cluster);
  await one.wipe();
  await two.kill();
  await two.wipe();
  await two.restart();
  await three.wipe();
  await one.wipe();
  await one.restart();
  expect(new Set([...before, ...(await ids())]).size).toBe(6);
  expect((await one.client().keyspace("").get("a"))?.value).toBe("1");
});

test("an only member starts empty after a wipe", async () => {
  const cluster = await clusterOfTest({ seed: { a: "1" } });
  const keys = cluster.client().keyspace("");
  const watch = keys.watch();
  await watch.ready;
  await cluster.members[0]?.wipe();
  expect(await keys.count()).toBe(0);
  await expect(watch.next()).rejects.toBeInstanceOf(RestoredError);
});

test("expire ends a session before it resolves, and compact drops the history", async () => {
  const cluster = await clusterOfTest();
  const etcd = cluster.client();
  const sessions = [
    await etcd.session(),
    await etcd.session(),
    await clientOfTest({ endpoints: cluster.endpoints }).session(),
  ];
  const { revision } = await etcd.keyspace("").put("a", "", { session: sessions[0] });
  for (const [at, session] of sessions.entries()) {
    await cluster.expire(at === 1 ? String(session.leaseId) : session);
    expect(session.signal.reason).toBeInstanceOf(SessionLostError);
  }
  await expect(cluster.expire(7n)).rejects.toThrow("lease 7 does not exist");
  expect([await cluster.compact(), await cluster.compact()]).toEqual([revision + 1, revision + 1]);
  await expect(etcd.keyspace("").get("a", { revision })).rejects.toBeInstanceOf(CompactedError);
});

test.each([false, true])(
  "reset ends all faults, and leaves only the seed, even if most members are wiped: %s",
  async (wipes) => {
    const cluster = await clusterOfTest({ members: 3, auth: true, seed: new Map([["a", { n: 1 }]]) });
    const etcd = cluster.client();
    const keys = etcd.keyspace("", json());
    const [one, two, three] = threeOf(cluster);
    for (let round = 0; round < 2; round++) {
      const session = await etcd.session();
      await Promise.all([keys.put("a", 2), keys.put("b", 2, { session }), etcd.client.auth.userAdd("extra", "extra")]);
      await Promise.all([cluster.loseAnswer(), cluster.partition(three), three.pause(), one.kill(), two.kill()]);
      if (wipes) {
        await Promise.all([one.wipe(), two.wipe()]);
        await expect(one.restart()).rejects.toThrow("needs a majority of other members");
      }
      await cluster.reset();
      expect(await keys.list().toArray()).toMatchObject([{ key: "a", value: { n: 1 }, version: 1 }]);
      expect([session.signal.aborted, (await etcd.client.auth.userList()).users]).toEqual([true, ["root"]]);
    }
  },
);

test("reset removes alarms, leases and roles, even if a follower has just received them", async () => {
  const cluster = await clusterOfTest({ members: 3 });
  const leader = await cluster.leader();
  const { client } = (cluster.members.find((member) => member !== leader) ?? leader).client();
  for (const alarm of [AlarmType.NOSPACE, AlarmType.CORRUPT]) {
    await client.auth.roleAdd("extra");
    await client.leaseGrant(100);
    await client.alarm({ action: AlarmAction.ACTIVATE, alarm });
    await cluster.reset();
    expect((await client.leases()).leases).toEqual([]);
    expect((await client.alarm({ action: AlarmAction.GET })).alarms).toEqual([]);
    expect((await client.auth.roleList()).roles).toEqual([]);
  }
});

test("reset restores the first members after a client has changed them, and otherwise keeps the revision", async () => {
  const cluster = await clusterOfTest({ members: 3, auth: true, seed: { a: "1" } });
  const etcd = cluster.client();
  const keys = etcd.keyspace("");
  const apply = (...edits: Parameters<typeof etcd.members.apply>[0]) =>
    etcd.members.apply(edits, { allowLowerTolerance: true });
  const changes = [
    () => apply({ action: "remove", member: "m2" }, { action: "remove", member: "m3" }),
    () => apply({ action: "demote", member: "m1" }),
  ];
  for (const change of changes) {
    await keys.put("b", "2");
    await change();
    await cluster.reset();
    const { members } = await etcd.client.memberList();
    expect(members.map(({ name, isLearner }) => `${name} ${isLearner}`).sort()).toEqual([
      "m1 false",
      "m2 false",
      "m3 false",
    ]);
    expect(await keys.list().toArray()).toMatchObject([{ key: "a" }]);
  }
  const { revision } = await keys.put("b", "2");
  await threeOf(cluster)[0].wipe();
  for (const member of cluster.members) await member.kill();
  await cluster.reset();
  expect((await keys.get("a"))?.modRevision).toBeGreaterThan(revision);
});

test.each([false, true])("reset works after a client has locked out the cluster; with auth: %s", async (auth) => {
  const cluster = await clusterOfTest({ auth, seed: { a: "1" } });
  for (let round = 0; round < 2; round++) {
    const users = cluster.client().client.auth;
    if (auth) await users.userChangePassword("root", "other");
    else {
      await users.userAdd("root", "other");
      await users.userGrantRole("root", "root");
      await users.enable();
    }
    await expect(cluster.compact()).rejects.toThrow("a client has changed the authentication");
    await cluster.reset();
    expect((await cluster.client().keyspace("").get("a"))?.value).toBe("1");
  }
});

test("faults count the voters that a client has left, and refuse before they do damage", async () => {
  const cluster = await clusterOfTest({ members: 3 });
  const etcd = cluster.client();
  const options = { allowLowerTolerance: true };
  await etcd.members.apply([{ action: "demote", member: "m1" }], options);
  await expect(cluster.killLeader()).rejects.toThrow("no majority would be left");
  await expect(threeOf(cluster)[1].wipe()).rejects.toThrow("m2 could not rejoin");
  await etcd.members.apply(
    ["m1", "m2"].map((member) => ({ action: "remove", member })),
    options,
  );
  expect((await cluster.leader()).name).toBe("m3");
  await cluster.close();
  expect(() => cluster.client()).toThrow("the cluster is closed");
});

test("a member that has joined from outside may lead, and must be stopped before a reset", async () => {
  const cluster = await clusterOfTest({ members: 3 });
  const peers = `http://127.0.0.1:${await freePort()}`;
  const guest = await startMember({ name: "guest", dataDir: scopeOfTest().dir(), join: cluster.endpoints, peers });
  onTestFinished(() => guest.close());
  await expect.poll(async () => (await guest.client().members.status()).voters, { timeout: 10_000 }).toBe(4);
  const { client } = (await cluster.leader()).client();
  for (const { name, id } of (await client.memberList()).members) if (name === "guest") await client.moveLeader(id);
  await threeOf(cluster)[0].restart();
  await expect(cluster.leader()).rejects.toThrow("a member that has joined the test cluster is its leader");
  await expect(cluster.reset()).rejects.toThrow("guest has joined the test cluster; stop it before reset()");
  await guest.close();
  await cluster.reset();
  expect((await cluster.client().members.status()).voters).toBe(3);
});

test("fake timers and a blocked loop touch neither the members nor the client", async () => {
  vi.useFakeTimers({
    toFake: [
      "setTimeout",
      "clearTimeout",
      "setInterval",
      "clearInterval",
      "setImmediate",
      "Date",
      "performance",
      "queueMicrotask",
    ],
  });
  try {
    const cluster = await testCluster({ members: 3 });
    const etcd = cluster.client();
    const leader = await cluster.leader();
    const session = await etcd.session();
    vi.advanceTimersByTime(3_600_000);
    block(1500);
    expect(await cluster.killLeader()).toBe(leader);
    await (await session.lock("l")).close();
    await cluster.close();
    await expect(cluster.leader()).rejects.toThrow("the cluster is closed");
  } finally {
    vi.useRealTimers();
  }
});

test("wrong options and sides are refused with their cause", async () => {
  const wrong = [
    [{ member: 3 }, 'no option "member"; it has members'],
    [{ members: "3" }, "members must be from 1 to 9"],
    [{ members: 0 }, "members must be from 1 to 9"],
    [{ seed: ["a"] }, "seed must be an object"],
    [{ seed: { a: undefined } }, 'cannot write the seed "a"'],
    [{ seed: { a: "x".repeat(1_800_000) } }, 'cannot write the seed "a"'],
    [{ tls: "yes" }, "tls must be true or false"],
  ] as const;
  for (const [options, text] of wrong) {
    expect(await errorOf(testCluster(options as object))).toMatchObject({
      name: "InputError",
      message: expect.stringContaining(text),
    });
  }
  const cluster = await clusterOfTest({ members: 2 });
  for (const sides of [[], [cluster.members], ["m3"], ["m1", "m1"]])
    await expect(cluster.partition(...sides)).rejects.toBeInstanceOf(InputError);
});

const dev = (...args: string[]) =>
  runProgram(ownBinary("quorate"), ["dev", ...args], {
    cwd: scopeOfTest().dir(),
    input: "from stdin",
    env: { ETCDCTL_USER: "of:production", ETCDCTL_ENDPOINTS: "production.invalid" },
  });

test("quorate dev runs a command with a fresh cluster, its input and its exit code", async () => {
  const script = '"$0" put "$1" && "$0" get "$1" && "$0" member list | wc -l && echo "${ETCDCTL_USER-unset}"; exit 7';
  expect(await dev("--", "sh", "-c", script, ownBinary("quoratectl"), "a $b")).toMatchObject({
    code: 7,
    stdout: "OK\na $b\nfrom stdin\n3\nunset\n",
    stderr: "",
  });
  expect((await dev("--members", "1", "--", "sh", "-c", "kill $$")).code).toBe(143);
});

test("quorate dev passes SIGTERM on to its command, which can still use the cluster", async () => {
  const script = `trap '"$0" put a b; exit 3' TERM; echo started; while :; do sleep 0.05; done`;
  const program = scopeOfTest().spawn({
    name: "dev",
    command: ownBinary("quorate"),
    args: ["dev", "--members=1", "--", "sh", "-c", script, ownBinary("quoratectl")],
  });
  await program.waitForOutput(/started/);
  expect([(await program.stop()).code, program.output]).toEqual([3, "started\nOK\n"]);
});

test.each([
  [["--", "no-such-program"], 127, "command not found"],
  [["--", "npm test"], 127, "pass each word as an argument"],
  [["--", `${import.meta.filename}/x`], 126, "Error: cannot run"],
  [["--"], 1, "a command must follow --"],
  [["npm", "test"], 1, "write -- before a command"],
  [["--members=3"], 1, "only with a command"],
  [["--members=x", "--", "true"], 1, "from 1 to 9"],
  [["--data-dir=d", "--", "true"], 1, "--data-dir has no effect"],
])("quorate dev %j names the mistake", async (args, code, text) => {
  expect(await dev(...args)).toMatchObject({ code, stderr: expect.stringContaining(text) });
});
