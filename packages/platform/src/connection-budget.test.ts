import { createServer } from "node:http";
import { connect, Socket } from "node:net";
import { MemoryPool } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, onTestFinished, test } from "vitest";
import { ConnectionBudget, countedConnection, peerConnectionsMax } from "./connection-budget.ts";
import { HttpConnections } from "./http-connections.ts";
import { Port } from "./port.ts";

const kib = 1024;

/** Returns a budget with room for 30 plain connections, in the resource that is named. */
function budgetShortOf(resource: string) {
  const clock = new VirtualClock();
  const pool = new MemoryPool(resource === "memory" ? 320 * kib : 2 ** 30);
  const lines: string[] = [];
  const log = {
    onRefused: (_peer, _count, reason) => lines.push(`refused: ${reason}`),
    onDisconnected: (_peer, reason) => lines.push(reason),
  };
  const budget = new ConnectionBudget({ clock, pool, log, descriptorsMax: resource === "memory" ? 10_000 : 180 });
  const open = (count: number, hasCall = false): Socket[] =>
    Array.from({ length: count }, () => {
      const socket = new Socket();
      if (budget.admit(socket)) countedConnection(socket).hasCall = () => hasCall;
      return socket;
    });
  return { clock, pool, lines, budget, open };
}

const closedOf = (sockets: Socket[]): number[] => sockets.flatMap(({ destroyed }, at) => (destroyed ? [at] : []));
const resources = ["memory", "file descriptors"];

test.each(resources)(
  "when %s is short, a new connection replaces the one that is idle the longest",
  async (resource) => {
    const { clock, lines, open } = budgetShortOf(resource);
    const [busy, idle] = [open(10, true), open(20)];
    await clock.advance(3_600_000);
    expect(closedOf([...busy, ...idle])).toEqual([]);
    countedConnection(idle[0]).onIdle();
    expect([closedOf(open(2)), closedOf(busy), closedOf(idle)]).toEqual([[], [], [1, 2]]);
    expect(lines[0]).toBe(`it has no call, and the server is short of ${resource}`);
  },
);

test.each(resources)(
  "when %s is short, and all connections have a call or are new, another one is refused",
  async (resource) => {
    const { clock, lines, open } = budgetShortOf(resource);
    const busy = open(25, true);
    await clock.advance(60_000);
    expect([closedOf(open(6)), closedOf(busy)]).toEqual([[5], []]);
    expect(lines).toEqual([expect.stringMatching(`^refused: .*${resource}`)]);
    busy[0].destroy();
    await new Promise((resolve) => busy[0].once("close", resolve));
    expect(closedOf(open(1))).toEqual([]);
  },
);

test.each(resources)("streams over HTTP/1.1 leave some %s to other clients", (resource) => {
  const { open } = budgetShortOf(resource);
  const admitsStream = (): boolean => countedConnection(open(1, true)[0]).admitsStream();
  expect(Array.from({ length: 28 }, admitsStream)).not.toContain(false);
  expect([admitsStream(), admitsStream()].at(-1)).toBe(false);
});

test("buffered headers close connections without a call, even new ones", () => {
  const { pool, open } = budgetShortOf("memory");
  const [busy, idle] = [open(10, true), open(20)];
  for (const socket of idle) countedConnection(socket).hold(64 * kib);
  expect([closedOf(busy), closedOf(idle).length, pool.connections.bytes]).toEqual([[], 16, 480 * kib]);
  expect(closedOf(open(1))).toEqual([]);
});

test("an HTTP connection counts with its headers, and has a call from its complete request to its response", async () => {
  const { clock, pool, budget } = budgetShortOf("file descriptors");
  const responses = [];
  const http = createServer((_request, response) => responses.push(response));
  const connections = new HttpConnections(http, clock);
  let accepted: Socket;
  const port = new Port({ budget, plain: (socket) => http.emit("connection", (accepted = socket)) });
  onTestFinished(() => (connections.close(), port.close()));
  const client = connect(await port.open({ port: 0, host: "127.0.0.1" }), "127.0.0.1").on("error", () => undefined);
  const state = () => [Math.floor(pool.connections.bytes / kib), accepted && countedConnection(accepted).hasCall()];
  client.write(`POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\nX: ${"x".repeat(10 * kib)}`);
  await expect.poll(state).toEqual([36, false]);
  client.write("\r\n\r\n");
  await expect.poll(state).toEqual([38, false]);
  client.write("{}");
  await expect.poll(state).toEqual([38, true]);
  responses[0].end();
  await expect.poll(state).toEqual([16, false]);
  client.resetAndDestroy();
  await expect.poll(state).toEqual([0, false]);
});

test("a process that may open only a few files is told how to raise the limit", () => {
  const clock = new VirtualClock();
  expect(() => new ConnectionBudget({ clock, descriptorsMax: 150 })).toThrow("for example with `ulimit -n");
  expect(() => new ConnectionBudget({ clock })).not.toThrow();
});

test("connections to the peer port leave file descriptors for clients and for the WAL", () => {
  expect([160, 1024, 65_536, 1_000_000].map((files) => peerConnectionsMax(files))).toEqual([100, 100, 4096, 4096]);
});
