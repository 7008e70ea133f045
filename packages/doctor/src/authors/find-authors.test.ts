/** Real members under virtual time. tests/e2e/authors.test.ts has the cases that need processes. */
import {
  CompareTarget,
  decodeLockResponse,
  ElectionMethods,
  encodeCampaignRequest,
  encodeLockRequest,
  encodeUnlockRequest,
  LockMethods,
  newCompare,
  newPutRequest,
  newRangeRequest,
  newRequestOp,
} from "@quorate/api";
import { largestLimits, utf8Encode } from "@quorate/base";
import type { CallerOptions, Client } from "@quorate/client";
import { expect, test } from "vitest";
import { MemoryCluster } from "@quorate/member/testing";
import { TestMembers, withMember, withMembers } from "../../../client/src/testing/test-members.ts";
import { unimplemented } from "../../../client/src/testing/test-network.ts";
import { findAuthors } from "./find-authors.ts";

const key = utf8Encode("key");
const as = (name: string) => ({ user: { name, password: "pw" } });
const at = (name: string) => ({ endpoints: [`http://${name}:2379`] });
const put = async (client: Client, more = {}) => (await client.put({ key, ...more })).header.revision;

/** Returns "AUTHOR at MEMBER" or the reason for each revision. */
async function authorsOf({ net }: TestMembers, revisions: number[], given: Partial<CallerOptions> = {}) {
  const options = { ...at("m1"), connect: net.connect, ...given };
  const authors = await findAuthors(net.client(options), options, revisions);
  return [...authors.values()].map((one) => (one.isKnown ? `${one.by} at ${one.member}` : one.reason));
}

async function enableAuth({ net }: TestMembers): Promise<void> {
  const { auth } = net.client();
  for (const name of ["root", "alice", "bob", "guest"]) await auth.userAdd(name, "pw");
  for (const name of ["root", "alice", "bob"]) await auth.userGrantRole(name, "root");
  await auth.enable();
}

function withOverrides(overrides: object, body: (members: TestMembers) => Promise<void>) {
  return async () => {
    const members = new TestMembers(await MemoryCluster.start(3, { overrides }));
    await members.net.run(() => body(members));
  };
}

const followerOf = ({ cluster }: TestMembers): string =>
  cluster.nameOf(cluster.up().findLast((member) => !member.isLeader));

test(
  "the member that received a write names its author and time, also after a change of leader",
  withMembers(3, async (members) => {
    const { net, cluster } = members;
    const anonymous = await put(net.client(at("m2")));
    await enableAuth(members);
    const first = await put(net.client({ ...at("m1"), ...as("alice") }));
    const follower = cluster.node(followerOf(members)).running;
    await net.client({ ...at(cluster.nameOf(cluster.leader())), ...as("root") }).moveLeader(follower.id);
    await net.sleep(5000);
    const second = await put(net.client({ ...at("m3"), ...as("bob") }));
    const writtenMs = cluster.clock.wallMs();
    await net.sleep(3000);
    expect(await authorsOf(members, [anonymous, first, second], as("root"))).toEqual([
      "127.0.0.1 at m2",
      "alice (127.0.0.1) at m1",
      "bob (127.0.0.1) at m3",
    ]);
    const options = { ...at("m1"), connect: net.connect, ...as("root") };
    const { timeMs } = (await findAuthors(net.client(options), options, [second])).get(second);
    expect(Math.abs(timeMs - writtenMs)).toBeLessThan(1100);
    expect(await authorsOf(members, [first], as("guest"))).toEqual(["only a user with the role root may see authors"]);
  }),
);

test(
  "a request that changes no key does not become the author of the current revision",
  withMembers(3, async (members) => {
    await enableAuth(members);
    const revision = await put(members.net.client({ ...at("m1"), ...as("alice") }));
    for (const name of ["m1", "m2"]) {
      const bob = members.net.client({ ...at(name), ...as("bob") });
      const compare = [{ ...newCompare(), key, target: CompareTarget.MOD, modRevision: 1 }];
      const success = [{ ...newRequestOp(), requestPut: { ...newPutRequest(), key } }];
      const read = [{ ...newRequestOp(), requestRange: { ...newRangeRequest(), key } }];
      expect(await bob.txn({ compare, success, failure: read })).toMatchObject({ header: { revision } });
      await bob.txn({ success: read });
      await bob.deleteRange({ key: utf8Encode("missing") });
      await bob.leaseRevoke((await bob.leaseGrant(60)).id);
      await expect(put(bob, { lease: 7n })).rejects.toThrow("lease not found");
    }
    expect(await authorsOf(members, [revision], as("root"))).toEqual(["alice (127.0.0.1) at m1"]);
  }),
);

test(
  "a revocation names its client, and an expiry does not name root",
  withMember(async (members) => {
    await enableAuth(members);
    const alice = members.net.client(as("alice"));
    const root = members.net.client(as("root"));
    const { id } = await alice.leaseGrant(60);
    const revoked = (await put(alice, { lease: id })) + 1;
    await root.leaseRevoke(id);
    const expired = (await put(alice, { lease: (await alice.leaseGrant(2)).id })) + 1;
    await members.net.sleep(4000);
    expect(await authorsOf(members, [revoked, expired], as("root"))).toEqual([
      "root (127.0.0.1) at m1",
      "lease expired at m1",
    ]);
  }),
);

