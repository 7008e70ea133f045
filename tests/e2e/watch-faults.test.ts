/**
 * Tests watches while members are paused, lag, receive snapshots and defragment. QUORATE_PROGRAM=etcd-3.6 runs these
 * tests with real etcd.
 */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import {
  ctlOk,
  realBinary,
  Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
  writeUntilCompacted,
} from "../support/index.ts";
import { KvClient } from "./support/kv-client.ts";
import { connectTo, type OpenWatch, openWatches } from "./support/watches.ts";

const scope = new Scope();
afterEach(() => scope.close());

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";
const catchUpFlag = program === "etcd-3.6" ? "experimental-snapshot-catchup-entries" : "snapshot-catchup-entries";
const flags = ["--snapshot-count=200", `--${catchUpFlag}=50`];

describe.skipIf(realBinary("etcdctl-3.7") === undefined)("watches of a follower", () => {
  let follower: ServerMember;
  let leader: ServerMember;
  let client: KvClient;
  /** Puts keys concurrently, and returns the revisions. */
  let write: (count: number) => Promise<number[]>;

  // Each test needs its own cluster: after a leader has sent a snapshot, it keeps its log for 30 seconds.
  beforeEach(async () => {
    const cluster = await ServerCluster.start(scope, { program, members: 3, flags });
    leader = await cluster.leader();
    follower = cluster.members.find((member) => member !== leader) as ServerMember;
    client = new KvClient(leader.clientUrl);
    scope.defer(() => client.close());
    write = async (count) => {
      const put = async (i: number): Promise<number> => (await client.put(`f/${i % 7}`, "v")).header?.revision ?? 0;
      return (await Promise.all(Array.from({ length: count }, (_, i) => put(i)))).sort((a, b) => a - b);
    };
  });

  /**
   * Writes keys while the follower is paused. In the middle, writes more than a leader sends without a response: 512
   * messages.
   */
  async function writeWhilePaused(): Promise<number[]> {
    const revisions = await write(200);
    for (let i = 0; i < 800; i++) await client.put("unwatched", "");
    const writeMore = async (): Promise<void> => {
      for (let i = 0; i < 10; i++) revisions.push(...(await write(30)));
    };
    await (program === "quorate" ? writeUntilCompacted([leader], writeMore) : writeMore());
    return revisions;
  }

  const open = (count: number): Promise<OpenWatch[]> =>
    openWatches(
      connectTo(scope, follower.clientUrl),
      Array.from({ length: count }, () => ({ key: "f/", rangeEnd: "f0" })),
    );

  test("a thousand watches of a paused follower that needs a snapshot lose and repeat no event", async () => {
    const watches = await open(1_000);
    const revisions = await write(50);
    follower.process.signal("SIGSTOP");
    revisions.push(...(await writeWhilePaused()));
    follower.process.signal("SIGCONT");
    revisions.push(...(await write(20)));
    await waitFor("all watches to have the last event", () => watches.every(({ last }) => last === revisions.at(-1)));
    for (const watch of watches) {
      expect(watch.revisions).toEqual(revisions);
      watch.cancel();
    }
    expect(follower.process.output.includes("applied snapshot")).toBe(true);
  });

  test("watches of a paused follower are cancelled if the history that they need was compacted", async () => {
    const watches = await open(100);
    const seen = await write(20);
    await waitFor("the watches to have the last event", () => watches.every(({ last }) => last === seen.at(-1)));
    follower.process.signal("SIGSTOP");
    const written = [...seen, ...(await writeWhilePaused())];
    const compacted = written.at(-1) as number;
    await ctlOk(["compact", String(compacted)], { program: "etcdctl-3.7", endpoints: [leader.clientUrl] });
    follower.process.signal("SIGCONT");
    await waitFor("the cancellations", () => watches.every(({ compactRevision }) => compactRevision > 0));
    for (const watch of watches) {
      expect(watch.compactRevision).toBe(compacted);
      // The follower may have received the first of them before the pause.
      expect(watch.revisions).toEqual(written.slice(0, watch.revisions.length));
      watch.cancel();
    }
  });

  test("watches lose no event while their member defragments its database under load", async () => {
    const watches = await open(50);
    const revisions = await write(20);
    let isOver = false;
    const defragment = (async () => {
      for (let i = 0; i < 3; i++) {
        await ctlOk(["defrag"], { program: "etcdctl-3.7", endpoints: [follower.clientUrl] });
      }
      isOver = true;
    })();
    while (!isOver) revisions.push(...(await write(20)));
    await defragment;
    await waitFor("all watches to have the last event", () => watches.every(({ last }) => last === revisions.at(-1)));
    for (const watch of watches) expect(watch.revisions).toEqual(revisions);
  });
});
