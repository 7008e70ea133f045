import {
  ClusterMethods,
  encodeMemberListResponse,
  encodePutResponse,
  encodeStatusResponse,
  KVMethods,
  MaintenanceMethods,
  newMember,
  newResponseHeader,
  Status,
} from "@quorate/api";
import { describe, expect, onTestFinished, test } from "vitest";
import { Client } from "./client.ts";
import { parseEndpoint } from "./endpoint.ts";
import { findForeignUrls, findUsableUrls } from "./member-urls.ts";
import { isCalledUrl, matchStores, usableUrls } from "./same-store.ts";
import { failed, fakeConnect } from "./testing/index.ts";

const stateOf = ({ raftIndex = 10, leader = 1n, ...header } = {}) => ({
  header: { ...newResponseHeader(), clusterId: 7n, memberId: 1n, raftTerm: 2, revision: 5, ...header },
  raftIndex,
  leader,
});

test.each([
  ["the same state", {}, {}, "same"],
  ["a state between the two answers", { raftIndex: 11, revision: 6 }, { raftIndex: 12, revision: 6 }, "same"],
  ["only a header", { raftIndex: 0, leader: 0n }, {}, "same"],
  ["a leader that was just elected", { leader: 2n }, { leader: 2n }, "same"],
  ["an older index", { raftIndex: 9 }, {}, "twin"],
  ["a newer revision", { revision: 6 }, {}, "twin"],
  ["another term", { raftTerm: 3 }, {}, "twin"],
  ["another leader of the same term", { leader: 2n }, {}, "twin"],
  ["another cluster", { clusterId: 8n }, {}, "other"],
  ["a proxy", { clusterId: 0n }, {}, "unknown"],
  ["another member", { memberId: 2n, revision: 9 }, {}, "unknown"],
  ["another state, behind a balancer that has moved on", { revision: 9 }, { memberId: 2n }, "unknown"],
  ["another state, while the called address fails", { revision: 9 }, undefined, "unknown"],
  ["nothing", undefined, {}, "unknown"],
])("an advertised address that answers with %s is judged", (_, there, after, expected) => {
  expect(matchStores(stateOf(), there && stateOf(there), after && stateOf(after))).toBe(expected);
});

test.each([
  ["http://localhost:2379", "127.0.0.1:2379", true],
  ["http://0.0.0.0:2379", "localhost", true],
  ["https://M1:2379", "m1:2379", true],
  ["http://127.0.0.1:2379", "127.0.0.1:12379", false],
  ["http://127.0.0.1:2379", "127.0.0.2:2379", false],
  ["http://localhost:2379", "[::1]:2379", false],
  ["nonsense://", "m1:2379", false],
])("the advertised URL %s names the called address %s: %s", (url, called, expected) => {
  expect(isCalledUrl(url, parseEndpoint(called))).toBe(expected);
});

test.each([
  ["direct", 1n, 3, ["a", "b", "localhost"]],
  ["direct", 1n, 1, ["a"]],
  ["direct", 2n, 1, ["a", "b", "localhost"]],
  ["unknown", 1n, 3, ["a"]],
  ["unknown", 2n, 3, ["a", "b"]],
  ["twin", 2n, 3, []],
])("on a route that is %s, member %i of %i has the usable hosts %j", (route, id, count, hosts) => {
  const urlsOf = (some) => some.map((host) => `http://${host}:1`);
  const origin = { called: parseEndpoint("a:1"), answering: 1n, route };
  expect(usableUrls({ id, clientUrls: urlsOf(["a", "b", "localhost"]) }, count, origin)).toEqual(urlsOf(hosts));
});

