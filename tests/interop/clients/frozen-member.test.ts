/** The client, quoratectl and the proxy while a member is frozen with SIGSTOP. Its connections stay open. */
import { Client, Session } from "@quorate/client";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import {
  ctlOk,
  ownBinary,
  pause,
  realBinary,
  runProgram,
  scaled,
  Scope,
  ServerCluster,
  serverCommand,
  type ServerMember,
  startFront,
  waitFor,
} from "../../support/index.ts";

let scope: Scope;
beforeEach(() => {
  scope = new Scope();
});
afterEach(() => scope.close());

const key = Buffer.from("k");

async function start(program: string): Promise<Record<"leader" | "follower" | "other", ServerMember>> {
  const cluster = await ServerCluster.start(scope, { program });
  const leader = await cluster.leader();
  const [follower, other] = cluster.members.filter((member) => member !== leader) as [ServerMember, ServerMember];
  return { leader, follower, other };
}

function freeze({ process }: ServerMember): void {
  process.signal("SIGSTOP");
  scope.defer(() => process.kill());
}

function open(options: ConstructorParameters<typeof Client>[0]): Client {
  const client = new Client(options);
  scope.defer(() => client.close());
  return client;
}

const servers = scaled(["quorate"], ["quorate", "etcd-3.6"]);

describe.each(servers.filter((program) => serverCommand(program) !== undefined))("%s", (program) => {
  test("a read at a follower succeeds while the leader is frozen, also with quoratectl", async () => {
    const { leader, follower } = await start(program);
    const client = open({ endpoints: [follower.clientUrl], timeoutMs: 20_000 });
    await client.put({ key, value: Buffer.from("v") });
    freeze(leader);
    const flags = [`--endpoints=${follower.clientUrl}`, "--command-timeout=20s"];
    const [range, ctl] = await Promise.all([
      client.range({ key }),
      runProgram(ownBinary("quoratectl"), [...flags, "get", "k"]),
    ]);
    expect(range.count).toBe(1);
    expect(ctl).toMatchObject({ code: 0, stdout: "k\nv\n", stderr: "" });
  });

  test.each(["follower", "leader"] as const)(
    "a session with one endpoint survives when that %s freezes",
    async (role) => {
      const members = await start(program);
      const learnt = new Set<string>();
      const onMembers = (addresses: readonly string[]): void =>
        addresses.forEach((address) => void learnt.add(address));
      const client = open({ endpoints: [members[role].clientUrl], onMembers });
      const session = await Session.open(client, { ttlSeconds: 8 });
      await waitFor("the member list", () => learnt.size === 3);
      freeze(members[role]);
      await pause(9000);
      expect(session.signal.reason).toBeUndefined();
      expect((await client.leaseTimeToLive(session.leaseId)).ttl).toBeGreaterThan(0);
      await session.close();
      await client.close();
    },
  );

  test("a proxy logs the members that it learns, and its watches continue when its only endpoint freezes", async () => {
    const { leader, follower, other } = await start(program);
    // Pings must not be the way in which the proxy notices the frozen member.
    const flags = ["--dial-keepalive-time=1h", "--dial-keepalive-timeout=1h"];
    const proxy = await startFront(scope, { program: "grpc-proxy", endpoints: [follower.clientUrl], flags });
    await waitFor("the log line", () => proxy.process.output.includes("using the members of the cluster"));
    expect(proxy.process.logLines().find(({ msg }) => msg === "using the members of the cluster")).toMatchObject({
      endpoints: [leader, follower, other].map(({ clientUrl }) => clientUrl).sort(),
    });
    const writer = open({ endpoints: [leader.clientUrl] });
    const watch = open({ endpoints: [proxy.address] }).watch({ key, startRevision: 1 });
    await writer.put({ key });
    await watch.next();
    freeze(follower);
    const { header } = await writer.put({ key });
    expect((await watch.next()).value?.events).toMatchObject([{ kv: { modRevision: header?.revision } }]);
    const health = async (): Promise<number> => (await fetch(`http://${proxy.address}/health`)).status;
    expect(await health()).toBe(200);
    freeze(leader);
    freeze(other);
    expect(await health()).toBe(503);
  });
});

test.skipIf(realBinary("etcd-3.6") === undefined || realBinary("etcdctl-3.6") === undefined)(
  "a client with a user reads from another member of etcd when its only endpoint freezes",
  async () => {
    const { follower } = await start("etcd-3.6");
    const endpoints = [follower.clientUrl];
    for (const args of ["user add root:pw", "user grant-role root root", "auth enable"]) {
      await ctlOk(args.split(" "), { program: "etcdctl-3.6", endpoints });
    }
    let members = 0;
    const onMembers = (addresses: readonly string[]): void => {
      members = addresses.length;
    };
    // Pings must not be the way in which the client notices the frozen member.
    const limits = { timeoutMs: 60_000, keepaliveTimeMs: 3_600_000 };
    const client = open({ endpoints, user: { name: "root", password: "pw" }, ...limits, onMembers });
    await client.put({ key });
    await waitFor("the member list", async () => (await client.range({ key })).count === 1 && members === 3);
    freeze(follower);
    expect((await client.range({ key })).count).toBe(1);
  },
);
