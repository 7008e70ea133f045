import { SeededRandom } from "@quorate/base";
import { expect, test } from "vitest";
import type { GivenEndpoint } from "../addresses/address.ts";
import { Endpoints } from "./endpoints.ts";

const at = (host: string, more: Partial<GivenEndpoint> = {}): GivenEndpoint => ({
  host,
  port: 1,
  priority: 0,
  weight: 0,
  ...more,
});

const endpointsOf = (...given: GivenEndpoint[]): Endpoints => new Endpoints(given, new SeededRandom(1));

/** Returns the hosts that the next connections use. */
function next(endpoints: Endpoints, count: number): string[] {
  return Array.from({ length: count }, () => endpoints.choose(new Set())?.given.host ?? "none");
}

/** Returns all hosts that one connection tries if no endpoint accepts it, in their order. */
function attempts(endpoints: Endpoints): string[] {
  const tried = new Set<NonNullable<ReturnType<Endpoints["choose"]>>>();
  for (let one = endpoints.choose(tried); one !== undefined; one = endpoints.choose(tried)) tried.add(one);
  return [...tried].map(({ given }) => given.host);
}

function deactivate(endpoints: Endpoints, host: string): void {
  for (const endpoint of endpoints.all) if (endpoint.given.host === host) endpoint.isActive = false;
}

test("connections use endpoints without weights in turn, and skip inactive ones", () => {
  const endpoints = endpointsOf(at("a"), at("b"), at("c"));
  expect(next(endpoints, 6)).toEqual(["a", "b", "c", "a", "b", "c"]);
  deactivate(endpoints, "b");
  expect(next(endpoints, 4)).toEqual(["a", "c", "a", "c"]);
});

test("a connection tries every endpoint once, inactive ones last", () => {
  const endpoints = endpointsOf(at("a"), at("b"), at("c"));
  deactivate(endpoints, "a");
  expect(attempts(endpoints)).toEqual(["b", "c", "a"]);
});

test("connections use the lowest priority that has an active endpoint", () => {
  const endpoints = endpointsOf(at("far", { priority: 20 }), at("near", { priority: 10 }));
  expect(next(endpoints, 3)).toEqual(["near", "near", "near"]);
  deactivate(endpoints, "near");
  expect(next(endpoints, 2)).toEqual(["far", "far"]);
});

test("the share of an endpoint follows its weight, and weight 0 gets about one percent", () => {
  const endpoints = endpointsOf(at("a", { weight: 30 }), at("b", { weight: 10 }), at("idle"));
  const hosts = next(endpoints, 10_000);
  const share = (host: string): number => hosts.filter((one) => one === host).length / hosts.length;
  expect(share("a")).toBeCloseTo(0.7425, 1);
  expect(share("b")).toBeCloseTo(0.2475, 1);
  expect(share("idle")).toBeGreaterThan(0.005);
  expect(share("idle")).toBeLessThan(0.02);
});

test("new members are used, and a removed one becomes the last resort", () => {
  const endpoints = endpointsOf(at("a"), at("b"));
  endpoints.follow([[at("b")], [at("c")]]);
  expect(attempts(endpoints)).toEqual(["b", "c", "a"]);
  endpoints.follow([[at("d")]]);
  expect(attempts(endpoints)).toEqual(["d", "b", "a"]);
});

test("given endpoints stay in use while the address of a member is unknown", () => {
  const endpoints = endpointsOf(at("balancer"));
  endpoints.follow([[at("a")], []]);
  expect(next(endpoints, 4).sort()).toEqual(["a", "a", "balancer", "balancer"]);
  endpoints.follow([[at("a")], [at("b")]]);
  expect(next(endpoints, 4).sort()).toEqual(["a", "a", "b", "b"]);
});

test("an endpoint with the IP address of a member is that member", () => {
  const endpoints = endpointsOf(at("near", { ip: "10.0.0.1" }), at("far", { ip: "10.0.0.2", priority: 5 }));
  endpoints.follow([[at("10.0.0.1")], [at("10.0.0.2")], [at("10.0.0.3")]]);
  expect(next(endpoints, 2)).toEqual(["near", "near"]);
  deactivate(endpoints, "near");
  expect(next(endpoints, 2)).toEqual(["far", "10.0.0.3"]);
});

test("a learnt endpoint stays inactive when the member list is read again", () => {
  const endpoints = endpointsOf(at("a"));
  endpoints.follow([[at("a")], [at("b")]]);
  deactivate(endpoints, "b");
  endpoints.follow([[at("a")], [at("b")]]);
  expect(next(endpoints, 2)).toEqual(["a", "a"]);
});

test("each point of the total weight belongs to one endpoint, and endpoints without a weight get point 0 of 100", () => {
  const chosenAt = (points: number[], ...given: GivenEndpoint[]): string[] => {
    const bounds: number[] = [];
    const below = (bound: number): number => (bounds.push(bound), points.shift() ?? -1);
    return [...next(new Endpoints(given, { below } as never), 1), bounds.join()];
  };
  const a = at("a", { weight: 2 });
  const b = at("b", { weight: 1 });
  const idle = at("idle");
  expect([0, 1, 2].map((point) => chosenAt([point], a, b))).toEqual([
    ["a", "3"],
    ["a", "3"],
    ["b", "3"],
  ]);
  expect([chosenAt([0], idle, a), chosenAt([1, 0], idle, a), chosenAt([], idle)]).toEqual([
    ["idle", "100"],
    ["a", "100,2"],
    ["idle", ""],
  ]);
});

test("a former member is tried before an inactive member, and is not listed as a member", () => {
  const endpoints = endpointsOf(at("down"), at("former"));
  endpoints.follow([[at("other address"), at("down")]]);
  deactivate(endpoints, "down");
  expect([attempts(endpoints), endpoints.members.map(({ text }) => text)]).toEqual([["former", "down"], ["down:1"]]);
  endpoints.follow([]);
  expect(endpoints.members).toHaveLength(2);
});

test("a member at the IP address of an endpoint but with another port is another member", () => {
  const endpoints = endpointsOf(at("name", { ip: "10.0.0.1" }));
  endpoints.follow([[{ host: "10.0.0.1", port: 2 }]]);
  expect(endpoints.members.map(({ text }) => text)).toEqual(["10.0.0.1:2"]);
});

test("a learnt member gets the priority and weight of the first record among those that are used last", () => {
  const endpoints = endpointsOf(
    at("a", { priority: 1, weight: 1 }),
    at("b", { priority: 5, weight: 2 }),
    at("c", { priority: 5, weight: 3 }),
    at("d"),
  );
  endpoints.follow([[at("new")]]);
  expect(endpoints.members.map(({ given }) => given)).toEqual([at("new", { priority: 5, weight: 2 })]);
});
