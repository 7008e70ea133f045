/** The state of the connection, and whether a follower is stale. */
import { Status } from "@quorate/api";
import { expect, test } from "vitest";
import { failed } from "../testing/index.ts";
import { withMember } from "../testing/test-members.ts";
import { answer, inNetwork, refusal, type TestNetwork } from "../testing/test-network.ts";
import type { Etcd } from "./etcd.ts";

function statesOf(etcd: Etcd): string[] {
  const states: string[] = [];
  etcd.connection.on("change", (state) => states.push(state));
  return states;
}

/** Each begins an outage, and returns a function that ends it. */
const outages = {
  stops: (net: TestNetwork) => (net.stop("m1"), () => net.start("m1")),
  hangs: (net: TestNetwork) => (net.freeze("m1"), () => net.start("m1")),
  "has no leader": (net: TestNetwork) => net.on("Maintenance/Status", refusal("noLeader")),
};

test.each([
  ["stops", ["connecting"]],
  ["hangs", []],
  ["has no leader", ["connecting"]],
] as const)(
  "an idle client is disconnected while its only member %s, from its start and a second time",
  inNetwork(async (net, outage, between) => {
    net.serve("m1");
    const etcd = net.etcd();
    let states: string[] | undefined;
    for (const _ of [1, 2]) {
      const end = outages[outage](net);
      states ??= statesOf(etcd);
      await net.sleep(7000);
      expect([etcd.connection.state, etcd.connection.error]).toEqual(["disconnected", expect.any(Error)]);
      await net.sleep(13_000);
      end();
      await net.sleep(2001);
      expect([etcd.connection.state, etcd.connection.error]).toEqual(["connected", undefined]);
    }
    await etcd.close();
    expect(states).toEqual(["disconnected", "connected", ...between, "disconnected", "connected", "closed"]);
  }),
);

test(
  "a client that finds another member is never disconnected, even if it may not read the status",
  inNetwork(async (net) => {
    net.serve("m1 m2 m3", () => refusal("permissionDenied"));
    const states = statesOf(net.etcd());
    await net.sleep(10);
    net.stop("m1");
    await net.sleep(10);
    net.freeze("m2");
    await net.sleep(20_000);
    expect(states).toEqual(["connected", "connecting", "connected"]);
  }),
);

test(
  "a client sends probes only while it is idle and observed, and a listener that throws causes a warning",
  inNetwork(async (net) => {
    net.serve("m1", () => answer());
    const etcd = net.etcd();
    const listener = () => Promise.reject(new Error("own"));
    etcd.connection.on("change", listener);
    for (let at = 0; at < 10; at++) await net.sleep(1000).then(() => etcd.keyspace("").get("a"));
    etcd.connection.off("change", listener);
    await net.sleep(10_000);
    expect([net.callsOf("Maintenance/Status").length, etcd.connection.state]).toEqual([1, "connected"]);
    expect(net.time.warnings.splice(0)).toEqual([new Error("own")]);
  }),
);

test.each([undefined, { name: "u", password: "p" }])(
  "the timeout of each call with the user %j names the last error of connecting",
  inNetwork(async (net, user) => {
    const untrusted = failed(Status.unavailable, "unknown authority", true);
    net.serve("m1", () => untrusted);
    net.onStream = () => untrusted;
    for (const call of [
      (etcd: Etcd) => etcd.keyspace("").get("a"),
      (etcd: Etcd) => etcd.keyspace("").put("a", "", { timeoutMs: 100 }),
      (etcd: Etcd) => etcd.keyspace("").watch().ready,
      (etcd: Etcd) => etcd.session(),
      (etcd: Etcd) => etcd.lead("l", () => 1, { timeoutMs: 100 }),
      (etcd: Etcd) => etcd.members.status(),
    ])
      await expect(call(net.etcd({ namesLastError: true, user }))).rejects.toThrow(
        "context deadline exceeded; last error, from http://m1:2379: unknown authority",
      );
  }),
);

test.each(["stops", "hangs"] as const)(
  "a follower is stale while its member %s, each time",
  withMember(async ({ etcd, net }, outage) => {
    const events: boolean[] = [];
    const copy = etcd.keyspace("").follow({ onStale: (isStale) => events.push(isStale) });
    expect([copy.isStale, await copy.ready, copy.isStale]).toEqual([true, undefined, false]);
    for (const _ of [1, 2]) {
      await net.sleep(10);
      const end = outages[outage](net);
      await net.sleep(outage === "stops" ? 10 : 7000);
      expect(copy.isStale).toBe(true);
      end();
      await net.sleep(2001);
      expect(copy.isStale).toBe(false);
    }
    await copy.close();
    expect([events, copy.isStale]).toEqual([[true, false, true, false], true]);
  }),
);

test(
  "a follower stays stale until it has the writes and deletions that it has missed",
  withMember(async ({ etcd, net }) => {
    const keys = etcd.keyspace("k/");
    const seen: unknown[] = [];
    const slow = { ...keys.codec, decode: (bytes: Uint8Array) => net.sleep(10).then(() => keys.codec.decode(bytes)) };
    await keys.put("a", "1");
    const copy = etcd
      .keyspace("k/", slow)
      .follow({ onStale: (isStale) => isStale || seen.push(copy.current.get("a")?.value) });
    for (const miss of [
      () => keys.put("a", "2"),
      () => keys.delete("a"),
      () => keys.put("a", "3").then(async () => etcd.maintenance.compact((await keys.put("a", "4")).revision)),
    ]) {
      await net.sleep(100);
      net.onStream = () => refusal("noLeader");
      net.openStreams[0]?.server.fail(Status.unavailable, "connection lost");
      await miss();
      await etcd.keyspace("").put("other", "");
      net.onStream = undefined;
      await net.sleep(1000);
    }
    expect(seen).toEqual(["2", undefined, "4"]);
  }),
);
