/** Changes of members, against real members. Without the calls of `quoratepb.Membership`, they look like etcd. */
import {
  decodeApplyRequest,
  decodeMemberListResponse,
  decodeMoveLeaderRequest,
  decodeOperationRequest,
  decodeStatusResponse,
  encodeAuthenticateResponse,
  encodeMemberListResponse,
  encodeOperation,
  encodeStatusResponse,
  type Operation,
  Status,
} from "@quorate/api";
import { describe, expect, test } from "vitest";
import { type TestMembers, withMember, withMembers } from "../testing/test-members.ts";
import {
  answer,
  collect,
  inNetwork,
  listenersOf,
  lost,
  refusal,
  type TestNetwork,
  track,
  unimplemented,
} from "../testing/test-network.ts";
import { OperationError } from "../typed/errors.ts";
import type { ChangeRequest, Edit } from "./membership.ts";

const add = (member: string, action: "add" | "add-learner" = "add"): Edit => ({
  action,
  member,
  peerUrls: [`http://${member}:2380`],
});
const remove = (member: string): Edit => ({ action: "remove", member });

/** The host of each member. A learner has a question mark. */
const membersOf = ({ cluster }: TestMembers) =>
  (cluster.leader()?.stateMachine.membership.list() ?? [])
    .map(({ peerUrls, isLearner }) => new URL(peerUrls[0] ?? "").hostname + (isLearner ? "?" : ""))
    .sort()
    .join(" ");

async function until(net: TestNetwork, condition: () => boolean) {
  for (const endMs = net.nowMs + 30_000; !condition(); await net.sleep(20)) expect(net.nowMs).toBeLessThan(endMs);
}

async function joinWhenAdded(members: TestMembers, name: string) {
  await until(members.net, () => membersOf(members).includes(name));
  await members.net.sleep(200);
  await members.join(name);
}

