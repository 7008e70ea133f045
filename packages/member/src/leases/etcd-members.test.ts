import { expect, test } from "vitest";
import { mayEtcdLead } from "./etcd-members.ts";

test.each([
  ["runs Quorate", { handshake: {} }, false],
  ["runs etcd", { trust: "etcd" }, true],
  ["is down, and has published no profile", {}, true],
  ["has never started", { name: "" }, false],
  ["runs Quorate during a downgrade", { handshake: {}, isEnabled: true }, true],
])("if the other member %s, etcd may come to lead", (_, facts, expected) => {
  const { name = "m2", isEnabled = false, trust = "unknown", handshake } = facts;
  const context = {
    localId: 1n,
    identity: { peer: (id) => (id === 2n ? { trust, handshake } : { trust: "unknown" }) },
    membership: {
      list: () => [
        { id: 1n, name: "m1" },
        { id: 2n, name },
      ],
    },
    storage: { stateMachine: { downgrade: { isEnabled }, extension: new Map() } },
  };
  expect(mayEtcdLead(context)).toBe(expected);
});