test(
  "locks and elections name their clients, and the cleanup after a cancelled call does not name root",
  withMember(async (members) => {
    await enableAuth(members);
    const alice = members.net.caller(as("alice"));
    const bob = members.net.caller(as("bob"));
    const lock = encodeLockRequest({ name: key });
    const held = decodeLockResponse(await alice.call(LockMethods.lock, lock, "write"));
    await expect(bob.call(LockMethods.lock, lock, "write", { timeoutMs: 1000 })).rejects.toThrow("deadline");
    await members.net.sleep(500);
    await bob.call(LockMethods.unlock, encodeUnlockRequest({ key: held.key }), "write");
    await alice.call(ElectionMethods.campaign, encodeCampaignRequest({ name: key }), "write");
    expect(await authorsOf(members, [2, 3, 4, 5, 6], as("root"))).toEqual(
      ["alice (127.0.0.1)", "bob (127.0.0.1)", "member m1", "bob (127.0.0.1)", "alice (127.0.0.1)"].map(
        (by) => `${by} at m1`,
      ),
    );
  }),
);

test.each([
  ["the client has cancelled", 300, "deadline"],
  ["the member has timed out", 20_000, "timed out"],
])("a write that commits after %s names its author", (_, timeoutMs, message) =>
  withMembers(3, async (members) => {
    const { net, cluster } = members;
    const name = followerOf(members);
    const { running } = cluster.node(name);
    running.holdEntries(true);
    await expect(net.client(at(name)).put({ key }, { timeoutMs })).rejects.toThrow(message);
    expect(await authorsOf(members, [2])).toEqual([`${name} has not applied it yet`]);
    running.holdEntries(false);
    await net.sleep(100);
    expect(await authorsOf(members, [2])).toEqual([`127.0.0.1 at ${name}`]);
  })(),
);

test(
  "the reason names a member that is down, has restarted or runs another program, and other authors stay known",
  withMembers(3, async (members) => {
    const { net } = members;
    const revisions = [await put(net.client(at("m1"))), await put(net.client(at("m3")))];
    await net.sleep(100);
    members.kill("m3");
    expect(await authorsOf(members, revisions)).toEqual([
      "127.0.0.1 at m1",
      expect.stringMatching(/^m3 cannot be asked: http:\/\/m3:2379: /),
    ]);
    await members.restart("m3");
    await net.sleep(3000);
    expect(await authorsOf(members, revisions)).toEqual(["127.0.0.1 at m1", "m3 has started or restarted since"]);
    net.on("Authors/Find", (call) => (call.host === "m3" ? unimplemented : call.forward()));
    expect((await authorsOf(members, revisions))[1]).toMatch(/^m3 cannot be asked: it runs etcd/);
    expect((await authorsOf(members, revisions, at("m3")))[0]).toMatch(/^the endpoint cannot confirm the timeline: it/);
  }),
);

test(
  "a full ring gives a reason, and more than a thousand revisions are asked in pages",
  withOverrides({ memory: { ...largestLimits, authors: 30_000 } }, async (members) => {
    const client = members.net.client(at("m2"));
    const revisions = await Promise.all(Array.from({ length: 2100 }, () => put(client)));
    expect(
      await authorsOf(
        members,
        revisions.toSorted((a, b) => a - b),
      ),
    ).toEqual([...Array(2048).fill("m2 has overwritten its older records"), ...Array(52).fill("127.0.0.1 at m2")]);
  }),
);

test(
  "a member that installs a snapshot keeps its records, and claims no write of the snapshot",
  withOverrides({ snapshotCount: 20, snapshotCatchUpEntries: 5 }, async (members) => {
    const { net, cluster } = members;
    const name = followerOf(members);
    const leader = cluster.nameOf(cluster.leader());
    const { running } = cluster.node(name);
    const before = await put(net.client(at(name)));
    cluster.isolate(name);
    const client = net.client(at(leader));
    for (let i = 0; i < 100; i++) await put(client);
    await net.sleep(2000);
    cluster.heal();
    await net.sleep(5000);
    expect(running.findAuthors([]).snapshotRevision).toBeGreaterThan(before + 50);
    expect(await authorsOf(members, [before, before + 1, await put(net.client(at(name)))])).toEqual(
      [name, leader, name].map((one) => `127.0.0.1 at ${one}`),
    );
  }),
);

test.each([
  ["the same IDs", {}],
  ["other IDs", { initialClusterToken: "other" }],
])("a member of another timeline with %s at a listed URL does not name an author", (_, overrides) =>
  withMember(async (members) => {
    const { net, cluster } = members;
    await put(net.client());
    members.kill("m1");
    await members.restart("m1");
    await net.sleep(3000);
    // The client reads from the old member at another address. The new one has the same revision, and its URL.
    const old = net.servers.get("m1");
    net.servers.set("old", old);
    cluster.node("m1").member = undefined;
    await members.restore((etcd) => etcd.client.put({ key }), overrides);
    expect(await authorsOf(members, [2])).toEqual(["127.0.0.1 at m1"]);
    expect(await authorsOf(members, [2], at("old"))).toEqual(["m1 has started or restarted since"]);
    const both = { endpoints: [...at("old").endpoints, ...at("m1").endpoints] };
    expect(await authorsOf(members, [2], both)).toEqual([
      expect.stringMatching(/^the members are on different timelines/),
    ]);
  })(),
);
