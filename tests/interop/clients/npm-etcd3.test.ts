/** Watchers of the npm package `etcd3`, with a cluster of Quorate. */
import { Etcd3, type IKeyValue, type Watcher } from "etcd3";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Writers } from "../../e2e/support/writers.ts";
import { scaled, Scope, ServerCluster, waitFor } from "../../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const program = process.env["QUORATE_PROGRAM"] ?? "quorate";

describe("watchers of npm etcd3", () => {
  let cluster: ServerCluster;
  let client: Etcd3;
  beforeAll(async () => {
    cluster = await ServerCluster.start(scope, { program, members: 3 });
    client = new Etcd3({ hosts: cluster.endpoints });
    scope.defer(() => client.close());
  });

  /** Collects the events of a watcher as short texts. */
  function eventsOf(watcher: Watcher): string[] {
    const told: string[] = [];
    const text = ({ key, value }: IKeyValue): string => `${key.toString()}=${value.toString()}`;
    watcher.on("put", (kv, previous) => told.push(`put ${text(kv)} after ${previous?.value.toString() ?? "nothing"}`));
    watcher.on("delete", (kv, previous) =>
      told.push(`delete ${text(kv)} after ${previous?.value.toString() ?? "nothing"}`),
    );
    return told;
  }

  test("a watcher of npm etcd3 gets puts and deletes of a key and of a prefix, and nothing after its cancel", async () => {
    const one = await client.watch().key("n/1").withPreviousKV().create();
    const all = await client.watch().prefix("n/").only("put").create();
    const ofOne = eventsOf(one);
    const ofAll = eventsOf(all);
    await client.put("n/1").value("a");
    await client.put("n/1").value("b");
    await client.put("n/2").value("c");
    await client.delete().key("n/1");
    await waitFor("the events", () => ofOne.length === 3 && ofAll.length === 3);
    await one.cancel();
    await client.put("n/1").value("d");
    await waitFor("the last event", () => ofAll.length === 4);
    expect(ofOne).toEqual(["put n/1=a after nothing", "put n/1=b after a", "delete n/1= after b"]);
    expect(ofAll.map((text) => text.split(" ")[1])).toEqual(["n/1=a", "n/1=b", "n/2=c", "n/1=d"]);
    await all.cancel();
  });

  test("a watcher of npm etcd3 gets history from a revision", async () => {
    const { header } = await client.put("past").value("1");
    await client.put("past").value("2");
    // The history can arrive together with the confirmation, so the listeners must be there before.
    const watcher = client.watch().key("past").startRevision(header.revision).watcher();
    const told = eventsOf(watcher);
    await waitFor("both events", () => told.length === 2);
    expect(told.map((text) => text.split(" ")[1])).toEqual(["past=1", "past=2"]);
    await watcher.cancel();
  });

  test("a watcher of npm etcd3 loses and repeats no event when members are killed", async () => {
    const watcher = await client.watch().prefix("moves/").create();
    const seen: string[] = [];
    watcher.on("put", ({ key }) => seen.push(key.toString()));
    watcher.on("error", () => undefined);
    const writers = new Writers(cluster.endpoints, "moves/", 1, scaled(5, 0));
    scope.defer(() => writers.stop());
    for (const member of cluster.members) {
      const before = writers.count;
      await waitFor("events to go on", () => seen.length > before);
      await member.kill();
      await waitFor("writes without the killed member", () => writers.count > before + 100);
      member.start();
      await member.ready();
    }
    await writers.stop();
    const written = writers.acknowledged.map(({ key }) => key);
    await waitFor("the last event", () => seen.at(-1) === written.at(-1));
    // The client repeats a put if the response was lost. So a put may have happened twice.
    expect(seen.filter((key, i) => key !== seen[i - 1])).toEqual(written);
    await watcher.cancel();
  });
});
