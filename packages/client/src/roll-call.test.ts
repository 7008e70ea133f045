import {
  encodeClusterStatusResponse,
  encodeMemberListResponse,
  encodeStatusResponse,
  type MemberHealth,
  newMemberHealth,
  newResponseHeader,
} from "@quorate/api";
import { expect, test } from "vitest";
import { takeRollCall } from "./roll-call.ts";
import { answer, hang, inNetwork, refusal, refused, type TestNetwork } from "./testing/test-network.ts";

const headerOf = (memberId: bigint) => ({ ...newResponseHeader(), clusterId: 7n, memberId });

/** The endpoint `a` has m1, and calls m2 healthy at all times. The commit index grows by one each millisecond. */
async function presenceOfM2(net: TestNetwork, row: (nowMs: number) => Partial<MemberHealth>) {
  const m2 = { ...newMemberHealth(), id: 2n, role: "voter", state: "healthy", clientUrls: ["http://b:2379"] };
  net.serve("a", ({ method }) => {
    const status = { header: headerOf(1n), hasQuorum: true, commitIndex: 9000 + net.nowMs };
    const members = [{ ...m2, ...row(net.nowMs) }];
    return method === "Membership/Status" ? answer(encodeClusterStatusResponse({ ...status, members })) : refused;
  });
  const { presence } = await takeRollCall(net.caller({ endpoints: ["a"], timeoutMs: 5000 }), () => true);
  const found = presence.get(2n);
  return found.why ?? found.kind;
}

test.each([
  ["answers its leader", () => ({ lastContactMs: 80 }), "heard"],
  ["lags a little under constant writes", () => ({ lagEntries: 500 }), "heard"],
  ["has stopped when the call began", (ms) => ({ lastContactMs: ms }), "has not answered during this check"],
  ["stops within a second", (ms) => ({ lastContactMs: Math.max(0, ms - 900) }), "has not answered during this check"],
  ["was never heard", () => ({ lastContactMs: -1 }), "has not answered during this check"],
  ["stores nothing", (ms) => ({ lagEntries: ms + 1 }), "has not caught up"],
  ["has an unknown position", () => ({ isLagUnknown: true }), "does not tell its progress at http://b:2379"],
])(
  "a roll call judges a member by the status if its client URL is out of reach, and it %s",
  inNetwork(async (net, _, row, expected) => {
    expect(await presenceOfM2(net, row)).toBe(expected);
  }),
);

const listOf = (id: bigint) => () => answer(encodeMemberListResponse({ header: headerOf(id) }));

test.each([
  ["serves a read", 2n, "3.6.0", listOf(2n), "serves"],
  ["lets a read hang", 2n, "3.6.0", hang, "has not served a read within 5s"],
  ["has no leader", 2n, "3.6.0", () => refusal("noLeader"), "has failed a read (etcdserver: no leader)"],
  ["is etcd 3.4, and denies the key", 2n, "3.4.37", () => refusal("permissionDenied"), "serves"],
  ["is another member", 1n, "3.6.0", listOf(1n), "has not answered during this check"],
  ["passes the read to another member", 2n, "3.6.0", listOf(1n), "has not answered during this check"],
])(
  "a roll call trusts a client URL only for its own member, when the server there %s",
  inNetwork(async (net, _, id, version, read, expected) => {
    const status = answer(encodeStatusResponse({ header: headerOf(id), version }));
    net.serve("b", ({ method }) => (method === "Maintenance/Status" ? status : read()));
    expect(await presenceOfM2(net, (ms) => ({ lastContactMs: ms }))).toBe(expected);
  }),
);
