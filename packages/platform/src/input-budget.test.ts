import { EventEmitter, once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { InputBudget } from "./input-budget.ts";
import { NodeClock } from "./node-clock.ts";

/** A connection whose HTTP server needs a millisecond for each part. */
function connection(
  onPart: (bytes: number, socket: FakeSocket) => void,
  isUploading?: () => boolean,
): {
  events: string[];
  receive: () => void;
  clock: VirtualClock;
} {
  const events: string[] = [];
  const clock = Object.assign(new VirtualClock(), { turnNow: () => void events.push("turn") });
  const socket = new FakeSocket(events);
  socket.on("data", (part: Buffer) => {
    clock.spend(1);
    events.push(String(part.length));
    onPart(part.length, socket);
  });
  new InputBudget(clock).limit(socket as unknown as Socket, isUploading);
  return { events, receive: () => void socket.emit("data", Buffer.alloc(65_536)), clock };
}

class FakeSocket extends EventEmitter {
  destroyed = false;
  readonly #events: string[];

  constructor(events: string[]) {
    super();
    this.#events = events;
  }

  pause(): void {
    this.#events.push("pause");
  }

  resume(): void {
    this.#events.push("resume");
  }
}

test("a member processes a large input in several turns, and runs its own turns first", async () => {
  const { events, receive, clock } = connection(() => undefined);
  receive();
  expect(events).toEqual(["1024", "2048", "4096", "8192", "turn", "pause"]);
  receive();
  expect(events.splice(0).at(-1)).toBe("pause");
  await clock.advance(0);
  const sizes = events.map(Number).filter((size) => size > 0);
  expect(sizes.reduce((sum, size) => sum + size, 15_360)).toBe(2 * 65_536);
  expect(events.at(-1)).toBe("resume");
});

test("a member divides no input during an upload, and divides it again afterwards", () => {
  let uploaded = 0;
  const { events, receive } = connection(
    (bytes) => {
      uploaded += bytes;
    },
    () => uploaded < 65_536,
  );
  receive();
  receive();
  expect(events).toEqual(["65536", "1024", "2048", "4096", "turn", "pause"]);
});

test("requests after the end of a connection are not processed", () => {
  const { events, receive } = connection((bytes, socket) => {
    if (bytes === 2048) socket.destroyed = true;
  });
  receive();
  expect(events).toEqual(["1024", "2048"]);
});

test("a client that sends many requests without reading the responses loses its connection, and nothing else happens", async () => {
  const http = createHttpServer((request, response) => {
    request.resume();
    // More than any version of Node buffers before it sets `_paused`.
    response.end("x".repeat(256 * 1024));
  });
  // This timeout would close the connection too.
  http.keepAliveTimeout = 0;
  const clock = new NodeClock();
  const server = createServer((socket) => {
    http.emit("connection", socket);
    new InputBudget(clock).limit(socket);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  client.write(`GET /${"p".repeat(7000)} HTTP/1.1\r\nHost: a\r\n\r\n`.repeat(8));
  client.resume();
  await once(client, "close");
  server.close();
});
