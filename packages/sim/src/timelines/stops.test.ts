import { expect, test } from "vitest";
import { entryAfter, machineWith, networkOf, urlOf, voter } from "../testing/facts.ts";
import { checkStop } from "./stops.ts";
import { Origin } from "./timeline-tree.ts";

const bootstrapped = (revision) => entryAfter(new Origin("flags").root, revision);
const backup = () => Object.assign(new Origin("backup", { term: 1, index: 3 }).root, { revision: 5 });
const alone = { listed: [voter(1n)] };
const claimant = (name) =>
  machineWith(2n, bootstrapped(5), {
    clusterId: 200n,
    listed: [voter(2n), voter(9n, { name, peerUrls: [urlOf(1n)] })],
  });

/** Each returns the machines, with or without the deciding fact. The first machine stops. */
const reasons = {
  "most of its voters have another timeline, even at wrong URLs": (holds) => [
    machineWith(1n, bootstrapped(5), { listed: [voter(1n), voter(2n), voter(3n, { peerUrls: ["http://typo"] })] }),
    ...[2n, holds ? 3n : 4n].map((id) => machineWith(id, bootstrapped(5))),
  ],
  "it has no writes, and another cluster has its name and URL": (holds) => [
    machineWith(1n, bootstrapped(1), alone),
    claimant(holds ? "m1" : "other"),
  ],
  "it is a sole voter with writes, and another cluster has its name and URL": (holds) => [
    machineWith(1n, bootstrapped(5), holds ? alone : {}),
    claimant("m1"),
  ],
  "one of its voters has a forced timeline": (holds) => {
    const forced = bootstrapped(5);
    forced.origin.wasForced = holds;
    return [machineWith(1n, bootstrapped(5)), machineWith(2n, forced)];
  },
  "one of its voters was restored and written to": (holds) => [
    machineWith(1n, bootstrapped(5)),
    machineWith(2n, entryAfter(backup(), holds ? 6 : 5)),
  ],
  "its cluster has no writes, and one with writes lists it": (holds) => [
    machineWith(1n, bootstrapped(1)),
    machineWith(2n, bootstrapped(holds ? 5 : 1), { clusterId: 200n }),
  ],
  "it is a sole voter, and a restored cluster with writes lists it": (holds) => [
    machineWith(1n, bootstrapped(5), alone),
    machineWith(2n, entryAfter(backup(), 6), holds ? {} : { listed: [voter(2n)] }),
  ],
  "it is the older copy of a sole voter that was removed since": (holds) => {
    const last = bootstrapped(5);
    return [
      machineWith(1n, last, { ...alone, rollback: "copy" }),
      machineWith(2n, last, { removed: holds ? [1n] : [] }),
    ];
  },
  "most of its voters were restored a second time": (holds) => {
    const root = backup();
    return [
      machineWith(1n, entryAfter(root, 5)),
      machineWith(2n, root, { isLater: true }),
      machineWith(3n, root, { isLater: holds }),
    ];
  },
};

const stopFirst = (nodes) => () => checkStop(nodes[0], nodes[0].member, nodes, networkOf(nodes));

test.each(Object.entries(reasons))("a member may stop if %s", (_reason, machines) => {
  expect(stopFirst(machines(true))).not.toThrow();
  expect(stopFirst(machines(false))).toThrow("m1 stops, although");
});
