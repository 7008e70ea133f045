import { expect, test } from "vitest";
import { type ReadyEvidence, whyNotPromotable } from "./readiness.ts";

const ready: ReadyEvidence = {
  isStarted: true,
  connectedMs: 200,
  reconnections: 0,
  trust: "trusted",
  lagEntries: 5000,
  lagMs: 1000,
};

test.each<[string, Partial<ReadyEvidence>, string | undefined]>([
  ["is at each limit", {}, undefined],
  ["runs etcd", { trust: "etcd" }, undefined],
  ["never connected", { isStarted: false, connectedMs: undefined }, "has not started"],
  ["times out", { isStarted: false, connectedMs: undefined, dialError: "timeout" }, "cannot be reached (timeout)"],
  ["has connected after a timeout", { dialError: "timeout" }, undefined],
  ["has stopped", { connectedMs: undefined }, "is not connected"],
  ["has not published", { isStarted: false }, "is still starting"],
  ["has just connected", { connectedMs: 199 }, "has no stable connection yet"],
  ["crashes every three seconds", { connectedMs: 3000, reconnections: 2 }, "has no stable connection yet"],
  ["has lasted five seconds after many crashes", { connectedMs: 5000, reconnections: 1000 }, undefined],
  ["lacks many entries", { lagEntries: 5001 }, "is catching up"],
  ["lacks one old entry", { lagEntries: 1, lagMs: 1001 }, "is catching up"],
  ["has an unknown disk", { trust: "unknown" }, "has not shown the identity of its disk"],
  ["has another disk", { trust: "fenced" }, "is fenced"],
])("the readiness of a member that %s", (_title, evidence, reason) => {
  expect(whyNotPromotable({ ...ready, ...evidence }, { heartbeatMs: 100, electionMs: 1000 })?.text).toBe(reason);
});
