import { type LogFields, type Logger, SeededRandom } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { once } from "node:events";
import { connect, createServer, Server, Socket } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { freePort } from "../../../../tests/support/ports.ts";
import type { GivenEndpoint } from "../addresses/address.ts";
import { dial as dialAddress, type StartConnection } from "./dial.ts";
import { TcpGateway } from "./gateway.ts";

const host = "127.0.0.1";
const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

/** Keeps the log lines, and lets a test wait for one. */
class LogWatcher implements Logger {
  readonly lines: (LogFields & { message: string })[] = [];
  readonly #waiting: { readonly message: string; readonly found: () => void }[] = [];

  log(_level: string, message: string, fields: LogFields = {}): void {
    this.lines.push({ message, ...fields });
    for (const one of this.#waiting) if (one.message === message) one.found();
  }

  next(message: string): Promise<void> {
    return new Promise((found) => this.#waiting.push({ message, found }));
  }
}

/** Reads to the end. Unlike the functions of Node, it leaves the other direction open. */
async function text(socket: Socket): Promise<string> {
  let received = "";
  socket.setEncoding("utf8").on("data", (part: string) => {
    received += part;
  });
  await once(socket, "end");
  return received;
}

/** Starts a server. @param port 0 for any free one. */
async function serve(onSocket: (socket: Socket) => void, port = 0): Promise<{ server: Server; port: number }> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on("error", () => undefined);
    onSocket(socket);
  });
  cleanups.push(() => server.close());
  server.listen(port, host);
  await once(server, "listening");
  return { server, port: (server.address() as { port: number }).port };
}

async function openGateway(ports: readonly number[], start?: StartConnection) {
  const clock = new VirtualClock();
  const logger = new LogWatcher();
  let losses = 0;
  const gateway = new TcpGateway({
    endpoints: ports.map((port): GivenEndpoint => ({ host, port, priority: 0, weight: 0 })),
    retryDelayMs: 60_000,
    retryDelayText: "1m0s",
    logger,
    clock,
    random: new SeededRandom(1),
    onLoss: () => {
      losses += 1;
    },
    ...(start !== undefined && { connect: start }),
  });
  cleanups.push(() => gateway.close());
  const port = await gateway.open({ host, port: 0 });
  const dial = (): Socket => {
    const socket = connect({ host, port, allowHalfOpen: true });
    cleanups.push(() => socket.destroy());
    return socket;
  };
  return { gateway, clock, logger, dial, losses: () => losses };
}

/** Sends nothing, and returns the name that the server sends. */
const nameFrom = (socket: Socket): Promise<string> => text(socket.end());

test("a server answers through the gateway after the client has ended its side", async () => {
  // oxlint-disable-next-line typescript/no-floating-promises -- a rejection fails the test run
  const { port } = await serve((socket) => void text(socket).then((request) => socket.end(`got ${request}`)));
  const { dial } = await openGateway([port]);
  expect(await text(dial().end("a request"))).toBe("got a request");
});

test("a client can send through the gateway after the server has ended its side", async () => {
  let received: (request: string) => void = () => undefined;
  const request = new Promise<string>((resolve) => {
    received = resolve;
  });
  // oxlint-disable-next-line typescript/no-floating-promises -- a rejection fails the test run
  const { port } = await serve((socket) => void text(socket.end("bye")).then(received));
  const { dial } = await openGateway([port]);
  const client = dial();
  expect(await text(client)).toBe("bye");
  client.end("late words");
  expect(await request).toBe("late words");
});

test("the gateway resets the client if the server resets its connection", async () => {
  const { port } = await serve((socket) => void socket.once("data", () => socket.resetAndDestroy()));
  const { dial, losses } = await openGateway([port]);
  const client = dial();
  client.write("x");
  expect((await once(client, "error"))[0]).toMatchObject({ code: "ECONNRESET" });
  expect(losses()).toBe(1);
});

