import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { connect, createServer as createTlsServer } from "node:tls";
import { newScheduler } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { HttpConnections } from "./http-connections.ts";
import { oneByOne } from "./one-by-one.ts";
import { Certificates } from "./testing/index.ts";

let certificates: Certificates;
beforeAll(() => {
  certificates = new Certificates();
  certificates.createCa("ca");
  certificates.certificate("own", { names: "IP:127.0.0.1" });
});
afterAll(() => certificates.remove());

const post = (bytes: number): string =>
  `POST /next HTTP/1.1\r\nHost: a\r\nContent-Length: ${bytes}\r\n\r\n${"x".repeat(bytes)}`;
const get = (bytes: number): string => `GET /next HTTP/1.1\r\nHost: a\r\nCookie: ${"x".repeat(bytes)}\r\n\r\n`;

test.each([
  ["a POST after a short response", post(2), 10],
  ["a long POST after a long response", post(5000), 70_000],
  ["a GET after a short response", get(2), 10],
])("over TLS, %s is answered, also during a stop, if it arrives at once", async (_, next, responseBytes) => {
  const [ca, cert, key] = ["ca.pem", "own.pem", "own.key"].map((file) => certificates.read(file));
  const clock = new VirtualClock();
  const http = createServer(
    oneByOne(newScheduler(clock), (request, response) => {
      if (request.url === "/next") {
        // oxlint-disable-next-line typescript/no-floating-promises -- a rejection fails the test run
        request.resume().once("end", () => void connections.drain(1000));
        request.once("end", () => response.end("answered"));
        return;
      }
      // The next request is in the socket before the event loop goes on, as that of a client on another core may be.
      setImmediate(() => {
        response.end("x".repeat(responseBytes));
        client.write(next);
      });
    }),
  );
  const connections = new HttpConnections(http, clock);
  const listener = createTlsServer({ cert, key }, (socket) => http.emit("connection", socket));
  await once(listener.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void listener.close());
  const client = connect({ port: (listener.address() as AddressInfo).port, host: "127.0.0.1", ca }).setNoDelay();
  let text = "";
  client.on("data", (chunk: Buffer) => (text += chunk.toString())).on("error", () => undefined);
  client.once("session", () => setImmediate(() => client.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n")));
  await new Promise((resolve) => client.once("close", resolve));
  expect(text.slice(-8)).toBe("answered");
});
