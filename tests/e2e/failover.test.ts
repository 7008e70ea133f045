/** `npm run bench -- --bounds --only failover` limits how long these faults and stops take. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  ctlOk,
  realBinary,
  scaled,
  Scope,
  ServerCluster,
  type ServerMember,
  statuses,
  waitFor,
} from "../support/index.ts";
import { KvClient } from "./support/kv-client.ts";
import { Writers } from "./support/writers.ts";

const scope = new Scope();
afterAll(() => scope.close());

/** Waits until all members have the same revision, and returns their hashes of all keys. */
async function hashes(endpoints: readonly string[]): Promise<string[]> {
  const revision = await waitFor("the members to have the same revision", async () => {
    const all = await statuses({ endpoints });
    return all.every(({ revision: own }) => own === all[0]?.revision) ? all[0]?.revision : undefined;
  });
  const said = await ctlOk(["endpoint", "hashkv", `--rev=${revision}`, "-w", "json"], { endpoints });
  const parsed = JSON.parse(said) as { HashKV: { hash: number } }[];
  expect(parsed).toHaveLength(endpoints.length);
  return parsed.map(({ HashKV }) => String(HashKV.hash));
}

async function storedAt(member: ServerMember, prefix: string, serializable = false): Promise<Map<string, string>> {
  const client = new KvClient(member.clientUrl);
  try {
    return await client.withPrefix(prefix, { serializable });
  } finally {
    client.close();
  }
}

describe.skipIf(realBinary("etcdctl-3.4") === undefined)("three members under load", () => {
  let cluster: ServerCluster;
  let writers: Writers | undefined;
  beforeAll(async () => {
    // A busy machine must not cause an election, because a test counts the terms.
    cluster = await ServerCluster.start(scope, { program: "quorate", flags: ["--election-timeout=3000"] });
  });
  afterAll(() => writers?.stop());

  /** Starts writers and waits for the first writes. */
  async function load(prefix: string): Promise<Writers> {
    writers = new Writers(cluster.endpoints, prefix, 8, scaled(10, 0));
    const { acknowledged } = writers;
    await waitFor("the first writes", () => acknowledged.length > 200);
    return writers;
  }

  test("after the leader is killed, an election starts early, no write is lost, and the member can return", async () => {
    const leader = await cluster.leader();
    const running = await load("kill/");
    await leader.kill();
    const before = running.count;
    await waitFor("writes to continue", () => running.count > before + 200);
    expect(cluster.members.map(({ process }) => process.output).join()).toContain("starting an election early");

    leader.start();
    await leader.ready();
    const back = running.count;
    await waitFor("writes after the member's return", () => running.count > back + 200);
    await running.stop();
    for (const member of cluster.members) {
      expect(running.missingFrom(await storedAt(member, "kill/"))).toEqual([]);
    }
    expect(new Set(await hashes(cluster.endpoints)).size).toBe(1);
    expect(running.missingFrom(await storedAt(leader, "kill/", true))).toEqual([]);
  });

  test("after all members are killed at once and restarted, no acknowledged write is lost", async () => {
    const running = await load("all/");
    await Promise.all(cluster.members.map((member) => member.kill()));
    await running.stop();
    cluster.startAll();
    await cluster.ready();
    expect(running.count).toBeGreaterThan(200);
    for (const member of cluster.members) {
      expect(running.missingFrom(await storedAt(member, "all/"))).toEqual([]);
    }
    expect(new Set(await hashes(cluster.endpoints)).size).toBe(1);
  });

  test("members that all get SIGTERM at once end with the signal, and can start again", async () => {
    const exits = await Promise.all(cluster.members.map((member) => member.stop()));
    expect(exits).toEqual(cluster.members.map(() => ({ code: null, signal: "SIGTERM" })));
    cluster.startAll();
    await cluster.ready();
  });

  test("a leader that gets SIGTERM first transfers its leadership, and then ends with the signal", async () => {
    const leader = await cluster.leader();
    const [before] = await statuses({ endpoints: [leader.clientUrl] });
    const running = await load("term/");
    expect(await leader.stop()).toEqual({ code: null, signal: "SIGTERM" });
    const count = running.count;
    await waitFor("writes to continue", () => running.count > count + 200);
    await running.stop();
    const messages = leader.process.logLines().map(({ msg }) => msg);
    expect(messages).toContain("received signal; shutting down");
    expect(messages).toContain("leadership transfer finished");
    expect(messages).toContain("closed etcd server");
    const successor = await cluster.leader();
    const [after] = await statuses({ endpoints: [successor.clientUrl] });
    expect(after?.term).toBe((before?.term ?? 0) + 1);
    expect(running.missingFrom(await storedAt(successor, "term/"))).toEqual([]);
    leader.start();
    await leader.ready();
    expect(running.missingFrom(await storedAt(leader, "term/"))).toEqual([]);
  });
});
