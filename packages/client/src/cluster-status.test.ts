/** The status of a cluster, from scripted members of Quorate and of etcd. */
import {
  type ClusterStatusResponse,
  decodeRangeRequest,
  encodeAuthenticateResponse,
  encodeClusterStatusResponse,
  encodeMemberListResponse,
  encodeStatusResponse,
  encodeTxnResponse,
  type MemberHealth,
  newMember,
  newMemberHealth,
  newResponseHeader,
  Status,
} from "@quorate/api";
import { toClusterId, toMemberId } from "@quorate/base";
import { describe, expect, test } from "vitest";
import { Client } from "./client.ts";
import { parseEndpoint } from "./endpoint.ts";
import { statusEndpoints } from "./etcd-status.ts";
import { withMembers } from "./testing/test-members.ts";
import {
  answer,
  hang,
  inNetwork,
  listenersOf,
  lost,
  refusal,
  type TestNetwork,
  track,
  unimplemented,
} from "./testing/test-network.ts";

const id = (number: number) => toMemberId(BigInt(number));
const headerOf = (member: number, cluster = 7) => ({
  ...newResponseHeader(),
  clusterId: toClusterId(BigInt(cluster)),
  memberId: id(member),
});
const status = (fields: Partial<ClusterStatusResponse>) => answer(encodeClusterStatusResponse(fields));
const junk = answer(Uint8Array.of(0x0a, 0x7f));

describe("clusterStatus", () => {
  // An endpoint is `quorum`, `none` or `down`, with the time of its answer.
  test.each([
    ["quorum@Infinity down@0 quorum@10", "c", 10],
    ["none@0 quorum@499", "b", 499],
    ["quorum@501 none@0", "b", 500],
    ["quorum@3000 none@2000", "a", 3000],
    ["none@20 none@10 down@30", "a", 30],
  ])(
    "of the endpoints %j, the status of %s counts after %i ms",
    inNetwork(async (net, endpoints, winner, afterMs) => {
      for (const [at, text] of endpoints.split(" ").entries()) {
        const [kind, ms] = text.split("@");
        const host = "abc".charAt(at);
        const outcome = kind === "down" ? lost : status({ hasQuorum: kind === "quorum", operation: host });
        net.serve(host, () => net.sleep(Number(ms)).then(() => outcome));
      }
      const { signal } = new AbortController();
      expect([(await net.client().clusterStatus({ signal })).operation, net.nowMs]).toEqual([winner, afterMs]);
      expect([net.calls.every((call) => call.signal?.aborted), listenersOf(signal)]).toEqual([true, 0]);
    }),
  );

  test(
    "the status is asked for every 200 ms until the timeout, and the error names each endpoint",
    inNetwork(async (net) => {
      await net.sleep(1000);
      const client = net.client({ endpoints: ["a", "b"], timeoutMs: 600 });
      const explanation = expect.stringMatching(
        /^No endpoint answers.*\n {2}a: connection refused\n {2}b: connection refused$/,
      );
      expect(await net.failure(client.clusterStatus())).toMatchObject({
        error: { status: Status.deadlineExceeded, endpoint: "a", explanation },
        afterMs: 400,
      });
      expect(net.calls.map(({ timeoutMs }) => timeoutMs)).toEqual([600, 600, 400, 400, 200, 200]);
      expect(await net.failure(client.clusterStatus({ timeoutMs: Infinity }))).toMatchObject({
        error: { message: "connection refused" },
        afterMs: 0,
      });
      const later = client.clusterStatus();
      await net.sleep(100);
      net.serve("b", () => status({ hasQuorum: true }));
      expect((await later).hasQuorum).toBe(true);
    }),
  );

  test(
    "a refusal of the status ends the call at once if all endpoints refuse, and otherwise at its timeout",
    inNetwork(async (net) => {
      net.serve("b", () => refusal("permissionDenied"));
      const error = { code: "permissionDenied" };
      expect(await net.failure(net.client().clusterStatus())).toMatchObject({ error, afterMs: 0 });
      expect(await net.failure(net.client({ endpoints: ["a", "b"] }).clusterStatus({ timeoutMs: 300 }))).toMatchObject({
        error,
        afterMs: 200,
      });
      await expect(net.client({ endpoints: [] }).clusterStatus()).rejects.toThrow("no endpoints");
    }),
  );

  test(
    "reading the status ends with its signal and with its client",
    inNetwork(async (net) => {
      net.serve("a", hang);
      const client = net.client();
      const controller = new AbortController();
      const aborted = track(client.clusterStatus({ signal: controller.signal, timeoutMs: Infinity }));
      const closed = track(client.clusterStatus());
      await net.sleep(1);
      controller.abort();
      await net.sleep(1);
      await client.close();
      await net.sleep(1);
      expect([aborted.error, closed.error]).toMatchObject([
        { name: "AbortError" },
        { message: "the client is closed" },
      ]);
    }),
  );

  test(
    "a client logs in for the status only if a member asks for a user",
    inNetwork(async (net) => {
      net.serve("a", () => status({ hasQuorum: true }));
      net.on("Auth/Authenticate", answer(encodeAuthenticateResponse({ token: "t" })));
      const client = net.client({ user: { name: "u", password: "p" } });
      net.on("Membership/Status", lost, 1);
      await client.clusterStatus();
      expect(net.callsOf("Auth/Authenticate")).toEqual([]);
      net.on("Membership/Status", ({ metadata }) => (metadata.length === 0 ? refusal("userEmpty") : undefined));
      expect((await client.clusterStatus()).hasQuorum).toBe(true);
      const before = net.calls.length;
      await expect(net.client().clusterStatus()).rejects.toMatchObject({ code: "userEmpty" });
      expect(net.calls).toHaveLength(before + 1);
    }),
  );
});

