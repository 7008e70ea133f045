import { newScheduler, toMemberId } from "@quorate/base";
import { processClock } from "@quorate/base/testing";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { TransportMember } from "../testing/cluster.ts";
import { MemoryLogger, testClusterId } from "../testing/fake-host.ts";
import { relayTo } from "../testing/relay.ts";
import { StartedMembers } from "../testing/started-members.ts";
import { callIdentity } from "./identity-call.ts";
import { LeaseQueries } from "./lease-queries.ts";
import { fetchDowngradeEnabled, fetchHashKv, fetchMembers, fetchVersions, postPromote } from "./queries.ts";

const scope = new StartedMembers();
const known = toMemberId(0xb2n);
let member: TransportMember;

beforeEach(async () => {
  member = await scope.start(0xa1n);
});

afterEach(() => scope.close());

describe("queries to members", () => {
  const logger = new MemoryLogger();
  const options = { timeoutMs: 2_000, logger, clock: processClock, scheduler: newScheduler(processClock) };

  test("the members of a cluster are read from the first URL that responds, with IDs of 64 bits", async () => {
    const cluster = (await fetchMembers([member.url, "http://127.0.0.1:1"], options)).value;
    expect(cluster).toEqual({
      clusterId: testClusterId,
      members: [{ id: 161n, peerUrls: [member.url], isLearner: false, name: "n1", clientUrls: [] }],
    });
    expect(await fetchMembers(["http://127.0.0.1:1"], options)).toEqual({ kind: "closed" });
  });

  test("the features of a member are read with its versions, and are absent if it announces none", async () => {
    expect((await fetchVersions([member.url], options)).value).not.toHaveProperty("features");
    Object.assign(member.host, { features: ["one", "two"] });
    expect((await fetchVersions([member.url], options)).value?.features).toEqual(["one", "two"]);
  });

  test("versions, a downgrade in progress, and the hash of the keys are read from a member", async () => {
    const versions = { server: "3.6.0", cluster: "3.6.0", storage: "3.6.0" };
    expect((await fetchVersions([member.url], options)).value).toEqual(versions);
    expect((await fetchVersions(["http://127.0.0.1:1", member.url], options)).value).toEqual(versions);
    expect((await fetchVersions(["http://127.0.0.1:1"], options)).value).toBeUndefined();
    expect((await fetchDowngradeEnabled([member.url], options)).value).toBe(false);
    expect((await fetchHashKv([member.url], testClusterId, 7, options)).value).toEqual({
      status: 200,
      body: '{"hash":7}',
    });
  });

  test("a member cannot keep others busy with long responses, but lists of members can be long", async () => {
    member.host.serverVersion = `3.6.0${" ".repeat(100_000)}`;
    expect((await fetchVersions([member.url], options)).value).toBeUndefined();
    member.host.urls = ["x".repeat(60_000)];
    expect((await fetchMembers([member.url], options)).value.members).toHaveLength(1);
    member.host.urls = ["x".repeat(70_000)];
    expect(await fetchMembers([member.url], options)).toMatchObject({ kind: "unknown", isLate: false });
  });

  test("the list of members can be read if several members have the longest permitted URLs and names", async () => {
    const url = `http://${"u".repeat(16_000)}:1`;
    const name = "n".repeat(16_000);
    const members = Array.from({ length: 30 }, (_, i) => ({ id: i + 1, peerURLs: [url], name }));
    member.host.membersJson = () => JSON.stringify(members);
    expect((await fetchMembers([member.url], options)).value.members).toHaveLength(30);
    member.host.membersJson = () => JSON.stringify([...members, ...members]);
    expect(await fetchMembers([member.url], options)).toMatchObject({ kind: "unknown", isLate: false });
  });

  test("the refusal of a promotion is returned to the caller", async () => {
    member.host.promotion = { status: 412, body: "membership: can only promote a learner member" };
    const refusal = { status: 412, body: "membership: can only promote a learner member\n" };
    expect(await postPromote([member.url], known, options)).toEqual(refusal);
    const authorization = "bad";
    expect(await postPromote([member.url], known, { ...options, authorization })).toEqual({
      status: 500,
      body: "no\n",
    });
    expect(await postPromote(["http://127.0.0.1:1"], known, options)).toBeUndefined();
  });
});

describe("a member with several URLs", () => {
  // A request that waits for the silent URL outlasts the test.
  const options = { timeoutMs: 600_000, logger: new MemoryLogger(), scheduler: newScheduler(processClock) };
  const renew = (urls) => new LeaseQueries({}).ask(urls, "/leases", Uint8Array.of(1), options.timeoutMs);
  const relay = () => relayTo(Number(new URL(member.url).port), scope);

  beforeEach(() => {
    member.host.promotion = { status: 200, body: "[]" };
    member.host.leases = async () => ({ status: 200, body: Uint8Array.of(7) });
    member.host.identity = async () => "right";
  });

  test("each request succeeds although the first URL is silent", async () => {
    const silent = await relay();
    silent.freeze();
    const urls = [`http://127.0.0.1:${silent.port}`, member.url];
    expect((await renew(urls)).status).toBe(200);
    expect((await postPromote(urls, known, options)).status).toBe(200);
    expect((await fetchHashKv(urls, testClusterId, 7, options)).value.status).toBe(200);
    for (const fetch of [fetchMembers, fetchVersions]) expect((await fetch(urls, options)).kind).toBe("answer");
  });

  test("each request gets the member's answer although another member holds the first URL", async () => {
    const other = await scope.start(0xc3n);
    other.host.promotion = { status: 500, body: "not the leader" };
    other.host.leases = async () => ({ status: 400, body: "not a primary lessor" });
    other.host.identity = async () => "wrong";
    const urls = [other.url, member.url];
    expect((await renew(urls)).status).toBe(200);
    expect((await postPromote(urls, known, options)).status).toBe(200);
    expect((await callIdentity(urls, "{}", options, member.host.memberId)).value.body).toBe("right");
  });

  test("a promotion and a hash arrive only once although both URLs work", async () => {
    const urls = [`http://127.0.0.1:${(await relay()).port}`, member.url];
    const spies = [vi.spyOn(member.host, "promote"), vi.spyOn(member.host, "hashKv")];
    await postPromote(urls, known, options);
    await fetchHashKv(urls, testClusterId, 7, options);
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
  });
});
