import { Status } from "@quorate/api";
import { Caller } from "@quorate/client";
import { failed, fakeConnect } from "@quorate/client/testing";
import { Metadata, type ServerStream } from "@quorate/grpc";
import { expect, test } from "vitest";
import { forwardStream } from "./forward.ts";
import { contextFor } from "./testing/context.ts";

/** Forwards a stream with one request to members that echo it. Returns what the client gets. */
async function forwarded(endpoints: readonly string[]): Promise<string[]> {
  const connect = fakeConnect({
    stream: (stream) => {
      if (stream.endpoint.startsWith("down")) return failed(Status.unavailable, "connection refused", true);
      stream.onMessage((message) => void stream.write(message));
      return stream.onHalfClose(() => stream.end());
    },
  });
  const log: string[] = [];
  const ignore = (): void => undefined;
  const client = {
    path: "/test.Echo/Stream",
    metadata: new Metadata(),
    onDrain: ignore,
    onCancel: ignore,
    resume: ignore,
    onMessage: (take: (message: Uint8Array) => void) => take(Buffer.from("request")),
    onHalfClose: (take: () => void) => take(),
    write: (message: Uint8Array) => log.push(Buffer.from(message).toString()) > 0,
    end: () => log.push("end"),
    fail: (_status: number, message: string) => log.push(message),
  };
  const caller = new Caller({ endpoints, connect, followMembers: false });
  forwardStream({ ...contextFor({}), caller }, client as unknown as ServerStream);
  await new Promise((resolve) => setImmediate(resolve));
  return log;
}

test("a proxy forwards a stream to the next member if one cannot be dialled", async () => {
  expect(await forwarded(["down:1", "down:2", "up:1"])).toEqual(["request", "end"]);
});

test("a forwarded stream fails if no member can be dialled", async () => {
  expect(await forwarded(["down:1", "down:2"])).toEqual(["connection refused"]);
});