describe("slow answers", () => {
  test(
    "a late endpoint leaves the status unknown, and a console asks again over the same connection",
    inNetwork(async (net) => {
      net.serve("a", () => net.sleep(4500).then(() => status({ hasQuorum: true })));
      const client = new Client(Object.assign(net.caller(), { keepsStatusConnections: true }));
      await expect(client.clusterStatus({ timeoutMs: 4000 })).rejects.toMatchObject({
        explanation: expect.stringMatching(/^The status is unknown.*\n.*a:2379: did not answer within 4 s$/),
      });
      expect([(await client.clusterStatus()).hasQuorum, net.dials.length]).toEqual([true, 1]);
    }),
  );

  test.each([
    [2000, 5000, true, /^$/],
    [6000, 20_000, true, /^$/],
    [60_000, 5000, false, /^m1: did not answer within [\d.]+ s; m2: .*; m3: /],
  ])(
    "a learner whose questions take %i ms denies no quorum within %i ms",
    withMembers(3, async (members, delayMs, timeoutMs, hasQuorum, doubt) => {
      const { net, etcd } = members;
      await net.sleep(6000);
      await etcd.client.memberAdd(["http://m4:2380"], true);
      await members.join("m4");
      await net.sleep(2000);
      members.statusDelayMs = delayMs;
      const found = await net.client({ endpoints: ["m4"], timeoutMs }).clusterStatus();
      expect(found).toMatchObject({ hasQuorum, quorumDoubt: expect.stringMatching(doubt) });
    }),
  );

  test(
    "a voter without a leader reports the lost quorum at the first call, even if the others are silent",
    withMembers(3, async (members) => {
      for (const name of ["m2", "m3"]) members.kill(name);
      members.statusDelayMs = 60_000;
      await members.net.sleep(3000);
      expect(await members.net.client().clusterStatus()).toMatchObject({ hasQuorum: false, quorumDoubt: "" });
      expect(members.net.callsOf("Membership/Status").filter(({ host }) => host === "m1")).toHaveLength(1);
    }),
  );

  test(
    "members of etcd that need 1.5 s are asked again with a longer deadline",
    inNetwork(async (net) => {
      for (const method of ["Maintenance/Status", "KV/Range"])
        net.on(method, (call) => net.sleep(1500).then(call.forward));
      expect(statesOf(await serveEtcd(net, [{}, {}, {}])())).toBe("healthy healthy healthy");
    }),
  );
});

interface EtcdMember {
  readonly is?: "down" | "frozen" | "unstarted" | "junk";
  readonly isLearner?: boolean;
  readonly leader?: number;
  readonly term?: number;
  readonly index?: number;
  readonly cluster?: number;
}

/** Starts the members m1, m2, … of etcd. By default, each follows m1 and has 5,000 entries. */
function serveEtcd(net: TestNetwork, members: EtcdMember[]) {
  const listed = members.map(({ is, isLearner = false }, at) => ({
    ...newMember(),
    id: id(at + 1),
    name: `m${at + 1}`,
    isLearner,
    clientUrls: is === "unstarted" ? [] : [`http://m${at + 1}:2379`],
  }));
  for (const [at, { is, isLearner, leader = 1, term = 2, index = 5000, cluster }] of members.entries()) {
    const header = headerOf(at + 1, cluster);
    const answers = {
      "Cluster/MemberList": isLearner
        ? refusal("notSupportedForLearner")
        : answer(encodeMemberListResponse({ header, members: listed })),
      "Maintenance/Status": answer(
        encodeStatusResponse({ header, leader: id(leader), raftTerm: term, raftIndex: index }),
      ),
      "KV/Txn": isLearner ? refusal("notSupportedForLearner") : answer(encodeTxnResponse({ header })),
      "KV/Range": refusal("timeout"),
    };
    if (is === "frozen") net.freeze(`m${at + 1}`);
    if (is !== "down" && is !== "unstarted")
      net.serve(`m${at + 1}`, ({ method }) => (is === "junk" ? junk : (Reflect.get(answers, method) ?? unimplemented)));
  }
  return (options = {}) => net.client({ endpoints: ["http://m1:2379"], ...options }).clusterStatus();
}

