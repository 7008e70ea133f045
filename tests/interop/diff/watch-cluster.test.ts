/**
 * Compares watches with etcd 3.5, 3.6 and 3.7 in clusters of two members, while members and clients start, stop and
 * stall.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ctlOk, pause, realBinary, Scope, type ServerMember } from "../../support/index.ts";
import { waitUntilKnown } from "../etcd/support.ts";
import { Side } from "./pair.ts";
import { type WatchAnswer, WatchStream } from "./watch-stream.ts";
import { realVersions, TestServer, Versions } from "./versions.ts";

const scope = new Scope();
afterAll(() => scope.close());

const values = (answers: readonly WatchAnswer[]): string[] =>
  answers.flatMap(({ events }) => events.map(({ kv }) => kv.value));
const unavailable = 14;
const failedPrecondition = 9;
const noLeader = { code: unavailable, message: "etcdserver: no leader" };

describe.skipIf(realVersions.length === 0 || realBinary("etcdctl-3.7") === undefined)(
  "watches in clusters work as in etcd 3.5, 3.6 and 3.7",
  () => {
    let versions: Versions;
    beforeAll(async () => {
      versions = await Versions.start(scope, {
        members: 2,
        progressInterval: "1ms",
        flags: ["--strict-reconfig-check=false", "--election-timeout=1000"],
      });
    });

    test("an interval of progress notifications below 100 ms counts as 100 ms", async () => {
      const gaps = await versions.run(async (server) => {
        // The time starts before the stream, because a notification that is read late would shorten it.
        const startedMs = performance.now();
        const stream = server.open();
        await stream.created({ key: "a", progressNotify: true });
        await stream.take(10);
        return (performance.now() - startedMs) / 10;
      });
      for (const gap of gaps) expect(gap).toBeGreaterThan(90);
    });

    test("a watch on a follower gets the same events as a watch on the leader", async () => {
      await versions.agreed(async ({ cluster, name }) => {
        const servers = await Promise.all(cluster.members.map((member) => TestServer.at(scope, cluster, member)));
        const streams = servers.map((server) => server.open());
        for (const stream of streams) await stream.created({ key: "both" });
        for (const value of ["1", "2", "3"]) await servers[0]?.put("both", value);
        const [left, right] = await Promise.all(streams.map(async (stream) => values(await stream.take(3))));
        expect(left, name).toEqual(right);
        return left;
      });
    });

    test("a learner refuses watches", async () => {
      const ends = await versions.run(async ({ cluster }) => {
        const learner = await cluster.join();
        const peer = `--peer-urls=${learner.peerUrl}`;
        await ctlOk(["member", "add", learner.name, "--learner", peer], {
          program: "etcdctl-3.7",
          endpoints: cluster.endpoints.slice(0, 2),
        });
        await waitUntilKnown(learner, cluster.running());
        learner.start();
        await learner.ready();
        const stream = new WatchStream(new Side(scope, learner));
        stream.create({ key: "a" });
        const end = await stream.end();
        return { program: learner.program, ...end };
      });
      for (const { program, ...end } of ends) {
        // Go's client resumes a watch only after the status of 3.5.
        const code = ["etcd-3.5", "quorate"].includes(program) ? unavailable : failedPrecondition;
        expect(end, program).toEqual({ code, message: "etcdserver: rpc not supported for learner" });
      }
    });

    test("without a leader, watch streams that require one end and are refused; others continue when a leader is back", async () => {
      await versions.agreed(async (server) => {
        const other = server.cluster.members[1] as ServerMember;
        const patient = server.open();
        const demanding = server.open({ hasleader: "true" });
        for (const stream of [patient, demanding]) await stream.created({ key: "lost" });
        await server.put("lost", "before");
        await other.kill();
        expect(await demanding.end()).toEqual(noLeader);
        expect(values(await demanding.take(1))).toEqual(["before"]);
        const late = server.open({ hasleader: "true" });
        late.create({ key: "lost" });
        expect(await late.end()).toEqual(noLeader);
        const blind = server.open();
        expect(await blind.created({ key: "lost" })).toMatchObject({ created: true, canceled: false });

        other.start();
        await other.ready();
        await server.put("lost", "after");
        return { patient: values(await patient.take(2)), blind: values(await blind.take(1)) };
      });
    });

    test("a client that does not read delays neither writes nor other watches, and gets all events later", async () => {
      const value = "v".repeat(100_000);
      await versions.run(async (server) => {
        const slow = server.open();
        const quick = server.open();
        for (const stream of [slow, quick]) await stream.created({ key: "slow" });
        slow.pause();
        // More than flow control windows, sockets and the queue of the stream can hold.
        for (let i = 0; i < 300; i++) await server.put("slow", value);
        const live = await quick.take(300);
        slow.resume();
        const late = await slow.takeUntil(
          ({ events }) => events.at(-1)?.kv.modRevision === live.at(-1)?.header?.revision,
        );
        const revisions = (answers: readonly WatchAnswer[]): number[] =>
          answers.flatMap(({ events }) => events.map(({ kv }) => kv.modRevision));
        expect(revisions(late), server.name).toEqual(revisions(live));
      });
    });

    test("a watch of a client that did not read is canceled if a compaction removes history that it needs", async () => {
      const value = "v".repeat(100_000);
      await versions.run(async (server) => {
        const slow = server.open();
        await slow.created({ key: "slow" });
        slow.pause();
        let last = 0;
        for (let i = 0; i < 300; i++) last = await server.put("slow", value);
        await server.compact(last);
        await pause(300);
        slow.resume();
        const answers = await slow.takeUntil(({ canceled }) => canceled);
        const revisions = answers.flatMap(({ events }) => events.map(({ kv }) => kv.modRevision));
        expect(revisions, server.name).toEqual(revisions.map((_, i) => last - 299 + i));
        expect(revisions.length, server.name).toBeLessThan(300);
        expect(answers.at(-1), server.name).toMatchObject({ compactRevision: last, header: { revision: 0 } });
      });
    });

    test("a member that is stopped ends its watches with the status unavailable", async () => {
      const codes = await versions.run(async (server) => {
        const stream = server.open();
        await stream.created({ key: "a" });
        await server.side.member.stop();
        return (await stream.end()).code;
      });
      expect(codes).toEqual(codes.map(() => unavailable));
    });
  },
);
