import {
  ClusterMethods,
  decodeLeaseTimeToLiveResponse,
  encodeLeaseTimeToLiveRequest,
  encodeLeaseTimeToLiveResponse,
  LeaseMethods,
} from "@quorate/api";
import type { FakeCall } from "@quorate/client/testing";
import { type GrpcServer, Metadata, type ServerCall } from "@quorate/grpc";
import { expect, test, vi } from "vitest";
import { proxyRoutes } from "./context.ts";
import { registerForwarded } from "./services.ts";
import { contextFor } from "./testing/context.ts";

test("the keys of a lease that belong to other namespaces are hidden", async () => {
  const keys = ["app/mine", "other/secret", "ap"].map((key) => Buffer.from(key));
  const member = { unary: () => ({ ok: true, message: encodeLeaseTimeToLiveResponse({ keys }) }) as const };
  const context = contextFor(member, { namespace: "app/" });
  const answer = await new Promise<Uint8Array>((resolve) => {
    const call = {
      path: LeaseMethods.leaseTimeToLive,
      message: encodeLeaseTimeToLiveRequest({ keys: true }),
      metadata: new Metadata(),
      respond: resolve,
    };
    const unary = (path: string, handle: (call: ServerCall) => void): void => {
      if (path === call.path) handle(call as unknown as ServerCall);
    };
    registerForwarded(
      proxyRoutes({ unary, stream: () => undefined } as unknown as GrpcServer, contextFor({})),
      context,
    );
  });
  const visible = decodeLeaseTimeToLiveResponse(answer).keys.map((key) => Buffer.from(key).toString());
  expect(visible).toEqual(["mine"]);
});

test("a change of members is cancelled at the cluster when its client gives up", async () => {
  let state = "not sent";
  const member = {
    // The call stays open, as without a quorum.
    unary: ({ onCancel }: FakeCall): undefined => {
      state = "waits";
      onCancel(() => {
        state = "cancelled";
      });
    },
  };
  let cancel = (): void => undefined;
  const call = {
    path: ClusterMethods.memberUpdate,
    message: new Uint8Array(0),
    metadata: new Metadata(),
    onCancel: (listener: () => void) => {
      cancel = listener;
    },
    fail: () => undefined,
  };
  const unary = (path: string, handle: (call: ServerCall) => void): void => {
    if (path === call.path) handle(call as unknown as ServerCall);
  };
  registerForwarded(
    proxyRoutes({ unary, stream: () => undefined } as unknown as GrpcServer, contextFor({})),
    contextFor(member),
  );
  await vi.waitFor(() => expect(state).toBe("waits"));
  cancel();
  await vi.waitFor(() => expect(state).toBe("cancelled"));
});