const statesOf = ({ members }: ClusterStatusResponse) => members.map(({ state }) => state).join(" ");

describe("the status of etcd", () => {
  test(
    "the status of etcd has a row for each member, and says what it cannot know",
    inNetwork(async (net) => {
      const read = serveEtcd(net, [
        {},
        { index: 4000 },
        { is: "down" },
        { isLearner: true, index: 3999 },
        { isLearner: true, is: "unstarted" },
      ]);
      expect(await read()).toMatchObject({
        header: { clusterId: 7n },
        leader: 1n,
        hasQuorum: true,
        commitIndex: 5000,
        missingGuarantees: { length: 3 },
        members: [
          {
            id: 1n,
            name: "m1",
            role: "voter",
            state: "healthy",
            reason: "",
            lagEntries: 0,
            isLagUnknown: false,
            lastContactMs: 0,
            isForeign: true,
          },
          { state: "healthy", lagEntries: 1000 },
          {
            state: "unreachable",
            reason: "it does not answer at http://m3:2379",
            isLagUnknown: true,
            lastContactMs: -1,
          },
          { role: "learner", state: "catching-up", lagEntries: 1001 },
          { role: "learner", state: "unstarted" },
        ],
      });
      expect(net.dials.map(({ host }) => host)).toEqual(["m1", "m2", "m3", "m4"]);
      expect(decodeRangeRequest(net.callsOf("KV/Range")[0]?.message ?? expect.unreachable())).toMatchObject({
        countOnly: true,
        serializable: false,
      });
    }),
  );

  test.each<[string, EtcdMember[], number, string]>([
    [
      "a member without a leader",
      [{ leader: 0, term: 9 }, { leader: 2 }, { leader: 2 }],
      2,
      "unreachable healthy healthy",
    ],
    ["an old leader", [{}, { leader: 3, term: 3 }, { leader: 3, term: 3 }], 3, "healthy healthy healthy"],
    ["an old leader at the end", [{ term: 3 }, { term: 3 }, { leader: 3 }], 1, "healthy healthy healthy"],
    ["no leader", [{ leader: 0 }, { leader: 0 }, { leader: 0 }], 0, "healthy healthy healthy"],
    [
      "a leader that only a learner follows",
      [{}, { is: "down" }, { leader: 0 }, { isLearner: true }],
      0,
      "healthy unreachable healthy healthy",
    ],
    ["a frozen member", [{}, {}, { is: "frozen" }], 1, "healthy healthy unreachable"],
    [
      "other programs at its addresses",
      [{}, { is: "junk" }, { cluster: 8, index: 9000 }],
      0,
      "healthy unreachable unreachable",
    ],
  ])(
    "the status of etcd with %s has the right leader, quorum and states",
    inNetwork(async (net, name, members, leader, states) => {
      const found = await serveEtcd(net, members)();
      expect([found.leader, found.hasQuorum, statesOf(found)]).toEqual([BigInt(leader), leader !== 0, states]);
      expect(net.nowMs).toBe(name === "a frozen member" ? 2000 : 0);
    }),
  );

  test.each([answer(), refusal("permissionDenied")])(
    "a read that etcd answers or refuses proves a quorum of unreachable members: %#",
    inNetwork(async (net, outcome) => {
      net.on("KV/Range", outcome);
      expect(await serveEtcd(net, [{}, { is: "down" }, { is: "down" }])()).toMatchObject({
        hasQuorum: true,
        leader: 1n,
      });
    }),
  );

  test(
    "the status of etcd fails if its endpoint does not list the members",
    inNetwork(async (net) => {
      const read = serveEtcd(net, [{ isLearner: true }, {}]);
      await expect(read({ timeoutMs: 100 })).rejects.toMatchObject({
        explanation: expect.stringContaining("m1:2379 is a learner of etcd"),
      });
      net.on("Cluster/MemberList", refusal("permissionDenied"));
      const { error } = await net.failure(read());
      expect(error).toMatchObject({ code: "permissionDenied", explanation: expect.not.stringContaining("learner") });
    }),
  );

  test(
    "with authentication, an address gets the credentials only after it has shown the cluster, or as a learner",
    inNetwork(async (net) => {
      const read = serveEtcd(net, [{}, { isLearner: true }, { cluster: 8 }, {}, {}]);
      net.on("KV/Txn", ({ host }) => (host === "m4" ? lost : undefined));
      net.on("Maintenance/Status", ({ metadata, host }) =>
        metadata.length === 0 ? refusal("userEmpty") : host === "m5" ? lost : undefined,
      );
      expect(statesOf(await read({ metadata: [["token", "t"]] }))).toBe(
        "healthy healthy unreachable unreachable unreachable",
      );
      expect(new Set(net.calls.flatMap(({ host, metadata }) => (metadata.length > 0 ? host : [])))).toEqual(
        new Set(["m1", "m2", "m5"]),
      );
      await expect(read()).rejects.toMatchObject({ code: "userEmpty" });
      net.on("Maintenance/Status", refusal("permissionDenied"));
      await expect(read({ metadata: [["token", "t"]] })).rejects.toMatchObject({ code: "permissionDenied" });
    }),
  );

  test(
    "an address that asks for a user does not make the client log in",
    inNetwork(async (net) => {
      const read = serveEtcd(net, [{}, {}, { cluster: 8 }]);
      net.on("Maintenance/Status", ({ host }) => (host === "m3" ? refusal("userEmpty") : undefined));
      expect(statesOf(await read({ user: { name: "u", password: "p" } }))).toBe("healthy healthy unreachable");
      expect(net.callsOf("Auth/Authenticate")).toEqual([]);
    }),
  );

  test.each([
    ["has a quorum", { hasQuorum: true }, true, "m3"],
    ["has no quorum, and etcd cannot read", { hasQuorum: false }, false, "m2"],
    ["has no quorum, but etcd can read", { hasQuorum: false }, true, ""],
    ["belongs to another cluster", { hasQuorum: true, header: headerOf(3, 8) }, true, ""],
  ])(
    "in a mixed cluster, the right status counts if a member of Quorate %s",
    inNetwork(async (net, _, fields, canRead, winner) => {
      const read = serveEtcd(net, [{}, {}, {}]);
      if (canRead) net.on("KV/Range", answer());
      net.on("Membership/Status", ({ host }) =>
        host === "m1" ? undefined : status({ header: headerOf(2), operation: host, ...(host === "m3" && fields) }),
      );
      expect((await read()).operation).toBe(winner);
    }),
  );

  test(
    "the lag of etcd's followers completes the status from a member of Quorate",
    inNetwork(async (net) => {
      const read = serveEtcd(net, [{}, { index: 5000 }, { index: 4999 }, { index: 1 }, { index: 1 }]);
      const row = (number: number, more: Partial<MemberHealth> = {}) => ({
        ...newMemberHealth(),
        id: id(number),
        role: "voter",
        state: "healthy",
        isLagUnknown: true,
        clientUrls: [`http://m${number}:2379`],
        ...more,
      });
      const members = [
        row(1, { isLagUnknown: false }),
        row(2),
        row(3),
        row(4, { state: "unreachable" }),
        row(5, { isLagUnknown: false }),
        row(6),
      ];
      const fields = { header: headerOf(1), hasQuorum: true, members, canLose: { members: 9, zones: 9 } };
      net.on("Membership/Status", status({ ...fields, commitIndex: 6000 }), 1);
      const found = await read();
      expect(
        found.members.map(({ state, lagEntries, isLagUnknown }) => `${state} ${isLagUnknown ? "?" : lagEntries}`),
      ).toEqual(["healthy 0", "healthy 1000", "catching-up 1001", "unreachable ?", "healthy 0", "healthy ?"]);
      expect([found.canLose?.members, net.callsOf("Maintenance/Status").map(({ host }) => host)]).toEqual([
        0,
        ["m1", "m2", "m3", "m6"],
      ]);
      net.on("Membership/Status", status({ ...fields, commitIndex: 10 }), 1);
      expect(await read()).toMatchObject({ canLose: { members: 9 }, members: { 2: { lagEntries: 1 } } });
      net.on("Membership/Status", status({ ...fields, members: members.slice(0, 1) }), 1);
      const before = net.calls.length;
      await read();
      expect(net.calls).toHaveLength(before + 1);
    }),
  );

  test.each([
    ["http://own:1", ["http://own:1", "http://a:1", "https://b:1"]],
    ["https://b:1", ["https://b:1"]],
  ])("from %s, a client asks each listed address once, but no socket, and none without its TLS", (from, expected) => {
    const members = [
      { clientUrls: ["http://a:1", "unix:path", "not a URL"] },
      { clientUrls: ["https://b:1", "http://a:1"] },
    ];
    expect(statusEndpoints(parseEndpoint(from), members).map(({ text }) => text)).toEqual(expected);
  });
});
