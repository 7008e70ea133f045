import { KvError } from "@quorate/api";
import { VirtualClock } from "@quorate/base/testing";
import { expect, test, vi } from "vitest";
import { AttributePublisher } from "./attribute-publisher.ts";
import type { MemberContext } from "../../context.ts";
import { partialContext } from "../../testing/context.ts";

test("a member whose attributes are refused at once publishes them again after a pause", async () => {
  const clock = new VirtualClock();
  let proposals = 0;
  const self = { id: 1n, name: "", peerUrls: [], clientUrls: [], isLearner: false };
  const context = partialContext({
    clock,
    options: { name: "a", advertiseClientUrls: [] },
    membership: { clusterVersion: "3.6.0", get: () => self, list: () => [self] },
  });
  const requests = {
    proposeWithExtension: async () => {
      proposals += 1;
      // Without a pause, the test would never reach the last refusal.
      if (proposals < 1_000) throw new KvError("tooManyRequests");
    },
    proposeV2: () => undefined,
  };
  const publisher = new AttributePublisher(context, requests, { whenLeaderKnown: () => Promise.resolve() }, () => ({
    rows: [],
  }));
  publisher.start();
  await clock.advance(0);
  expect(proposals).toBe(1);
  await clock.advance(1_000);
  expect(proposals).toBeGreaterThan(5);
  expect(proposals).toBeLessThan(20);
  expect(publisher.isPublished).toBe(false);
  await clock.advance(200_000);
  expect(publisher.isPublished).toBe(true);
  context.serviceTasks.stop();
});

test.each([
  ["3.4.0", "v2"],
  ["3.5.0", "v3"],
  // A new cluster, in which the silent member has never run.
  ["3.0.0", "v3"],
])(
  "in a cluster of version %s with a stopped member, attributes are published in the %s form",
  async (clusterVersion, form) => {
    const clock = new VirtualClock();
    const members = [1n, 2n].map((id) => ({ id, name: "", peerUrls: [], clientUrls: [], isLearner: false }));
    const context = partialContext({
      clock,
      clusterId: 1n,
      options: { name: "a", advertiseClientUrls: [], serverVersion: "3.6.0" },
      membership: { clusterVersion, get: () => members[0], list: () => members },
      peerRpc: { versions: async () => ({ kind: "closed" }) } as unknown as MemberContext["peerRpc"],
    });
    const requests = { proposeWithExtension: vi.fn(), proposeV2: vi.fn() };
    const publisher = new AttributePublisher(context, requests, { whenLeaderKnown: () => Promise.resolve() }, () => ({
      rows: [],
    }));
    publisher.start();
    await clock.advance(100);
    context.serviceTasks.stop();
    expect([requests.proposeV2.mock.calls.length, requests.proposeWithExtension.mock.calls.length]).toEqual(
      form === "v2" ? [1, 0] : [0, 1],
    );
  },
);