test("a connection uses the next endpoint if one refuses it", async () => {
  const refusing = await freePort();
  const { port } = await serve((socket) => void socket.end("b"));
  const { dial, logger, losses } = await openGateway([refusing, port]);
  expect(await nameFrom(dial())).toBe("b");
  expect(await nameFrom(dial())).toBe("b");
  const address = `${host}:${refusing}`;
  const error = `dial tcp ${address}: connect: connection refused`;
  expect(logger.lines.slice(1)).toEqual([{ message: "deactivated endpoint", address, interval: "1m0s", error }]);
  expect(losses()).toBe(1);
});

test("the gateway closes a connection if no endpoint works, and uses an endpoint again as soon as it works", async () => {
  const port = await freePort();
  const { dial, logger } = await openGateway([port]);
  expect(await nameFrom(dial())).toBe("");
  await serve((socket) => void socket.end("back"), port);
  expect(await nameFrom(dial())).toBe("back");
  expect(logger.lines.map(({ message }) => message).slice(1)).toEqual(["deactivated endpoint", "activated"]);
});

test("inactive endpoints are dialled again after each retry delay", async () => {
  const port = await freePort();
  const { clock, dial, logger } = await openGateway([port]);
  await nameFrom(dial());
  const stillInactive = logger.next("an endpoint is still unreachable; retrying after --retry-delay");
  await clock.advance(60_000);
  await stillInactive;
  await serve((socket) => void socket.end(), port);
  const activated = logger.next("activated");
  await clock.advance(60_000);
  await activated;
});

test("a dial without an answer ends after two seconds", async () => {
  let dialled: () => void = () => undefined;
  const isDialling = new Promise<void>((resolve) => {
    dialled = resolve;
  });
  const { clock, dial, logger } = await openGateway([1], () => {
    dialled();
    return new Socket();
  });
  const answer = nameFrom(dial());
  await isDialling;
  await clock.advance(1999);
  expect(logger.lines.length).toBe(1);
  await clock.advance(1);
  expect(await answer).toBe("");
  expect(logger.lines[1]).toMatchObject({ error: `dial tcp ${host}:1: i/o timeout` });
});

test("a gateway keeps serving after clients have reset their connections", async () => {
  const { port } = await serve((socket) => void socket.end("fine"));
  const { dial } = await openGateway([port]);
  for (let i = 0; i < 20; i++) {
    const client = dial();
    await once(client, "connect");
    client.resetAndDestroy();
  }
  expect(await nameFrom(dial())).toBe("fine");
});

const soon = { interval: 2, timeout: 5000 };

/** Connections to members that the test completes or fails. They never reach the network. */
function scriptedDials() {
  const sockets: Socket[] = [];
  const start = vi.fn<StartConnection>(() => sockets[sockets.push(new Socket()) - 1] as Socket);
  const nth = (index: number): Promise<Socket> => vi.waitUntil(() => sockets[index], soon);
  return { sockets, start, nth };
}

test("a dialled connection can be half closed, has keep-alive and no delay, and outlives the timeout of the dial", async () => {
  const clock = new VirtualClock();
  const { sockets, start } = scriptedDials();
  const dialled = dialAddress({ host: "member", port: 1 }, clock, start);
  sockets[0]?.emit("connect");
  await clock.advance(5000);
  expect((await dialled).destroyed).toBe(false);
  expect(start.mock.calls).toEqual([
    [
      {
        host: "member",
        port: 1,
        allowHalfOpen: true,
        noDelay: true,
        keepAlive: true,
        lookup: expect.any(Function),
        keepAliveInitialDelay: 15_000,
        autoSelectFamilyAttemptTimeout: 500,
      },
    ],
  ]);
});

