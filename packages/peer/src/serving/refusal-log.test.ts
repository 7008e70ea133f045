import { type LogFields, toMemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { afterEach, describe, expect, test } from "vitest";
import type { HeaderFields } from "../headers.ts";
import { RefusalLog } from "./refusal-log.ts";
import { FakeHost, MemoryLogger, testClusterId } from "../testing/fake-host.ts";
import type { TransportMember } from "../testing/cluster.ts";
import { StartedMembers } from "../testing/started-members.ts";

const scope = new StartedMembers();
afterEach(() => scope.close());

const otherCluster = testClusterId + 1n;

/** Starts two members that connect to each other. */
async function strangers(b: Parameters<StartedMembers["start"]>[1]): Promise<[TransportMember, TransportMember]> {
  const one = await scope.start(0xa1n);
  const other = await scope.start(0xb2n, b);
  one.transport.addPeer(other.host.memberId, [other.url]);
  other.transport.addPeer(one.host.memberId, [one.url]);
  return [one, other];
}

function fieldsOf({ logger }: TransportMember, message: string): LogFields[] {
  return logger.lines.filter((line) => line.message === message).map(({ fields = {} }) => fields);
}

const untilLogged = (member: TransportMember, message: string): Promise<void> =>
  member.host.until(() => fieldsOf(member, message).length > 0);

describe("members that refuse to talk", () => {
  test("members of different clusters both log the IDs of both clusters", async () => {
    const members = await strangers({ clusterId: otherCluster });
    const ids = [testClusterId.toString(16), otherCluster.toString(16)] as const;
    for (const [member, own, remote] of [
      [members[0], ids[0], ids[1]],
      [members[1], ids[1], ids[0]],
    ] as const) {
      for (const message of ["request cluster ID mismatch", "a peer refuses this member: cluster ID mismatch"]) {
        await untilLogged(member, message);
        const [fields] = fieldsOf(member, message);
        expect(fields).toMatchObject({ "local-member-cluster-id": own, "remote-peer-cluster-id": remote });
        expect(fields?.["advice"]).toContain("any cluster token in their flags");
      }
    }
  });

  test("members of versions too far apart both log the versions", async () => {
    const members = await strangers({ serverVersion: "2.3.8" });
    await untilLogged(members[0], "failed version compatibility check");
    await untilLogged(members[1], "a peer refuses this member: server version incompatibility");
    expect(fieldsOf(members[0], "failed version compatibility check")).toMatchObject([
      { "remote-peer-server-version": "2.3.8", "local-member-server-version": "3.6.0" },
    ]);
  });

  test("a member and a peer that does not know it both log that it is unknown", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    a.transport.addPeer(b.host.memberId, [b.url]);
    await untilLogged(a, "a peer refuses this member: not in its member list");
    await untilLogged(b, "failed to find remote peer in cluster");
    expect(fieldsOf(b, "failed to find remote peer in cluster")).toMatchObject([
      { "remote-peer-id-from": "a1", "remote-peer-urls": a.url },
    ]);
  });

  test("a member that answers at the URL of another one is named on both sides", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    b.transport.addPeer(a.host.memberId, [a.url]);
    a.transport.addPeer(toMemberId(0xc3n), [b.url]);
    await untilLogged(a, "a peer refuses this member: member ID mismatch");
    await untilLogged(b, "ignored streaming request; ID mismatch");
  });

  test("a peer that refuses a removed member logs it", async () => {
    const a = await scope.start(0xa1n);
    const b = await scope.start(0xb2n);
    b.host.removed.add(a.host.memberId);
    a.transport.addPeer(b.host.memberId, [b.url]);
    await untilLogged(b, "a removed member tried to connect");
  });
});

describe("the log of refusals", () => {
  const from = (id: string): HeaderFields => ({ "x-server-from": id, "x-etcd-cluster-id": "1" });

  function quietLog(): { clock: VirtualClock; logger: MemoryLogger; refusals: RefusalLog } {
    const clock = new VirtualClock();
    const logger = new MemoryLogger();
    return { clock, logger, refusals: new RefusalLog(new FakeHost(1n), clock, logger) };
  }

  test("a refusal is logged once a minute for each cause and remote member", async () => {
    const { clock, logger, refusals } = quietLog();
    const refuse = (): void => {
      refusals.refused(from("a"), "cluster ID mismatch");
      refusals.refused(from("00a"), "cluster ID mismatch");
      refusals.refused(from("a"), "incompatible version");
      refusals.refused(from("b"), "cluster ID mismatch");
    };
    refuse();
    await clock.advance(59_000);
    refuse();
    expect(logger.lines).toHaveLength(3);
    await clock.advance(1_000);
    refuse();
    expect(logger.lines).toHaveLength(6);
  });

  test("requests with 1000 different sender IDs add at most 256 log lines a minute", async () => {
    const { clock, logger, refusals } = quietLog();
    const flood = (): void => {
      for (let id = 1; id <= 1000; id++) refusals.refused(from(id.toString(16)), "cluster ID mismatch");
    };
    flood();
    expect(logger.lines).toHaveLength(256);
    await clock.advance(60_000);
    flood();
    expect(logger.lines).toHaveLength(512);
  });
});
