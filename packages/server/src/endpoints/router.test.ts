import { createServer, request } from "node:http";
import type { Member } from "@quorate/member";
import { expect, test, vi } from "vitest";
import { HealthCounters } from "../metrics/health-counters.ts";
import { Router, type RouterParts } from "./router.ts";

const parts: RouterParts = {
  member: {} as Member,
  logger: { log: () => undefined },
  health: new HealthCounters(),
  enableV2: false,
  cors: [],
  advertisedUrls: [],
  hosts: ["etcd.example", "::1"],
  versionJson: () => "{}",
  admitAdmin: () => Promise.resolve(),
  metricsText: () => "",
};

/** Requests the version with a Host header. Returns the status. */
async function statusFor(
  host: string,
  hosts: readonly string[],
  listener: "handle" | "handleFromAnywhere",
): Promise<number> {
  const server = createServer(new Router({ ...parts, hosts })[listener]);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  try {
    return await new Promise<number>((resolve, reject) => {
      const asked = request({ host: "127.0.0.1", port, path: "/version", headers: { host } }, (response) => {
        response.resume();
        resolve(response.statusCode ?? 0);
      });
      asked.on("error", reject).end();
    });
  } finally {
    server.close();
  }
}

test("a request without TLS for a host outside --host-whitelist gets status 421, with and without a port", async () => {
  for (const [host, status] of [
    ["etcd.example", 200],
    ["etcd.example:2379", 200],
    ["[::1]:2379", 200],
    ["evil.example", 421],
    ["evil.example:2379", 421],
    ["127.0.0.1:2379", 421],
  ] as const) {
    expect([host, await statusFor(host, parts.hosts, "handle")]).toEqual([host, status]);
  }
});

test("--host-whitelist allows every host if it is empty or contains *, and it does not apply to metrics listeners", async () => {
  expect(await statusFor("evil.example", ["a", "*"], "handle")).toBe(200);
  expect(await statusFor("evil.example", [], "handle")).toBe(200);
  expect(await statusFor("evil.example", ["a"], "handleFromAnywhere")).toBe(200);
});

test("the request of a foreign web page does not reach the gateway, and the log names its origin", async () => {
  const handle = vi.fn((call) => call.answer(200, "", {}));
  const log = vi.fn();
  const own = { member: { identity: {} }, cors: ["https://app.example"], hosts: [], logger: { log } };
  const server = createServer(new Router({ ...parts, ...own, gateway: () => ({ handle }) }).handle);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `http://127.0.0.1:${(server.address() as { port: number }).port}`;
  const ask = async (method: string, origin?: string) => {
    const { status, headers } = await fetch(`${url}/v3/kv/put`, { method, headers: origin ? { origin } : {} });
    return [status, headers.get("access-control-allow-origin")];
  };
  try {
    for (const method of ["POST", "OPTIONS", "GET"])
      expect(await ask(method, "https://other.example")).toEqual([403, null]);
    expect([handle.mock.calls, log.mock.calls[0][2].origin]).toEqual([[], "https://other.example"]);
    expect([await ask("POST"), await ask("POST", url), await ask("POST", "https://app.example")]).toEqual([
      [200, null],
      [200, null],
      [200, "https://app.example"],
    ]);
  } finally {
    server.close().closeAllConnections();
  }
});

test("/readyz at a metrics port fails if the member finds its leader during the check, but does not serve yet", async () => {
  const stateMachine = { store: { range: () => ({ kind: "ok" }) }, alarms: { list: () => [] } };
  const member = {
    lead: 0n,
    identity: {},
    stateMachine,
    whenLinearizable: () => Promise.resolve(),
  } as unknown as Member;
  const router = new Router({ ...parts, member, notReady: () => "this member waits for its vote" });
  const server = createServer(router.handleFromAnywhere);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  try {
    const response = await fetch(`http://127.0.0.1:${(server.address() as { port: number }).port}/readyz`);
    expect([response.status, await response.text()]).toEqual([503, expect.stringContaining("waits for its vote")]);
  } finally {
    server.close().closeAllConnections();
  }
});
