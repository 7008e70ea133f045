import { createServer, type RequestListener, type ServerResponse } from "node:http";
import { type AddressInfo, connect, createServer as createTcpServer, type Server, type Socket } from "node:net";
import { VirtualClock } from "@quorate/base/testing";
import { afterEach, expect, test, vi } from "vitest";
import { HttpConnections } from "./http-connections.ts";

let tcp: Server | undefined;
afterEach(() => tcp?.close());

/** Starts an HTTP server that gets its connections from another listener, as on client ports. */
async function serve(
  clock: VirtualClock,
  handle: RequestListener = (_req, res) => res.end("hi"),
): Promise<{ connections: HttpConnections; dial: () => Promise<Socket>; reasons: string[] }> {
  const http = createServer(handle);
  const reasons: string[] = [];
  const connections = new HttpConnections(http, clock, ({ address }, reason) => reasons.push(`${address}: ${reason}`));
  const listener = createTcpServer((socket) => http.emit("connection", socket));
  tcp = listener;
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const { port } = listener.address() as AddressInfo;
  const dial = (): Promise<Socket> =>
    new Promise((resolve) => {
      const before = connections.count;
      const socket = connect(port, "127.0.0.1");
      socket.on("error", () => undefined);
      const accepted = (): void => {
        if (connections.count > before) resolve(socket);
        else setImmediate(accepted);
      };
      accepted();
    });
  return { connections, dial, reasons };
}

const closed = (socket: Socket): Promise<void> => new Promise((resolve) => socket.once("close", () => resolve()));

const answered = (socket: Socket): Promise<void> => {
  socket.write("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  return new Promise((resolve) => socket.once("data", () => resolve()));
};

test("an HTTP connection that has not sent a complete request after a minute is closed, and an idle one stays open", async () => {
  const clock = new VirtualClock();
  const { connections, dial, reasons } = await serve(clock);
  const slow = await dial();
  slow.write("GET / HT");
  const used = await dial();
  await clock.advance(50_000);
  await answered(used);
  expect(connections.count).toBe(2);
  const gone = closed(slow);
  await clock.advance(12_000);
  await gone;
  // The client may see the end before the server does.
  await expect.poll(() => connections.count).toBe(1);
  await clock.advance(3_600_000);
  await answered(used);
  expect(reasons).toEqual(["127.0.0.1: no request within 60 s"]);
  used.destroy();
});

test("a stop closes idle HTTP connections", async () => {
  const { connections, dial } = await serve(new VirtualClock());
  const kept = await dial();
  await answered(kept);
  const gone = closed(kept);
  connections.close();
  await gone;
});

test("the first of many requests with an unknown expectation is refused, and ends the connection", async () => {
  const { dial } = await serve(new VirtualClock());
  const socket = await dial();
  let text = "";
  socket.on("data", (chunk: Buffer) => (text += chunk.toString()));
  socket.write("GET / HTTP/1.1\r\nHost: x\r\nExpect: x\r\n\r\n".repeat(1000));
  await closed(socket);
  expect(text.match(/^HTTP\/1.1 \d+/gm)).toEqual(["HTTP/1.1 417"]);
});

test("draining closes idle HTTP connections at once, answered ones after the response, and the rest after the grace period", async () => {
  const clock = new VirtualClock();
  const responses: ServerResponse[] = [];
  const { connections, dial } = await serve(clock, (_req, res) => responses.push(res));
  const idle = await dial();
  const slow = await dial();
  const stuck = await dial();
  const answer = answered(slow);
  await vi.waitUntil(() => responses.length === 1, 20_000);
  stuck.write("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  await vi.waitUntil(() => responses.length === 2, 20_000);
  const drained = connections.drain(7000);
  await closed(idle);
  await clock.advance(6900);
  responses[0]?.end("late");
  await Promise.all([answer, closed(slow)]);
  expect(responses[1]?.socket?.destroyed).toBe(false);
  await clock.advance(200);
  await drained;
  expect(connections.count).toBe(0);
});
