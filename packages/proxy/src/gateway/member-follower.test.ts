import { type Member, type MemberListResponse, newMember } from "@quorate/api";
import { VirtualClock } from "@quorate/base/testing";
import { ClientError } from "@quorate/client";
import { expect, test, vi } from "vitest";
import type { MemberAddresses } from "./endpoints.ts";
import { MemberFollower, readMemberAddresses } from "./member-follower.ts";

/** Starts a follower of a cluster that the test can stop. Notes the times of all requests. */
function startFollower() {
  const clock = new VirtualClock();
  const requestsMs: number[] = [];
  const warnings: string[] = [];
  const received: (readonly MemberAddresses[])[] = [];
  const cluster = { isUp: true };
  const follower = new MemberFollower({
    read: async () => {
      requestsMs.push(clock.nowMs());
      if (!cluster.isUp) throw new Error("connection refused");
      return [[{ host: "a", port: 1 }]];
    },
    onMembers: (members) => received.push(members),
    logger: { log: (level, message, fields) => warnings.push(`${level} ${message}: ${String(fields?.["error"])}`) },
    clock,
  });
  follower.start();
  return { clock, cluster, follower, requestsMs, received, warnings };
}

test("the member list is read at the start, every two seconds, and soon after a request for it", async () => {
  const { clock, follower, requestsMs, received } = startFollower();
  await clock.advance(3000);
  follower.readSoon();
  await clock.advance(100);
  follower.readSoon();
  await clock.advance(2900);
  expect(requestsMs).toEqual([0, 2000, 3500, 5500]);
  expect(received.length).toBe(4);
});

test("a cluster that does not answer causes one warning, and one more after it has answered again", async () => {
  const { clock, cluster, warnings } = startFollower();
  cluster.isUp = false;
  await clock.advance(60_000);
  expect(warnings).toEqual([expect.stringMatching(/^warn cannot read the member list; .*: connection refused$/)]);
  cluster.isUp = true;
  await clock.advance(10_000);
  cluster.isUp = false;
  await clock.advance(60_000);
  expect(warnings.length).toBe(2);
});

/** Reads the members of a cluster in which only the addresses in `answering` work. The gateway's own address is `gw`. */
function read(members: readonly Partial<Member>[], answering: readonly string[]): Promise<MemberAddresses[]> {
  const list: MemberListResponse = { header: undefined, members: members.map((one) => ({ ...newMember(), ...one })) };
  const client = { memberList: async () => list, findMembers: async () => answering };
  return readMemberAddresses(client, async ({ host }) => host === "gw");
}

test("only the addresses of started voting members that answer are used", async () => {
  const members = [
    { clientUrls: ["http://a:1", "http://a:2"] },
    { clientUrls: ["http://learner:1"], isLearner: true },
    { clientUrls: [] },
    { clientUrls: ["http://down:1"] },
  ];
  expect(await read(members, ["a:2", "http://learner:1"])).toEqual([[{ host: "a", port: 2 }], []]);
});

test("an address of several members or of the gateway is not used", async () => {
  const members = [
    { clientUrls: ["http://localhost:1", "http://a:1"] },
    { clientUrls: ["http://localhost:1"] },
    { clientUrls: ["http://gw:1"] },
    { clientUrls: ["unix:/run/etcd.sock"] },
  ];
  const answering = ["http://localhost:1", "http://a:1", "http://gw:1", "unix:/run/etcd.sock"];
  expect(await read(members, answering)).toEqual([[{ host: "a", port: 1 }], [], [], []]);
});

test("a member's URL that is no endpoint is skipped", async () => {
  expect(await read([{ clientUrls: ["ftp://a:1", "http://a:1"] }], ["ftp://a:1", "a:1"])).toEqual([
    [{ host: "a", port: 1 }],
  ]);
});

test("a request during a reading of the members starts no second reading, but shortens the pause after it", async () => {
  const clock = new VirtualClock();
  const startsMs: number[] = [];
  const log = vi.fn();
  const onMembers = vi.fn();
  const slowly = async (): Promise<never> => {
    startsMs.push(clock.nowMs());
    await clock.sleep(1000);
    throw new ClientError(14, "connection refused", "a:1", "Start a member.");
  };
  const follower = new MemberFollower({ read: slowly, onMembers, logger: { log }, clock });
  follower.start();
  follower.readSoon();
  await clock.advance(5000);
  expect([startsMs, onMembers.mock.calls]).toEqual([[0, 1500, 4500], []]);
  expect(log.mock.calls).toEqual([
    ["warn", expect.any(String), { error: "connection refused", reason: "Start a member." }],
  ]);
});