describe("operations of the cluster", () => {
  test(
    "members.replace swaps the only member that the client knows, and reports its progress",
    withMember(async (members) => {
      const { net } = members;
      const etcd = net.etcd({ followMembers: true });
      const plan = await etcd.members.plan([add("m2")]);
      expect([plan.isSingleSteps, plan.after?.voters, membersOf(members)]).toEqual([false, ["m1", "m2"], "m1"]);
      const states: string[] = [];
      const options = { id: "swap", onProgress: ({ state }: Operation) => states.push(state) };
      const swapped = etcd.members.replace("m1", { name: "m2", peerUrls: ["http://m2:2380"], zone: "z" }, options);
      await joinWhenAdded(members, "m2");
      expect(await swapped).toMatchObject({
        id: "swap",
        state: "succeeded",
        plan: { edits: [{ zone: "z" }, { action: "remove" }] },
      });
      expect([states.join(" "), membersOf(members)]).toEqual([expect.stringMatching(/^(running )+succeeded$/), "m2"]);
      expect([(await etcd.members.status()).hasQuorum, await etcd.client.membership.history()]).toMatchObject([
        true,
        [{ id: "swap" }],
      ]);
    }),
  );

  test(
    "members.apply throws OperationError after a cancellation, and its own timeout leaves the change running",
    withMember(async (members) => {
      const { etcd, net } = members;
      await expect(etcd.members.plan([remove("nobody")])).rejects.toMatchObject({ code: "memberNotFound" });
      await expect(etcd.members.apply([remove("nobody")])).rejects.toMatchObject({ code: "memberNotFound" });
      const apply = (timeoutMs?: number) => etcd.members.apply([add("m2", "add-learner")], { id: "op", timeoutMs });
      expect(await net.failure(apply(6000))).toMatchObject({
        error: { status: Status.deadlineExceeded },
        afterMs: 6000,
      });
      expect(membersOf(members)).toBe("m1 m2?");
      const again = track(apply());
      await etcd.client.membership.cancel();
      await until(net, () => again.state !== "pending");
      expect(again.error).toBeInstanceOf(OperationError);
      expect(again.error).toMatchObject({
        name: "OperationError",
        operation: { id: "op", state: "cancelled" },
        message: expect.stringContaining("has ended as cancelled"),
      });
      const streams = net.streams.length;
      await expect(apply()).rejects.toBeInstanceOf(OperationError);
      expect([membersOf(members), net.streams.length, net.callsOf("Membership/Status")]).toEqual(["m1", streams, []]);
    }),
  );

  test(
    "each change gets a random ID, which a repeated request keeps, and lowers the tolerance only if permitted",
    inNetwork(async (net) => {
      net.serve("a", () => answer(encodeOperation({ state: "succeeded" })));
      const { members } = net.etcd();
      net.on("Membership/Apply", lost, 1);
      net.time.random = () => 0.5;
      await members.apply([add("m2")]);
      net.time.random = () => 2 ** -40;
      await members.apply([{ action: "demote", member: "m1" }], { allowLowerTolerance: true });
      expect(net.calls.map(({ message }) => decodeApplyRequest(message))).toMatchObject([
        { id: "800000000000", allowLowerTolerance: false, edits: [{ peerUrls: ["http://m2:2380"], zone: "" }] },
        { id: "800000000000" },
        { id: "000000000100", allowLowerTolerance: true, edits: [{ action: "demote", member: "m1", peerUrls: [] }] },
      ]);
    }),
  );

  const running = (stepsDone: number) => encodeOperation({ id: "op", state: "running", stepsDone });

  test(
    "the watch of an operation continues at other members, with its ID and a token, and skips old states",
    inNetwork(async (net) => {
      net.serve("a b");
      net.on("Auth/Authenticate", () => answer(encodeAuthenticateResponse({ token: "t" })));
      const { signal } = new AbortController();
      const watch = net.client({ user: { name: "u", password: "p" } }).membership.watch("", { signal });
      const first = watch.next();
      await net.sleep(1);
      const server = () => net.streams.at(-1)?.server ?? expect.unreachable();
      server().write(running(1));
      expect((await first).value?.stepsDone).toBe(1);
      for (const steps of [2, 3]) server().write(running(steps));
      server().end();
      await net.sleep(1);
      const loop = collect(watch);
      await net.sleep(200);
      server().fail(lost.status, lost.message);
      await net.sleep(200);
      net.freeze("b");
      await net.sleep(3000);
      server().write(encodeOperation({ id: "op", state: "failed", stepsDone: 4 }));
      await net.sleep(1);
      expect([loop.items.map(({ stepsDone }) => stepsDone), loop.end.state, listenersOf(signal)]).toEqual([
        [3, 4],
        "resolved",
        0,
      ]);
      const streams = net.streams.map(
        (one) =>
          `${one.host} ${one.server.metadata.join()} ${one.requests.map((message) => decodeOperationRequest(message).id).join()}`,
      );
      expect([streams, net.streams[1]?.atMs]).toEqual([
        ["a token,t ", "a token,t op", "b token,t op", "a token,t op"],
        102,
      ]);
    }),
  );

  test(
    "the watch of an operation gives up after 30 s without a member, counted again for each outage",
    inNetwork(async (net) => {
      net.serve("a");
      let servesAtMs = 30_000;
      net.onStream = (stream) => {
        if (net.nowMs === servesAtMs) stream.write(running(1));
        return lost;
      };
      const { membership } = net.client();
      const loop = collect(membership.watch("op"));
      await until(net, () => net.nowMs >= 30_000);
      await net.sleep(30_050);
      expect([loop.items.length, loop.end.state]).toEqual([1, "pending"]);
      await net.sleep(100);
      expect(loop.end.error).toMatchObject({ message: lost.message });
      servesAtMs = -1;
      net.onStream = () => refusal("permissionDenied");
      expect(await net.failure(membership.watch().next())).toMatchObject({
        error: { code: "permissionDenied" },
        afterMs: 0,
      });
    }),
  );

  test(
    "the watch of an operation looks for members each second, and ends with its signal and its client",
    inNetwork(async (net) => {
      net.servers.set("a", {
        unary: () => answer(),
        stream: (stream) => stream.onHalfClose(() => stream.write(running(1))),
      });
      const client = net.client({ followMembers: true });
      const controller = new AbortController();
      const aborted = collect(client.membership.watch("op", { signal: controller.signal }));
      await net.sleep(2500);
      expect([aborted.items.length, net.calls.map(({ atMs }) => atMs)]).toEqual([1, [0, 1000, 2000]]);
      controller.abort();
      const closed = collect(client.membership.watch("op"));
      await net.sleep(1);
      await client.close();
      await net.sleep(1);
      expect([aborted.end.error, closed.end.error]).toMatchObject([
        { name: "AbortError" },
        { message: "the client is closed" },
      ]);
    }),
  );
});