/** All stores have the same IDs, and begin with the same state. `routes` has the store and the member at each address. */
function networkOf(advertised) {
  const members = advertised.map((address, at) => ({
    ...newMember(),
    id: BigInt(at + 1),
    peerUrls: ["http://localhost:2380"],
    clientUrls: [`http://${address}`],
  }));
  const routes = {};
  const puts = { own: 0, twin: 0 };
  const calls = [];
  const connect = fakeConnect({
    unary: ({ endpoint, path }) => {
      const address = endpoint.replace("http://", "");
      calls.push(address);
      const [store, number] = routes[address]?.() ?? [];
      if (store === undefined) return failed(Status.unavailable, "connection refused", true);
      if (path === KVMethods.put) puts[store] += 1;
      const state = stateOf({ memberId: BigInt(number), revision: 1 + puts[store] });
      const encode = {
        [MaintenanceMethods.status]: encodeStatusResponse,
        [ClusterMethods.memberList]: encodeMemberListResponse,
        [KVMethods.put]: encodePutResponse,
      }[path];
      return encode ? { ok: true, message: encode({ ...state, members }) } : failed(Status.unimplemented, "unknown");
    },
  });
  let nowMs = 0;
  const pause = async (ms) => {
    nowMs += ms;
    await new Promise((resolve) => setImmediate(resolve));
  };
  const options = { endpoints: ["127.0.0.1:12379"], connect, nowMs: () => nowMs, pause };
  const client = new Client(options);
  onTestFinished(() => client.close());
  const put = async (count) => {
    for (let i = 0; i < count; i++) {
      await client.put({ key: Uint8Array.of(1) }).catch(() => undefined);
      await client.findMembers();
      await pause(3000);
    }
  };
  const advertise = (store) => advertised.forEach((address, at) => (routes[address] = () => [store, at + 1]));
  return { members, routes, puts, calls, options, client, put, advertise };
}

const clusters = [
  [["127.0.0.1:2379"]],
  [["db:2379"]],
  [["127.0.0.1:2379", "127.0.0.1:22379", "127.0.0.1:32379"]],
  [["m1:2379", "m2:2379", "m3:2379"]],
];

describe.each(clusters)("behind a port mapping, with members that advertise %j", (advertised) => {
  function behindMapping() {
    const network = networkOf(advertised);
    network.routes["127.0.0.1:12379"] = () => ["own", 1];
    network.advertise("twin");
    return network;
  }

  test("a client writes nothing to a twin while its own store restarts", async () => {
    const { routes, puts, put } = behindMapping();
    await put(2);
    delete routes["127.0.0.1:12379"];
    await put(2);
    routes["127.0.0.1:12379"] = () => ["own", 1];
    await put(2);
    expect(puts).toEqual({ own: 4, twin: 0 });
  });

  test("commands find that the advertised URLs lead to a twin", async () => {
    const { members, options, put } = behindMapping();
    await put(1);
    expect(await findUsableUrls(options, members)).toEqual(new Set());
    expect(await findForeignUrls(options, members)).toEqual({ called: "127.0.0.1:12379", urls: members[0].clientUrls });
  });

  test("the status of etcd shows no member of a twin", async () => {
    const { client, put } = behindMapping();
    await put(1);
    const { members } = await client.clusterStatus();
    expect(members.map(({ state }) => state)).toEqual(advertised.map((_, at) => (at ? "unreachable" : "healthy")));
  });

  test("an advertised URL that does not answer is not called foreign", async () => {
    const { members, options, routes } = networkOf(advertised);
    routes["127.0.0.1:12379"] = () => ["own", 1];
    expect(await findForeignUrls(options, members)).toBeUndefined();
  });
});

test("a client learns no loopback address from a store that still equals its twin", async () => {
  const { routes, advertise, client } = networkOf(clusters[2][0]);
  routes["127.0.0.1:12379"] = () => ["own", 1];
  advertise("twin");
  await client.findMembers();
  expect(await client.findMembers()).toEqual(["127.0.0.1:12379"]);
});

describe.each(clusters.slice(2))("behind a balancer, with members that advertise %j", (advertised) => {
  function behindBalancer() {
    const network = networkOf(advertised);
    let turn = 0;
    network.routes["127.0.0.1:12379"] = () => ["own", (turn++ % 3) + 1];
    network.advertise("own");
    return network;
  }

  test("a client outlasts the balancer, and asks the members no further questions before that", async () => {
    const { routes, puts, put, calls } = behindBalancer();
    await put(3);
    calls.length = 0;
    await put(3);
    expect(new Set(calls)).toEqual(new Set(["127.0.0.1:12379"]));
    delete routes["127.0.0.1:12379"];
    await put(2);
    expect(puts).toEqual({ own: 8, twin: 0 });
  });

  test("commands use all advertised URLs", async () => {
    const { members, options } = behindBalancer();
    expect([...(await findUsableUrls(options, members))]).toEqual(members.flatMap(({ clientUrls }) => clientUrls));
    expect(await findForeignUrls(options, members)).toBeUndefined();
  });
});
