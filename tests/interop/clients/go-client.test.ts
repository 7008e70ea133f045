/**
 * Watches of etcd's Go client, with clusters of Quorate and with mixed clusters. QUORATE_PROGRAM=etcd-3.6 tests real
 * etcd instead of Quorate.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { KvClient } from "../../e2e/support/kv-client.ts";
import { Writers } from "../../e2e/support/writers.ts";
import { ctlOk, realBinary, scaled, Scope, ServerCluster, waitFor } from "../../support/index.ts";
import { type GoAnswer, GoWatcher, haveGoWatcher } from "./go-watcher.ts";

const scope = new Scope();
afterAll(() => scope.close());

const moves = { key: "moves/", rangeEnd: "moves0" };
const ours = process.env["QUORATE_PROGRAM"] ?? "quorate";
const needed = ["etcd-3.6", "etcd-3.7", "etcdctl-3.7"];

describe.skipIf(!haveGoWatcher || needed.some((name) => realBinary(name) === undefined)).each([
  ["three members of Quorate", [ours, ours, ours]],
  ["a member of Quorate between etcd 3.6 and 3.7", ["etcd-3.6", ours, "etcd-3.7"]],
])("etcd's Go client with %s", (_, members) => {
  let cluster: ServerCluster;
  let client: KvClient;
  const ctl = (...args: string[]): Promise<string> =>
    ctlOk(args, { program: "etcdctl-3.7", endpoints: [cluster.endpoints[0] as string] });
  const put = async (key: string, value: string): Promise<number> =>
    (await client.put(key, value)).header?.revision ?? 0;

  beforeAll(async () => {
    const flags = ["--watch-progress-notify-interval=200ms"];
    cluster = await ServerCluster.start(scope, { program: ours, members, flags });
    client = new KvClient(cluster.endpoints[0] as string);
    scope.defer(() => client.close());
  });

  test("the Go client watches a key and a prefix on one stream, with previous values", async () => {
    const go = new GoWatcher(scope, cluster.endpoints);
    await go.watch("key", { key: "go/a", prevKv: true });
    await go.watch("prefix", { key: "go/", rangeEnd: "go0" });
    await put("go/a", "1");
    await put("go/b", "2");
    await put("go/a", "3");
    await ctl("del", "go/a");
    const brief = (watch: string) => go.events(watch).map(({ type, value, previous }) => [type, value, previous]);
    await go.received("prefix", 4);
    await go.received("key", 3);
    expect(brief("prefix")).toEqual([
      ["PUT", "1", null],
      ["PUT", "2", null],
      ["PUT", "3", null],
      ["DELETE", "", null],
    ]);
    expect(brief("key")).toEqual([
      ["PUT", "1", null],
      ["PUT", "3", "1"],
      ["DELETE", "", "3"],
    ]);
  });

  test("the Go client gets history from a revision, and canceling one watch does not affect others", async () => {
    const go = new GoWatcher(scope, cluster.endpoints);
    const startRevision = await put("past", "1");
    await put("past", "2");
    await go.watch("past", { key: "past", startRevision });
    await go.watch("other", { key: "past" });
    await go.received("past", 2);
    go.cancel("past");
    await go.answer("past", ({ closed }) => closed);
    await put("past", "3");
    await go.received("other", 1);
    expect(go.events("past").map(({ value }) => value)).toEqual(["1", "2"]);
  });

  test("the Go client gets progress notifications on request and at regular intervals", async () => {
    const go = new GoWatcher(scope, cluster.endpoints);
    await go.watch("quiet", { key: "quiet" });
    await go.watch("notified", { key: "quiet", progressNotify: true });
    const revision = await put("elsewhere", "1");
    await go.answer("notified", (answer) => answer.progress && answer.revision >= revision);
    expect(go.answers("quiet").filter(({ progress }) => progress)).toEqual([]);
    go.requestProgress();
    const asked = await go.answer("quiet", ({ progress }) => progress);
    expect(asked.revision).toBeGreaterThanOrEqual(revision);
  });

  test("the Go client learns that its start revision was compacted, and its other watches continue", async () => {
    const go = new GoWatcher(scope, cluster.endpoints);
    const startRevision = await put("compacted", "1");
    const compactRevision = await put("compacted", "2");
    await ctl("compact", String(compactRevision));
    await waitFor("the compaction to be on all members", async () => {
      const brief = await ctlOk(["endpoint", "hashkv", "-w", "json"], {
        program: "etcdctl-3.7",
        endpoints: cluster.endpoints,
      });
      const hashes = JSON.parse(brief) as { HashKV: { compact_revision?: number } }[];
      return hashes.every(({ HashKV }) => HashKV.compact_revision === compactRevision);
    });
    await go.watch("live", { key: "compacted" });
    await go.watch("late", { key: "compacted", startRevision });
    const refused = await go.answer("late", ({ canceled }) => canceled);
    expect(refused).toMatchObject({
      compactRevision,
      error: "etcdserver: mvcc: required revision has been compacted",
    });
    await go.answer("late", ({ closed }) => closed);
    await put("compacted", "3");
    expect((await go.received("live", 1)).map(({ value }) => value)).toEqual(["3"]);
  });

  test("the Go client joins the fragments of a large response", async () => {
    const go = new GoWatcher(scope, cluster.endpoints);
    const values = ["a", "b", "c"].map((letter) => letter.repeat(1_000_000));
    const startRevision = await put("large", values[0] as string);
    for (const value of values.slice(1)) await put("large", value);
    await go.watch("large", { key: "large", startRevision, fragment: true });
    const events = await go.received("large", 3);
    expect(events.map(({ value }) => value)).toEqual(values);
  });

  test("a watch of the Go client loses and repeats no event when its member is killed several times", {
    timeout: 120_000,
  }, async () => {
    const startRevision = await put("moves/first", "");
    const go = new GoWatcher(scope, cluster.endpoints);
    await go.watch("moves", { ...moves, startRevision });
    const writers = startWriters();
    for (const member of [...cluster.members, ...cluster.members]) {
      const before = writers.count;
      await go.received("moves", before);
      await member.kill();
      await waitFor("writes without the killed member", () => writers.count > before + 100);
      member.start();
      await member.ready();
    }
    await writers.stop();
    await expectAllHistory(go, { startRevision, lastRevision: await put("moves/last", "") });
  });

  test("a watch of the Go client loses and repeats no event when the endpoints of the client change", async () => {
    const startRevision = await put("moves/first", "");
    const go = new GoWatcher(scope, cluster.endpoints.slice(0, 1));
    await go.watch("moves", { ...moves, startRevision });
    const writers = startWriters();
    for (const url of [...cluster.endpoints, ...cluster.endpoints]) {
      go.setEndpoints([url]);
      await go.received("moves", writers.count + 100);
    }
    await writers.stop();
    await expectAllHistory(go, { startRevision, lastRevision: await put("moves/last", "") });
  });

  /** Starts two writers. They stop with the tests at the latest. */
  function startWriters(): Writers {
    const writers = new Writers(cluster.endpoints, moves.key, 2, scaled(10, 0));
    scope.defer(() => writers.stop());
    return writers;
  }

  /** Compares the events of a watch with the events that a new client reads from the same revisions. */
  async function expectAllHistory(
    go: GoWatcher,
    { startRevision, lastRevision }: { startRevision: number; lastRevision: number },
  ): Promise<void> {
    const isLast = ({ events }: GoAnswer): boolean => events.at(-1)?.modRevision === lastRevision;
    await go.answer("moves", isLast);
    const fresh = new GoWatcher(scope, cluster.endpoints);
    await fresh.watch("history", { ...moves, startRevision });
    await fresh.answer("history", isLast);
    expect(go.events("moves")).toEqual(fresh.events("history"));
  }
});
