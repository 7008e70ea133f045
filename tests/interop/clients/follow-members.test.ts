/** The client library keeps working while all members of a cluster are replaced, with Quorate and with real etcd. */
import { Client, prefixEnd } from "@quorate/client";
import { afterEach, expect, test } from "vitest";
import { pause, realBinary, scaled, Scope, ServerCluster, startFront, waitFor } from "../../support/index.ts";
import { haveCtl, quickMemberChanges, replaceMember } from "../etcd/support.ts";

const scope = new Scope();
afterEach(() => scope.close());

/**
 * When a leader of etcd stops, it loses the requests that other members have forwarded to it. The member that forwarded
 * one names the reason only if the request is about as old as the election.
 */
const lostByEtcd = [
  "KvError: etcdserver: request timed out",
  "KvError: etcdserver: request timed out, possibly due to previous leader failure",
];

const writerPauseMs = scaled(20, 0);

const programs = [
  { program: "quorate", expected: [] },
  { program: "etcd-3.6", expected: lostByEtcd },
].filter(({ program }) => program === "quorate" || realBinary(program) !== undefined);

test.skipIf(!haveCtl).each(programs)(
  "a client of one address loses no call and no event while all members of $program are replaced",
  async ({ program, expected }) => {
    const cluster = await ServerCluster.start(scope, { program, flags: [quickMemberChanges] });
    const original = [...cluster.members];
    // etcd reports a lost request after 7 s.
    const client = new Client({ endpoints: [original[0]?.clientUrl ?? ""], timeoutMs: 10_000 });
    scope.defer(() => client.close());

    const seen: number[] = [];
    const prefix = Buffer.from("k/");
    const watching = (async () => {
      const watch = client.watch({ key: prefix, rangeEnd: prefixEnd(prefix), startRevision: 1 });
      for await (const { events } of watch) for (const { kv } of events) seen.push(kv.modRevision);
    })().catch((error: unknown) => error);

    const written: number[] = [];
    const failures: string[] = [];
    let isOver = false;
    // If the test fails early, the writers must end too.
    scope.defer(() => {
      isOver = true;
    });
    const write = async (worker: number): Promise<void> => {
      for (let i = 0; !isOver; i++) {
        try {
          const { header } = await client.put({ key: Buffer.from(`k/${worker}/${i}`) });
          written.push(header?.revision ?? 0);
        } catch (error) {
          failures.push(String(error));
        }
        if (writerPauseMs > 0) await pause(writerPauseMs);
      }
    };
    const writers = [1, 2, 3, 4].map(write);
    for (const member of original) await replaceMember(cluster, member);
    await waitFor("a hundred writes", () => written.length > 100);
    isOver = true;
    await Promise.all(writers);

    expect(failures.filter((text) => !expected.includes(text))).toEqual([]);
    expect(written.length).toBeGreaterThan(100);
    const last = Math.max(...written);
    await waitFor("the watch to see the last key", () => (seen.at(-1) ?? 0) >= last);
    expect(seen).toEqual([...new Set(seen)].sort((a, b) => a - b));
    const seenOnce = new Set(seen);
    expect(written.filter((revision) => !seenOnce.has(revision))).toEqual([]);
    await client.close();
    expect(await watching).toBeUndefined();
  },
);

test.skipIf(!haveCtl).each(programs)(
  "a client behind a balancer that knows only the first members of $program outlasts their replacement",
  async ({ program }) => {
    const cluster = await ServerCluster.start(scope, { program, flags: [quickMemberChanges] });
    const original = [...cluster.members];
    const front = await startFront(scope, { program: "gateway", of: "etcd-3.6", endpoints: cluster.endpoints });
    const client = new Client({ endpoints: [front.address] });
    scope.defer(() => client.close());
    const put = () => waitFor("a put", () => client.put({ key: Buffer.from("k") }));
    await put();
    for (const member of original) {
      await replaceMember(cluster, member);
      await put();
    }
    expect(client.endpoints.length).toBeGreaterThan(1);
  },
);
