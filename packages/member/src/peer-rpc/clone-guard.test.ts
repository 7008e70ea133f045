import { expect, test } from "vitest";
import { membersOf, oldHandshake, urlOf } from "../testing/handshakes.ts";
import { CloneGuard } from "./clone-guard.ts";

/** The directory of m1 starts at `url`. Returns the numbers of the members that it does not call. */
function barred({ url = urlOf(9), hasPeers = true, stored = [], seedPeers = [url], confirming, isApplied = true }) {
  const members = membersOf(1, 2, 3);
  const identity = {
    record: { leftUrls: stored.map(urlOf) },
    save: async (changes) => void Object.assign(identity.record, changes),
  };
  const stateMachine = {
    membership: { list: () => (isApplied ? members : []) },
    appliedState: { index: isApplied ? 3 : 0 },
  };
  const log = { initial: { entries: [{ index: 3 }] }, logged: { members } };
  const cloneGuard = new CloneGuard(
    { clusterId: 7n, memberId: members[0].id, identity, stateMachine, ...log, options: { advertisePeerUrls: [url] } },
    hasPeers,
    expect.unreachable,
  );
  cloneGuard.onSeedPeers(seedPeers);
  if (confirming !== undefined) cloneGuard.onConfirmingPeer(confirming);
  return [2, 3, 4].filter((n) => cloneGuard.blocks([urlOf(n)])).join();
}

test.each([
  ["is at its stored URL", { url: urlOf(1) }, ""],
  ["has only moved to TLS", { url: "https://m1:2380" }, ""],
  ["has moved with etcd's flags", { hasPeers: false, stored: [2] }, ""],
  ["lists only other copies", { seedPeers: [urlOf(8), urlOf(9)] }, "2,3"],
  ["lists only other copies, and only its log has the members", { seedPeers: [urlOf(8)], isApplied: false }, "2,3"],
  ["lists a member", { seedPeers: [urlOf(2)] }, ""],
  ["has the former address of a member, and lists only itself", { url: urlOf(2) }, "3"],
  ["finds a member under another name", { confirming: oldHandshake(2) }, ""],
  ["finds another cluster", { confirming: oldHandshake(2, { clusterId: 8n }) }, "2,3"],
  ["finds another copy", { confirming: oldHandshake(2, { branch: { leftUrls: [1, 2, 3].map(urlOf) } }) }, "2,3"],
  [
    "finds copies that have recorded their addresses",
    { confirming: oldHandshake(8, { branch: { members: membersOf(8, 9) } }) },
    "2,3",
  ],
  ["has recorded its address among copies", { url: urlOf(1), stored: [3, 4] }, "3"],
  ["is back at its old address", { url: urlOf(1), stored: [1, 2, 3], seedPeers: [] }, ""],
])("the stored URLs that a directory does not call if it %s", (_, facts, expected) => {
  expect(barred(facts)).toBe(expected);
});
