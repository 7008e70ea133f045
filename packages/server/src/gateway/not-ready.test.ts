import { once } from "node:events";
import { createServer } from "node:http";
import { newScheduler, silentLogger } from "@quorate/base";
import { processClock } from "@quorate/base/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { config } from "@quorate/config/testing";
import { Router } from "../endpoints/router.ts";
import { openWaitingPorts } from "../listeners/waiting-ports.ts";

async function listening(handle) {
  const server = createServer(handle);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return { server, url: `http://127.0.0.1:${server.address().port}` };
}

const routerWith = (parts) => async () =>
  (await listening(new Router({ cors: [], hosts: [], gateway: () => ({}), ...parts }).handle)).url;

async function waitingMachine() {
  const { server, url } = await listening();
  await once(server.close(), "close");
  const flags = [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    "--listen-peer-urls=http://127.0.0.1:0",
  ];
  const parts = { config: config(flags), logger: silentLogger, scheduler: newScheduler(processClock), tls: {} };
  const ports = await openWaitingPorts(parts, { reason: "why" });
  onTestFinished(() => ports.close());
  return url;
}

const post = (url, agent) => fetch(url, { method: "POST", body: "{}", headers: { "User-Agent": agent } });

describe.each([
  ["a member that is not ready", routerWith({ notReady: () => "why" })],
  ["a member with a hung disk", routerWith({ stall: () => "why" })],
  ["a waiting machine", waitingMachine],
])("the JSON gateway", (what, start) => {
  test(`${what} refuses calls and streams in JSON with code 14`, async () => {
    const url = await start();
    const message = "not ready: why";
    for (const agent of ["curl/8.0", "Patroni/4.0.6 Python/3.11", "Patroni/4.0.10", "Patroni/10.0.0"]) {
      const response = await post(`${url}/v3/kv/range`, agent);
      expect([response.status, await response.json()]).toEqual([503, { code: 14, error: message, message }]);
    }
    expect(await (await post(`${url}/v3/watch`, "curl")).json()).toMatchObject({ error: { grpc_code: 14, message } });
  });

  test(`${what} closes the connections of Patroni before 4.0.6`, async () => {
    const url = await start();
    for (const version of ["2.1.4", "3.0.2", "4.0.5"])
      await expect(post(`${url}/v3/kv/range`, `Patroni/${version} Python/3.11`)).rejects.toThrow("fetch failed");
  });
});
