import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { sameUrls } from "./url-equality.ts";
import { parseTarget } from "./urls.ts";

const addresses = {
  a: ["10.0.0.1"],
  "a.example": ["10.0.0.1"],
  six: ["fd00::1"],
  both: ["10.0.0.2", "fd00:0::2"],
  "etcd.1": ["10.0.0.3"],
};
const resolve = (host) =>
  addresses[host] === undefined ? Promise.reject(new Error("no such host")) : Promise.resolve(addresses[host]);

test.each([
  [
    ["http://a:1", "http://b:2"],
    ["http://b:2", "http://a:1"],
  ],
  [["http://a:1"], ["http://a.example:1"]],
  [
    ["http://10.0.0.1:1", "http://[fd00:0::1]:5"],
    ["http://six:5", "http://a:1"],
  ],
  [["http://localhost:1"], ["http://localhost:1"]],
  [["unix://some.sock"], ["unix://some.sock"]],
  [[], []],
  [["http://both:1"], ["http://10.0.0.2:1"]],
  [["http://both:1"], ["http://[fd00::2]:1"]],
  [["http://[fd00::2]:1"], ["http://both:1"]],
  [
    ["http://both:1", "http://10.0.0.2:1"],
    ["http://10.0.0.2:1", "http://[fd00::2]:1"],
  ],
  [["http://etcd.1:1"], ["http://10.0.0.3:1"]],
  [
    ["http://nowhere:1", "http://a:1"],
    ["http://10.0.0.1:1", "http://nowhere:1"],
  ],
  [
    ["http://Nowhere", "https://b"],
    ["http://nowhere:80", "https://b:443"],
  ],
  [
    ["http://a:1", "http://a.example:1"],
    ["http://a:1", "http://10.0.0.1:1"],
  ],
])("the URLs %s have the same addresses as %s", async (a, b) => {
  expect(await sameUrls(a, b, { clock: new VirtualClock(), resolve })).toEqual({ same: true });
});

test.each([
  [["http://a:1"], ["http://a:1", "http://b:2"], 'len(["http://a:1"]) != len(["http://a:1" "http://b:2"])'],
  [["http://a:1"], ["http://a:2"], 'resolved urls: "http://10.0.0.1:1" != "http://10.0.0.1:2"'],
  [["http://a:1"], ["https://a:1"], 'resolved urls: "http://10.0.0.1:1" != "https://10.0.0.1:1"'],
  [["http://localhost:1"], ["http://127.0.0.1:1"], 'resolved urls: "http://localhost:1" != "http://127.0.0.1:1"'],
  [
    ["http://a:1", "http://a:1"],
    ["http://a:1", "http://a:2"],
    'resolved urls: "http://10.0.0.1:1" != "http://10.0.0.1:2"',
  ],
  [
    ["http://both:1"],
    ["http://[fd00::1]:1"],
    'resolved urls: "http://10.0.0.2:1" "http://[fd00::2]:1" != "http://[fd00::1]:1"',
  ],
  [["unix://one"], ["unix://two"], 'resolved urls: "unix://one" != "unix://two"'],
])("the URLs %s do not have the same addresses as %s", async (a, b, reason) => {
  expect(await sameUrls(a, b, { clock: new VirtualClock(), resolve })).toEqual({ same: false, reason });
});

test("a host name that cannot be resolved is tried again each second until the deadline", async () => {
  const clock = new VirtualClock();
  let asked = 0;
  const failing = (host) => {
    asked++;
    return resolve(host);
  };
  const outcome = await clock.finish(
    sameUrls(["http://nowhere:1"], ["http://10.0.0.1:1"], {
      clock,
      timeoutMs: 5_000,
      resolve: failing,
    }),
  );
  expect(outcome).toEqual({ same: false, reason: "failed to resolve nowhere: no such host" });
  expect([asked, clock.nowMs()]).toEqual([6, 5_000]);
});

test("URLs are parsed with default ports, IPv6 addresses and unix sockets", () => {
  expect(parseTarget("http://[::1]:2380")).toEqual({
    secure: false,
    authority: "[::1]:2380",
    hostname: "::1",
    port: 2380,
    socketPath: undefined,
  });
  expect(parseTarget("https://h")).toMatchObject({ secure: true, hostname: "h", port: 443 });
  expect(parseTarget("unixs://localhost:7")).toMatchObject({ secure: true, socketPath: "localhost:7" });
  expect(parseTarget("https://Etcd.1:7")).toMatchObject({ authority: "etcd.1:7", hostname: "etcd.1", port: 7 });
  expect(parseTarget("http://etcd.1:70000")).toBeUndefined();
  expect(parseTarget("http://a b:1")).toBeUndefined();
  expect(parseTarget("http:")).toBeUndefined();
  expect(parseTarget("ftp://h")).toBeUndefined();
  expect(parseTarget("nothing")).toBeUndefined();
});
