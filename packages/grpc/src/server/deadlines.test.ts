import { expect, test } from "vitest";
import { ServerSetup } from "../testing/server-setup.ts";
import type { ServerCall } from "./calls.ts";

const hello = Buffer.from("hello");

test("an exceeded deadline ends the call, and a later response is dropped", () => {
  const setup = new ServerSetup();
  const reasons: string[] = [];
  let held: ServerCall | undefined;
  setup.server.unary("/test.Echo/Wait", (call) => {
    held = call;
    call.onCancel((reason) => reasons.push(reason));
  });
  const peer = setup.open();
  peer.send(peer.unary(1, "/test.Echo/Wait", hello, ["grpc-timeout", "500m"]));
  expect(held?.deadlineMs).toBe(setup.clock.nowMs() + 500);
  setup.clock.advanceSync(490);
  expect(peer.receive()).toEqual([]);
  setup.clock.advanceSync(40);
  const [status] = peer.receive();
  expect(status?.fields).toMatchObject({ "grpc-status": "4", "grpc-message": "context deadline exceeded" });
  expect(reasons).toEqual(["deadline"]);
  expect(held?.cancelled).toBe(true);
  held?.respond(hello);
  expect(peer.receive()).toEqual([]);
});

test("a call ends shortly before its deadline only if beforeDeadline returns details", () => {
  const setup = new ServerSetup();
  setup.server.unary("/test.Echo/Wait", (call) => call.onCancel(() => undefined));
  setup.server.beforeDeadline = (call) =>
    call.metadata.get("why") ? { statusDetails: Uint8Array.of(1, 2) } : undefined;
  const peer = setup.open();
  peer.send(peer.unary(1, "/test.Echo/Wait", hello, ["grpc-timeout", "5S", "why", "1"]));
  peer.send(peer.unary(3, "/test.Echo/Wait", hello, ["grpc-timeout", "5S"]));
  setup.clock.advanceSync(4740);
  expect(peer.receive()).toEqual([]);
  setup.clock.advanceSync(250);
  const late = { "grpc-status": "4", "grpc-message": "context deadline exceeded" };
  expect(peer.receive().map(({ fields }) => fields)).toMatchObject([{ ...late, "grpc-status-details-bin": "AQI" }]);
  setup.clock.advanceSync(40);
  expect(peer.receive().map(({ fields }) => fields)).toMatchObject([late]);
});

test("a malformed grpc-timeout gets HTTP status 400 and INTERNAL", () => {
  const peer = new ServerSetup().open();
  peer.send(peer.unary(1, "/test.Echo/Say", hello, ["grpc-timeout", "1x"]));
  expect(peer.receive()[0]?.fields).toMatchObject({ ":status": "400", "grpc-status": "13" });
});
