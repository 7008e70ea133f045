import { ElectionMethods, encodeLeaderRequest, Status } from "@quorate/api";
import type { FakeServerStream } from "@quorate/client/testing";
import { type GrpcServer, Metadata, type ServerStream } from "@quorate/grpc";
import { expect, test } from "vitest";
import { proxyRoutes } from "./context.ts";
import { registerLocks } from "./locks.ts";
import { contextFor } from "./testing/context.ts";

/** Sends one message to `Observe` of a proxy with a namespace. Returns the status for the client. */
function observe(message: Uint8Array, answer?: Uint8Array): Promise<number> {
  const member = {
    stream: (stream: FakeServerStream): void => {
      if (answer !== undefined) stream.write(answer);
    },
  };
  const context = contextFor(member, { namespace: "app/" });
  return new Promise((resolve) => {
    const nothing = (): void => undefined;
    const stream = {
      path: ElectionMethods.observe,
      metadata: new Metadata(),
      onMessage: (listener: (message: Uint8Array) => void) => listener(message),
      onDrain: nothing,
      onHalfClose: nothing,
      onCancel: nothing,
      fail: resolve,
    };
    const server = {
      unary: nothing,
      stream: (_path: string, handler: (stream: ServerStream) => void) => handler(stream as unknown as ServerStream),
    };
    registerLocks(proxyRoutes(server as unknown as GrpcServer, contextFor({})), context);
  });
}

const malformed = Uint8Array.of(0x0a, 0x7f);

test("a malformed request to observe an election ends only its own call at a proxy with a namespace", async () => {
  expect(await observe(malformed)).toBe(Status.internal);
  expect(await observe(encodeLeaderRequest({}))).toBe(Status.invalidArgument);
});

test("a malformed response of a member ends only the call of the client that observes an election", async () => {
  expect(await observe(encodeLeaderRequest({ name: Buffer.from("e") }), malformed)).toBe(Status.internal);
});