describe("single steps", () => {
  function likeEtcd({ net }: TestMembers) {
    for (const method of ["Plan", "Apply", "Status"]) net.on(`Membership/${method}`, unimplemented);
    const { membership } = net.client({ followMembers: true });
    const start = (request: ChangeRequest, signal?: AbortSignal) => {
      const { items, end } = collect(membership.change(request, { signal }));
      return {
        items,
        waitsFor: (text: string) => until(net, () => items.at(-1)?.waitingFor.includes(text) === true),
        last: () => until(net, () => end.state !== "pending").then(() => end.error ?? items.at(-1)),
      };
    };
    return { membership, start };
  }
  const changesOf = (net: TestNetwork) =>
    net.calls.flatMap(({ method }) => /Member(Add|Promote|Remove)|MoveLeader/.exec(method)?.[0] ?? []);

  test(
    "against etcd, the client replaces the leader one step at a time, and hands the leadership to a member that stays",
    withMembers(3, async (members) => {
      const { net, cluster } = members;
      await net.sleep(5000);
      const old = cluster.nameOf(cluster.leader() ?? expect.unreachable());
      const [leaving = "", staying] = (await members.etcd.client.memberList()).members
        .map(({ name }) => name)
        .filter((name) => name !== old);
      const request = {
        edits: [add("m4"), remove(old), remove(leaving)],
        requestedBy: "ann",
        allowLowerTolerance: true,
      };
      const change = likeEtcd(members).start(request);
      await change.waitsFor("m4 has not started at http://m4:2380, or cannot be reached there");
      await members.join("m4");
      const last = await change.last();
      expect(last).toMatchObject({
        id: "",
        state: "succeeded",
        reason: "",
        requestedBy: "ann",
        waitTimeoutMs: 600_000,
        plan: { steps: [], after: { voters: [staying, "m4"] } },
      });
      expect(membersOf(members)).toBe(`${staying} m4`);
      expect([...new Set(changesOf(net))]).toEqual(["MemberAdd", "MemberPromote", "MemberRemove", "MoveLeader"]);
      const [move, ...others] = net.callsOf("Maintenance/MoveLeader");
      expect([move?.host, decodeMoveLeaderRequest(move?.message ?? expect.unreachable()).targetId, others]).toEqual([
        old,
        cluster.leader()?.id,
        [],
      ]);
      const steps = change.items.slice(0, -1);
      expect([[...new Set(steps.map(({ stepsDone }) => stepsDone))], new Set(steps.map(({ state }) => state))]).toEqual(
        [[1, 3, 4, 5, 6], new Set(["running"])],
      );
    }),
  );

  test(
    "a change offers the leadership to a voter at each address of the leader, and goes on if that fails",
    withMembers(2, async (members) => {
      const { net, cluster } = members;
      await net.sleep(5000);
      const old = cluster.nameOf(cluster.leader() ?? expect.unreachable());
      const transferee = cluster.up().find((member) => !member.isLeader)?.id;
      await members.etcd.client.memberAdd(["http://m3:2380"], true);
      await joinWhenAdded(members, "m3");
      await net.sleep(5000);
      net.on("Maintenance/MoveLeader", lost);
      // The learner comes first.
      net.on("Cluster/MemberList", (call) =>
        call.forward().then((outcome) => {
          if (!outcome.ok) return outcome;
          const list = decodeMemberListResponse(outcome.message);
          list.members.sort((a, b) => Number(b.isLearner) - Number(a.isLearner));
          return answer(encodeMemberListResponse(list));
        }),
      );
      const change = likeEtcd(members).start({ edits: [remove(old)] });
      await until(net, () => changesOf(net).includes("MemberRemove"));
      expect(await change.last()).toMatchObject({ state: "succeeded" });
      const offers = net
        .callsOf("Maintenance/MoveLeader")
        .map(({ host, message, timeoutMs }) => [host, decodeMoveLeaderRequest(message).targetId, timeoutMs]);
      expect(offers).toEqual([...new Set([old, "m1"])].map((host) => [host, transferee, 5000]));
    }),
  );

  test(
    "a plan for etcd says what it lacks, and a change that is refused before its first step throws",
    withMembers(3, async (members) => {
      const { net } = members;
      net.on("Membership/Plan", { ...refusal("changeRefused"), reason: "OPERATIONS_UNSUPPORTED" }, 1);
      expect((await members.etcd.members.plan([add("m4")])).missingGuarantees).toHaveLength(2);
      const { membership, start } = likeEtcd(members);
      const { missingGuarantees, isSingleSteps } = await membership.plan([add("m4")]);
      expect([isSingleSteps, missingGuarantees.length, missingGuarantees[2]]).toEqual([
        true,
        3,
        expect.stringContaining("no zones"),
      ]);
      expect(await start({ edits: [add("m4")], id: "op" }).last()).toMatchObject({ status: Status.unimplemented });
      expect(await start({ edits: [add("m4")], configuration: "old" }).last()).toMatchObject({
        reason: "MEMBERS_CHANGED",
      });
      expect(await start({ edits: [remove("m1")] }).last()).toMatchObject({ reason: "LOWERS_TOLERANCE" });
      net.on("Cluster/MemberAdd", refusal("permissionDenied"), 1);
      expect(await start({ edits: [add("m4")] }).last()).toMatchObject({ code: "permissionDenied" });
      for (const host of ["m2", "m3"]) net.stop(host);
      net.on("KV/Range", refusal("timeout"));
      await expect(membership.plan([add("m4")])).rejects.toMatchObject({ code: "noLeader", details: { reached: "1" } });
    }),
  );

  test(
    "a change finds a member whose addition lost its response, and removes it after the time limit",
    withMember(async (members) => {
      const { net } = members;
      await net.sleep(5000);
      net.loseAnswer("Cluster/MemberAdd");
      const change = likeEtcd(members).start({ edits: [add("m2")], waitTimeoutMs: 1000 });
      await change.waitsFor("m2 has not started");
      expect(change.items[0]?.waitingFor).toBe(lost.message);
      expect(await change.last()).toMatchObject({
        state: "failed",
        reason: expect.stringContaining("time limit of 1 s"),
      });
      expect([changesOf(net), membersOf(members)]).toEqual([["MemberAdd", "MemberRemove"], "m1"]);
    }),
  );

  test(
    "a change waits without limit for a learner that catches up, but not for one that has stopped",
    withMember(async (members) => {
      const { net } = members;
      await net.sleep(5000);
      net.on("Maintenance/Status", (call) =>
        call.forward().then((outcome) => {
          if (!outcome.ok) return outcome;
          return answer(
            encodeStatusResponse({
              ...decodeStatusResponse(outcome.message),
              raftIndex: call.host === "m1" ? 5000 : 3000,
            }),
          );
        }),
      );
      const change = likeEtcd(members).start({ edits: [add("m2")], waitTimeoutMs: 1500 });
      await joinWhenAdded(members, "m2");
      await change.waitsFor("m2 is catching up");
      await net.sleep(2000);
      expect(change.items.at(-1)).toMatchObject({
        state: "running",
        catchUps: [{ member: "m2", unit: "entries", done: 3000, total: 5000 }],
      });
      net.stop("m2");
      const startMs = net.nowMs;
      const reason = "m2 is unreachable: it does not answer at http://m2:2379, and the time limit of 1.5 s is over";
      expect(await change.last()).toMatchObject({ state: "failed", reason, plan: { after: { voters: ["m1"] } } });
      expect([net.nowMs - startMs, change.items.at(-2)?.catchUps, membersOf(members)]).toEqual([
        expect.closeTo(1650, -2.5),
        [],
        "m1",
      ]);
    }),
  );

  test(
    "a change to add a learner succeeds when the learner has caught up, after refusals that pass",
    withMember(async (members) => {
      const { net } = members;
      await net.sleep(5000);
      for (const code of ["learnerNotReady", "memberNotLearner", "memberNotFound"] as const)
        net.on("Cluster/MemberAdd", { ...refusal(code), explanation: `${code}.` }, 1);
      const change = likeEtcd(members).start({ edits: [add("m2", "add-learner")] });
      await joinWhenAdded(members, "m2");
      expect([await change.last(), membersOf(members)]).toMatchObject([{ state: "succeeded" }, "m1 m2?"]);
      expect(change.items.slice(0, 4).map(({ waitingFor }) => waitingFor)).toEqual([
        "learnerNotReady",
        "memberNotLearner",
        "memberNotFound",
        "",
      ]);
      expect(change.items.map(({ plan }) => plan?.edits[0]?.id === 0n).slice(2, 4)).toEqual([true, false]);
    }),
  );

  test(
    "a change takes no step twice while a member list lacks the last one, for at most ten seconds",
    withMember(async (members) => {
      const { net } = members;
      await net.sleep(5000);
      await members.etcd.client.memberList();
      const before = await net.calls.at(-1)?.forward();
      const endStale = net.on("Cluster/MemberList", before ?? lost);
      const controller = new AbortController();
      const change = likeEtcd(members).start({ edits: [add("m2")], waitTimeoutMs: 1000 }, controller.signal);
      await net.sleep(9900);
      expect([changesOf(net), change.items.at(-1)]).toMatchObject([
        ["MemberAdd"],
        { state: "running", waitingFor: "" },
      ]);
      controller.abort();
      await net.sleep(1000);
      endStale();
      expect([await change.last(), membersOf(members)]).toMatchObject([
        { state: "cancelled", reason: "it was cancelled" },
        "m1",
      ]);
      net.on("Cluster/MemberList", before ?? lost);
      const second = likeEtcd(members).start({ edits: [add("m2")] });
      expect(await second.last()).toMatchObject({
        state: "failed",
        reason: "the members have changed: m2 was removed",
      });
    }),
  );

  test(
    "a change waits for a quorum, and tells when it could not remove its learner",
    withMember(async (members) => {
      const { net } = members;
      await net.sleep(5000);
      const controller = new AbortController();
      const change = likeEtcd(members).start({ edits: [add("m2")] }, controller.signal);
      await change.waitsFor("m2 has not started");
      net.on("KV/Range", refusal("timeout"), 2);
      net.on("Maintenance/Status", lost, 2);
      await change.waitsFor("leader");
      net.on("Cluster/MemberRemove", refusal("timeout"));
      controller.abort();
      const startMs = net.nowMs;
      expect(await change.last()).toMatchObject({
        state: "cancelled",
        reason: expect.stringMatching(/^it was cancelled; its learners may be left/),
      });
      expect(net.nowMs - startMs).toBeCloseTo(15_150, -2.5);
    }),
  );

  test(
    "a change waits while its next step would take the quorum, and keeps the voters that it has added",
    withMembers(2, async (members) => {
      const { net } = members;
      await net.sleep(5000);
      const controller = new AbortController();
      const change = likeEtcd(members).start({ edits: [add("m3"), add("m4")] }, controller.signal);
      await joinWhenAdded(members, "m3");
      await change.waitsFor("m4 has not started");
      for (const host of ["m2", "m3"]) net.stop(host);
      await members.join("m4");
      await change.waitsFor('too few voters are healthy for the step "give m4 a vote"');
      controller.abort();
      expect([await change.last(), membersOf(members)]).toMatchObject([{ state: "cancelled" }, "m1 m2 m3"]);
    }),
  );

  test(
    "against etcd, the timeout of members.apply cancels the change",
    withMember(async (members) => {
      await members.net.sleep(5000);
      likeEtcd(members);
      await expect(members.etcd.members.apply([add("m2")], { timeoutMs: 500 })).rejects.toMatchObject({
        status: Status.deadlineExceeded,
      });
      expect([changesOf(members.net), membersOf(members)]).toEqual([["MemberAdd", "MemberRemove"], "m1"]);
    }),
  );
});
