import { expect, test } from "vitest";
import { addressText, parseAddress, withoutScheme } from "./address.ts";
import { networkText } from "./errors.ts";
import { type HostTools, ListenAddress } from "./listen-address.ts";

const names: Readonly<Record<string, readonly string[]>> = { me: ["10.0.0.1"], all: ["10.0.0.8", "10.0.0.9"] };
const tools: HostTools = {
  lookUp: async (host) => names[host] ?? (/^[\d.]+$/.test(host) ? [host] : []),
  localAddresses: () => ["127.0.0.1", "10.0.0.1"],
};
const endpoint = (host: string, port: number) => ({ host, port, priority: 0, weight: 0 });

test("an endpoint must have an IP address, but not that of the gateway", async () => {
  const listen = await ListenAddress.parse("me:2379", tools);
  await expect(listen.check(endpoint("10.0.0.1", 2379))).rejects.toThrow(
    "SRV or endpoint (10.0.0.1:2379->10.0.0.1:2379) should not resolve to the gateway listen addr (me:2379)",
  );
  await expect(listen.check(endpoint("nobody", 1))).rejects.toThrow("failed to resolve endpoint host: nobody");
  expect(await listen.check(endpoint("me", 1))).toMatchObject({ host: "me", ip: "10.0.0.1" });
  expect(await listen.check(endpoint("all", 1))).toMatchObject({ host: "all", ip: undefined });
});

test("a gateway that listens on all addresses is reached at each address of its machine", async () => {
  const listen = await ListenAddress.parse("0.0.0.0:2379", tools);
  expect(await listen.isReachedAt({ host: "me", port: 2379 })).toBe(true);
  expect(await listen.isReachedAt({ host: "127.0.0.1", port: 2379 })).toBe(true);
  expect(await listen.isReachedAt({ host: "127.0.0.1", port: 2380 })).toBe(false);
  expect(await listen.isReachedAt({ host: "10.0.0.2", port: 2379 })).toBe(false);
});

test("a gateway that listens on one address is not reached at the others of its machine, or at an unknown name", async () => {
  const failing: HostTools = {
    ...tools,
    lookUp: (host) => (host === "broken" ? Promise.reject(new Error("no DNS")) : tools.lookUp(host)),
  };
  const listen = await ListenAddress.parse("10.0.0.9:2379", failing);
  const reached = ["all", "me", "nobody", "broken"].map((host) => listen.isReachedAt({ host, port: 2379 }));
  expect(await Promise.all(reached)).toEqual([true, false, false, false]);
  await expect(listen.check(endpoint("broken", 1))).rejects.toThrow("failed to resolve endpoint host: broken");
  await expect(ListenAddress.parse("broken:1", failing)).rejects.toThrow("failed to resolve listen host: broken");
  await expect(ListenAddress.parse("me", tools)).rejects.toThrow("failed to validate listen address: me");
});

test("a gateway listens on all addresses if one address of its name is the wildcard of IPv6", async () => {
  const listen = await ListenAddress.parse("any:1", {
    ...tools,
    lookUp: async (host) => (host === "any" ? ["10.0.0.7", "::"] : [host]),
  });
  expect(await listen.isReachedAt({ host: "127.0.0.1", port: 1 })).toBe(true);
});

test.each([
  ["host:2379", { host: "host", port: 2379 }],
  ["[::1]:65535", { host: "::1", port: 65_535 }],
  [":0", { host: "", port: 0 }],
  ...["host:65536", "host", "host:", "::1:1", "host:1x", "host:000001", "a:b:1"].map(
    (text) => [text, undefined] as const,
  ),
])("the address %j is parsed as %j", (text, expected) => {
  expect(parseAddress(text)).toEqual(expected);
});

test.each([
  ["HTTPS://host:1/path?q", "host:1"],
  ["git+ssh://[::1]:1#x", "[::1]:1"],
  ["host:1", "host:1"],
  ["/a://host:1", "/a://host:1"],
])("the URL %j has the address %j", (url, expected) => {
  expect(withoutScheme(url)).toBe(expected);
});

test("the text of an address has no capitals and no final dot, and IPv6 is in brackets", () => {
  expect(["A.Example.", "FE80::1"].map((host) => addressText({ host, port: 1 }))).toEqual([
    "a.example:1",
    "[fe80::1]:1",
  ]);
});

const systemError = (code: string, syscall?: string): Error =>
  Object.assign(new Error("text of Node"), { code, syscall });

test.each([
  [systemError("EACCES", "listen"), "bind: permission denied"],
  [systemError("EADDRNOTAVAIL", "bind"), "bind: cannot assign requested address"],
  [systemError("ECONNRESET", "read"), "connection reset by peer"],
  [systemError("ENODATA"), "no such host"],
  [systemError("ETIMEDOUT", "connect"), "connect: connection timed out"],
  [systemError("ENETUNREACH", "connect"), "connect: network is unreachable"],
  [systemError("EOTHER", "connect"), "text of Node"],
  [new AggregateError([systemError("EHOSTUNREACH", "connect"), systemError("EACCES")]), "connect: no route to host"],
])("an error of the network has Go's text, if there is one (%#)", (error, expected) => {
  expect(networkText(error)).toBe(expected);
});
