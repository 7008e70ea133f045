import { createServer } from "node:http";
import { connect, Socket } from "node:net";
import { MemoryPool } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { expect, onTestFinished, test } from "vitest";
import { ConnectionBudget, countedConnection, peerConnectionsMax } from "./connection-budget.ts";
import { HttpConnections } from "./http-connections.ts";
import { Port } from "./port.ts";

const kib = 1024;
const mib = 1024 * kib;

/** Returns a budget with room for 30 plain connections, in the resource that is named. */
function budgetShortOf(resource: string, limitMib = 900) {
  const clock = new VirtualClock();
  const pool = new MemoryPool(resource === "memory" ? 320 * kib : 2 ** 30);
  const lines: string[] = [];
  const log = {
    onRefused: (_peer, _count, reason) => lines.push(`refused: ${reason}`),
    onDisconnected: (_peer, reason) => lines.push(reason),
  };
  const used = { mib: limitMib };
  const limits = { descriptorsMax: resource === "memory" ? 10_000 : 180, memoryLimitBytes: limitMib * mib };
  const budget = new ConnectionBudget({ clock, pool, log, ...limits, usedBytes: () => used.mib * mib });
  const open = (count: number, hasCall = false, port = budget): Socket[] =>
    Array.from({ length: count }, () => {
      const socket = new Socket();
      if (port.admit(socket)) countedConnection(socket).hasCall = () => hasCall;
      return socket;
    });
  /** Opens connections with a stream. @returns how many were admitted. The others are closed. */
  const watch = (count: number): number =>
    Array.from({ length: count }).filter(() => {
      const [socket] = open(1, true);
      if (countedConnection(socket)?.admitsStream() === true) return true;
      socket.emit("close");
      return false;
    }).length;
  return { clock, pool, lines, budget, used, open, watch };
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

test.each([
  ["memory", 28],
  ["file descriptors", 29],
])("streams leave some %s to calls", (resource, streams) => {
  const { lines, open, watch } = budgetShortOf(resource);
  expect([watch(40), closedOf(open(31 - streams, true))]).toEqual([streams, [30 - streams]]);
  expect(lines[0]).toBe(`refused: it asks for a stream, and the rest of the ${resource} is for short calls`);
});

test("calls keep their room if the budget shrinks after streams have filled it", () => {
  const { pool, open, watch } = budgetShortOf("memory");
  watch(40);
  pool.watches.add(100 * kib);
  expect([watch(1), closedOf(open(3, true))]).toEqual([0, [2]]);
});

test("a connection may open further streams, and its room is free again when it is idle", () => {
  const { open, watch } = budgetShortOf("memory");
  const first = countedConnection(open(1, true)[0]);
  expect([first.admitsStream(), watch(40), first.admitsStream()]).toEqual([true, 27, true]);
  first.onIdle();
  expect([watch(2), first.admitsStream()]).toEqual([1, false]);
});

test.each(resources)("when %s is short, a client that retries a refused stream gives way at once", (resource) => {
  const { open, watch } = budgetShortOf(resource);
  const waiting = open(30 - watch(40));
  for (const socket of waiting) expect(countedConnection(socket).admitsStream()).toBe(false);
  for (const socket of waiting) countedConnection(socket).onIdle();
  expect([closedOf(open(1, true)), closedOf(waiting)]).toEqual([[], [0]]);
});

test("while the process has memory to spare, nobody is refused for a full budget, and calls keep their room afterwards", () => {
  const { used, open, watch } = budgetShortOf("memory");
  used.mib = 599;
  const arriving = open(100);
  for (const socket of arriving) countedConnection(socket).hold(12 * kib);
  expect([closedOf(arriving), arriving.every((socket) => countedConnection(socket).admitsStream())]).toEqual([
    [],
    true,
  ]);
  used.mib = 600;
  expect([watch(1), closedOf(open(3, true))]).toEqual([0, [2]]);
});

test.each([
  [143, 40],
  [144, 28],
])("under a limit of 256 MiB, a process that uses %i MiB admits %i of 40 streams", (usedMib, streams) => {
  const { used, watch } = budgetShortOf("memory", 256);
  used.mib = usedMib;
  expect(watch(40)).toBe(streams);
});

test("streams beyond the budget stay when the process nears its limit", async () => {
  const { clock, used, open, watch } = budgetShortOf("memory");
  used.mib = 0;
  const watchers = open(32, true);
  for (const socket of watchers) countedConnection(socket).admitsStream();
  used.mib = 899;
  await clock.advance(60_000);
  expect([closedOf(watchers), watch(1)]).toEqual([[], 0]);
});

test("a full budget next to a crowd of streams closes no idle connection within the room for calls", async () => {
  const { clock, pool, used, open, watch } = budgetShortOf("memory");
  watch(40);
  used.mib = 0;
  const idle = open(3);
  await clock.advance(60_000);
  pool.requests.add(1);
  expect([pool.requests.tryAdd(100 * kib), closedOf(idle)]).toEqual([false, [0]]);
});

test("memory to spare does not raise the limit of file descriptors", () => {
  const { used, watch } = budgetShortOf("file descriptors");
  used.mib = 0;
  expect(watch(40)).toBe(29);
});

test.each([
  ["memory", 30, 16],
  ["file descriptors", 28, 2],
])(
  "when calls have taken all %s, the metrics port has its reserve, and replaces idle connections in it",
  async (resource, calls, reserved) => {
    const { clock, budget, open } = budgetShortOf(resource);
    const metrics = budget.withReserve();
    expect(closedOf(open(calls + 1, true))).toEqual([calls]);
    const probes = open(reserved + 1, false, metrics);
    expect(closedOf(probes)).toEqual([reserved]);
    await clock.advance(2000);
    expect([closedOf(open(1, true, metrics)), closedOf(probes)]).toEqual([[], [0, reserved]]);
  },
);

test("an idle connection of a scraper is not closed for clients", async () => {
  const { clock, budget, open } = budgetShortOf("memory");
  const scrapers = open(1, false, budget.withReserve());
  await clock.advance(60_000);
  expect([closedOf(open(31, true)), closedOf(scrapers)]).toEqual([[30], []]);
});

test("the metrics port takes more connections than its reserve while there is room", () => {
  const { budget, open } = budgetShortOf("memory");
  expect(closedOf(open(40, true, budget.withReserve()))).toEqual([]);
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

test("a stream over HTTP/1.1 keeps its room until its response ends", async () => {
  const { clock, budget, watch } = budgetShortOf("file descriptors");
  const responses = [];
  const http = createServer(
    ({ socket }, response) => countedConnection(socket).admitsStream() && responses.push(response),
  );
  const connections = new HttpConnections(http, clock);
  const port = new Port({ budget, plain: (socket) => http.emit("connection", socket) });
  onTestFinished(() => (connections.close(), port.close()));
  const client = connect(await port.open({ port: 0, host: "127.0.0.1" }), "127.0.0.1").on("error", () => undefined);
  client.write("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  await expect.poll(() => responses.length).toBe(1);
  expect(watch(40)).toBe(28);
  responses[0].end();
  await expect.poll(() => watch(1)).toBe(1);
});

test("a process that may open only a few files is told how to raise the limit", () => {
  const clock = new VirtualClock();
  expect(() => new ConnectionBudget({ clock, descriptorsMax: 150 })).toThrow("for example with `ulimit -n");
  expect(() => new ConnectionBudget({ clock })).not.toThrow();
});

test("connections to the peer port leave file descriptors for clients and for the WAL", () => {
  expect([160, 1024, 65_536, 1_000_000].map((files) => peerConnectionsMax(files))).toEqual([100, 100, 4096, 4096]);
});