test("a server that ends a connection first counts as a loss, and one that follows its client does not", async () => {
  const { port } = await serve(
    (socket) => void socket.on("data", () => socket.end("early")).on("end", () => socket.end()),
  );
  const { dial, losses } = await openGateway([port]);
  await nameFrom(dial());
  expect(losses()).toBe(0);
  const client = dial();
  client.write("x");
  expect([await text(client), losses()]).toEqual(["early", 1]);
});

test("a gateway logs the members when they have changed, and only then", async () => {
  const { gateway, logger } = await openGateway([1], scriptedDials().start);
  for (const port of [1, 2, 2]) gateway.follow([[{ host, port }]]);
  expect(logger.lines).toEqual([
    { message: "ready to proxy client requests", endpoints: [`${host}:1`] },
    { message: "using the members of the cluster", endpoints: [`${host}:2`] },
  ]);
});

test("a gateway reports a failing endpoint once, probes only this one, closes the probe, and stops when it closes", async () => {
  const { sockets, start, nth } = scriptedDials();
  const { gateway, clock, dial, logger, losses } = await openGateway([1], start);
  for (const index of [0, 1]) {
    const answer = nameFrom(dial());
    (await nth(index)).destroy(new Error("refused"));
    await answer;
  }
  expect([logger.lines.length, losses()]).toEqual([2, 1]);
  gateway.follow([[{ host, port: 1 }], [{ host, port: 2 }]]);
  await clock.advance(59_999);
  expect(sockets).toHaveLength(2);
  await clock.advance(1);
  gateway.close();
  sockets[2]?.emit("connect");
  const timers = vi.spyOn(clock, "startTimer");
  await clock.settle();
  expect(start.mock.calls.map(([{ port }]) => port)).toEqual([1, 1, 1]);
  expect([sockets[2]?.destroyed, logger.lines.at(-1), timers.mock.calls]).toEqual([
    true,
    { message: "activated", address: `${host}:1` },
    [],
  ]);
});

test.each(["connect", "error"])(
  "after its client has gone, a dial that ends with %s leaves no connection and no further dial",
  async (event) => {
    const { sockets, start, nth } = scriptedDials();
    const emit = vi.spyOn(Server.prototype, "emit");
    const { clock, dial } = await openGateway([1, 2], start);
    const client = dial();
    const server = await nth(0);
    const [, accepted] = emit.mock.calls.find(([name]) => name === "connection");
    emit.mockRestore();
    client.resetAndDestroy();
    await vi.waitUntil(() => accepted.destroyed, soon);
    server.emit(event, new Error("refused"));
    await clock.settle();
    expect([sockets.length, server.destroyed]).toEqual([1, event === "connect"]);
  },
);

test("a gateway that closes ends its connections on both sides, its timer and its port", async () => {
  const ended = vi.fn();
  const { port } = await serve((socket) => void socket.on("end", ended).resume().write("x"));
  const { gateway, clock, dial, logger } = await openGateway([await freePort(), port]);
  const client = dial();
  await once(client, "data");
  gateway.close();
  await once(client, "end");
  await vi.waitUntil(() => ended.mock.calls.length > 0, soon);
  const timers = vi.spyOn(clock, "startTimer");
  await clock.advance(60_000);
  expect([timers.mock.calls, logger.lines.length]).toEqual([[], 2]);
  expect((await once(dial(), "error"))[0]).toMatchObject({ code: "ECONNREFUSED" });
});

test("a retry delay above the limit of Node's timers becomes this limit", async () => {
  const clock = new VirtualClock();
  const timers = vi.spyOn(clock, "startTimer");
  const endpoints = [{ host, port: await freePort(), priority: 0, weight: 0 }];
  const gateway = new TcpGateway({
    endpoints,
    retryDelayMs: 2 ** 40,
    retryDelayText: "",
    logger: new LogWatcher(),
    clock,
    random: new SeededRandom(1),
    onLoss: () => undefined,
  });
  await gateway.open({ host, port: 0 });
  gateway.close();
  expect(timers.mock.calls.map(([ms]) => ms)).toEqual([2 ** 31 - 1]);
});
