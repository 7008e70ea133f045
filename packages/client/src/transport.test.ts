/** Runs the conformance suite for the real transport and for the fake one. */
import { mkdtempSync, rmSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GrpcServer } from "@quorate/grpc";
import { afterEach, describe } from "vitest";
import { isPosix } from "../../../tests/support/system.ts";
import { type MakeTransport, transportConformance } from "./conformance/transport.ts";
import { parseEndpoint } from "./endpoint.ts";
import { grpcConnect } from "./grpc-transport.ts";
import { fakeConnect } from "./testing/index.ts";

const cleanups: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const limits = { dialTimeoutMs: 2000, keepaliveTimeMs: 10_000, keepaliveTimeoutMs: 6000 };
const path = "/test.Service/Method";

/** Serves the handlers over a unix socket. */
const makeReal: MakeTransport = async ({ unary, stream }, onLost) => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-client-"));
  const socket = join(folder, "socket");
  const server = new GrpcServer();
  const sockets = new Set<Socket>();
  const hangUp = (): void => {
    for (const open of sockets) open.destroy();
  };
  if (stream !== undefined) {
    server.stream(path, (call) => {
      const metadata = [...call.metadata].filter(([name]) => name === "mark");
      stream({
        endpoint: socket,
        path,
        metadata,
        onMessage: (listener) => call.onMessage(listener),
        onHalfClose: (listener) => call.onHalfClose(listener),
        onCancel: (listener) => call.onCancel(listener),
        onDrain: (listener) => call.onDrain(listener),
        sendHeaders: () => call.sendHeaders(),
        write: (message) => call.write(message),
        end: () => call.end(),
        fail: (status, message) => call.fail(status, message),
        pause: () => call.pause(),
        resume: () => call.resume(),
      });
    });
  } else {
    server.unary(path, (call) => {
      const onCancel = (listener: () => void): void => call.onCancel(listener);
      const outcome = unary?.({
        endpoint: socket,
        path,
        message: call.message,
        metadata: [...call.metadata],
        onCancel,
        hangUp,
      });
      if (outcome?.ok === true) call.respond(outcome.message);
      else if (outcome !== undefined) call.fail(outcome.status, outcome.message);
    });
  }
  (await server.listen({ path: socket })).on("connection", (open) => sockets.add(open));
  const transport = grpcConnect(parseEndpoint(`unix:${socket}`), undefined, limits, onLost);
  cleanups.push(
    () => rmSync(folder, { recursive: true, force: true }),
    () => server.close({ graceMs: 0 }),
    () => transport.close(),
  );
  return transport;
};

describe.runIf(isPosix)("unix", () => transportConformance("over sockets", makeReal));
transportConformance("in memory", async (servers, onLost) =>
  fakeConnect(servers)(parseEndpoint("a:1"), undefined, limits, onLost),
);
