import { Status } from "@quorate/base";
import { expect, test } from "vitest";
import { ServerSetup } from "../testing/server-setup.ts";

test.each([
  [true, [undefined, "14"]],
  [false, ["14"]],
])("response headers come before an error only if the call may still take effect (%s)", (mayTakeEffect, statuses) => {
  const setup = new ServerSetup();
  setup.server.unary("/test.Echo/Fail", (call) => call.fail(Status.unavailable, "late", { mayTakeEffect }));
  const peer = setup.open();
  peer.send(peer.unary(1, "/test.Echo/Fail", Buffer.from("hello")));
  expect(peer.receive().map(({ fields }) => fields["grpc-status"])).toEqual(statuses);
});
