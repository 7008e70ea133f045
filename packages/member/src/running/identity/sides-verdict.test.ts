import fc from "fast-check";
import { expect, test } from "vitest";
import {
  aheadCard,
  commonSpans,
  dropOf,
  membersOf,
  oldCard,
  recoveredCard,
  restoredCard,
  span,
} from "../../testing/cards.ts";
import { conflictOf } from "./conflict.ts";
import { decideGivingWay } from "./giving-way.ts";
import { decideSideStep } from "./side-step.ts";
import { ruleOnSides } from "./sides-verdict.ts";

const quorum = { lead: 2n };
const stopped = { lead: 0n, side: { isStopped: true } };
const drill = recoveredCard(4);
const written = (n = 4, side = {}) => recoveredCard(n, { side: { writtenAt: 15, ...side } });
const removing = (more = {}) => aheadCard(1, { side: { disowned: [4n] }, ...more });
const flags = { contacts: undefined };
const trusted = (more = {}) => recoveredCard(2, { lead: 0n, side: { members: membersOf(1, 2, 3) }, ...more });
const kept = (more = {}) => recoveredCard(4, { side: { drops: [dropOf(aheadCard(1), more)] } });
const elsewhere = { members: membersOf(5), ancestor: { clusterId: 7n } };

test.each([
  ["two old members", oldCard(1), aheadCard(2), undefined],
  ["a survivor that has not caught up", oldCard(1), trusted(), undefined],
  ["a member that is joining", oldCard(5), drill, undefined],
  ["an old member without further writes", oldCard(1, quorum), drill, "m1 joins: contained"],
  [
    "an old member with only the cluster's own entries",
    aheadCard(1, { side: { writtenAt: 10 } }),
    written(),
    "m1 joins: contained",
  ],
  ["a drill", aheadCard(1, quorum), drill, "m4 stops: unwritten"],
  [
    "a drill that the other voters have just joined",
    aheadCard(2, { ...quorum, side: { isDeserted: true } }),
    drill,
    "m2 waits: no-quorum",
  ],
  ["a drill during an election", aheadCard(1), drill, "m1 waits: no-quorum"],
  ["a drill on the former leader", aheadCard(1, { lead: 4n }), drill, "m1 waits: no-quorum"],
  ["a drill and a learner", aheadCard(5, quorum), drill, "m5 waits: no-quorum"],
  ["writes on both sides", aheadCard(1, quorum), written(), "m1 stops: written"],
  ["one write that may have been committed", aheadCard(1, { to: 11, commit: 10 }), written(), "m1 stops: written"],
  ["such a write after a trusted copy", aheadCard(1, { to: 11, commit: 10 }), trusted(), "m1 waits: no-quorum"],
  ["such a write on a survivor", aheadCard(1, { to: 11, commit: 10 }), trusted({ survivors: [1n] }), undefined],
  ["a removed member", removing(), written(), "m4 stops: removed"],
  ["a removed member and no further writes", oldCard(1, { side: { disowned: [4n] } }), written(), "m4 stops: removed"],
  ["a removed member that the operator has kept", removing({ to: 21 }), kept(), "m1 stops: chosen"],
  ["a recovered side that has stopped", oldCard(1), recoveredCard(4, stopped), "m4 stops: stopped"],
  ["two recoveries, and writes after the first", written(3), drill, "m4 stops: rank"],
  ["two recoveries with writes", written(3), written(4), "m3 stops: rank"],
  ["two recoveries in the other order", recoveredCard(3, { wallMs: 9 }), drill, "m4 stops: rank"],
  ["writes that the operator has seen", aheadCard(2, quorum), kept(), "m2 joins: dropped"],
  ["one write more than the operator has seen", aheadCard(2, { to: 21, ...quorum }), kept(), "m2 stops: chosen"],
  ["one more that cannot have been committed", aheadCard(2, { to: 21 }), kept({ absent: [2n] }), "m2 joins: dropped"],
  ["a recovery after the choice", recoveredCard(2), kept({ absent: [2n] }), "m2 stops: chosen"],
  ["a choice from before the fork", aheadCard(1, quorum), kept({ at: 10 }), "m4 stops: unwritten"],
  ["etcd's flags and quorate recover", aheadCard(1, { side: flags }), written(4, flags), "m1 stops: written"],
  [
    "etcd's flags and a forced start",
    aheadCard(1, { side: flags }),
    written(4, { ...flags, recovery: undefined }),
    undefined,
  ],
  [
    "quorate start and a forced start",
    aheadCard(1),
    written(4, { ...flags, recovery: undefined }),
    "m1 stops: written",
  ],
  ["a restored cluster with writes", oldCard(1), restoredCard(2), "m1 stops: written"],
  [
    "a restored cluster without",
    oldCard(1, quorum),
    restoredCard(2, { side: { writtenAt: 3 } }),
    "m2 stops: unwritten",
  ],
  [
    "a restored cluster that does not list the old one",
    oldCard(1),
    restoredCard(2, { side: { contacts: [] } }),
    "m1 waits: apart",
  ],
  ["the same, and both serve", oldCard(1, quorum), restoredCard(2, { side: { contacts: [] } }), undefined],
  [
    "a restore on new machines",
    oldCard(1, { side: { contacts: ["http://m5:2380"] } }),
    restoredCard(5, { side: elsewhere }),
    "m1 stops: written",
  ],
  ["a restore for a test, with a typo in its contacts", oldCard(1), restoredCard(5, { side: elsewhere }), undefined],
  [
    "a restore on new machines that has given up a member",
    oldCard(1),
    restoredCard(5, { side: { ...elsewhere, contacts: [], givenUp: ["http://m2:2380"] } }),
    "m1 stops: written",
  ],
  [
    "another cluster at a given-up address",
    oldCard(1),
    restoredCard(5, { side: { members: membersOf(5), givenUp: ["http://m1:2380"] } }),
    undefined,
  ],
  ["a restored cluster with etcd's flags", oldCard(1), restoredCard(2, { side: flags }), undefined],
])("the ruling for %s", (_, a, b, expected) => {
  for (const ruling of [ruleOnSides(a, b), ruleOnSides(b, a)])
    expect(ruling && `${ruling.loser.name} ${ruling.fate}: ${ruling.rule}`).toBe(expected);
});

test.each([
  ["has nothing at stake", oldCard(1), written(), {}, "join"],
  ["has not heard its members yet", oldCard(1), written(), { hasAskedAllies: false }, "abstain"],
  ["serves, and has not heard its members yet", oldCard(1, quorum), written(), { hasAskedAllies: false }, "stop"],
  ["meets a drill before its members", oldCard(1, quorum), drill, { hasAskedAllies: false }, "stay"],
  ["cannot join a side without a quorum", oldCard(1), written(), { isConfirmed: false }, "stop"],
  ["lags behind a serving side", oldCard(1), drill, { allies: [aheadCard(2, quorum)] }, "stay"],
  ["lags behind a side in an election", oldCard(1), drill, { allies: [aheadCard(2)] }, "stay"],
  ["lags behind a side that must stop", oldCard(1), written(), { allies: [aheadCard(2)] }, "stop"],
  ["has missed the removal", aheadCard(2, { to: 12 }), written(), { allies: [removing()] }, "stay"],
  [
    "was dropped, unlike another one",
    aheadCard(1),
    kept(),
    { allies: [aheadCard(2, { to: 21 })], hasAskedAllies: false },
    "join",
  ],
  ["goes on", written(), aheadCard(1), {}, "stay"],
  ["has stopped, and was dropped", aheadCard(1, stopped), kept(), {}, "join"],
  ["has stopped, like the other side", aheadCard(1, stopped), recoveredCard(4, stopped), {}, "stay"],
  [
    "has stopped, but its side goes on",
    aheadCard(1, stopped),
    recoveredCard(4, stopped),
    { allies: [aheadCard(2, quorum)] },
    "resume",
  ],
  [
    "has stopped, and its side has no quorum",
    aheadCard(1, stopped),
    recoveredCard(4, stopped),
    { allies: [aheadCard(2)] },
    "stay",
  ],
  ["has stopped before its side", aheadCard(1, stopped), written(), { allies: [aheadCard(2, quorum)] }, "stay"],
  ["has stopped for a removed member", aheadCard(2, stopped), written(), { allies: [removing()] }, "resume"],
])("the step of a member that %s", (...[, own, card, { isConfirmed = true, ...more }, expected]) => {
  const facts = { own, allies: [], met: [{ card, isConfirmed }], remembered: [card], hasAskedAllies: true, ...more };
  expect(decideSideStep(facts).kind).toBe(expected);
});

const anyCard = (n, other, makers) =>
  fc
    .record({
      make: fc.constantFrom(...makers),
      lead: fc.constantFrom(0n, BigInt(n)),
      wallMs: fc.nat(2),
      side: fc.record({
        writtenAt: fc.constantFrom(9, 10, 15, 20),
        isStopped: fc.boolean(),
        disowned: fc.subarray([BigInt(other)]),
        drops: fc.subarray([aheadCard(other, { to: 15 }), recoveredCard(other)].map((card) => dropOf(card))),
      }),
    })
    .map(({ make, ...fields }) => make(n, fields));

test("of two sides after a recovery, exactly one goes on, and no member leaves a write that nobody has dropped", () => {
  const property = fc.property(anyCard(1, 2, [aheadCard, recoveredCard]), anyCard(2, 1, [recoveredCard]), (a, b) => {
    const [ofA, ofB] = [
      [a, b],
      [b, a],
    ].map(([own, card]) => {
      const met = [{ card, isConfirmed: card.lead !== 0n }];
      const { kind } = decideSideStep({ own, allies: [], met, remembered: [card], hasAskedAllies: true });
      if (kind === "join") expect(own.side.writtenAt <= 10 || card.side.drops.length > 0).toBe(true);
      return { givesWay: kind !== "stay", served: own.lead !== 0n && !own.side.isStopped };
    });
    expect(ruleOnSides(a, b)).toEqual(ruleOnSides(b, a) ?? "a ruling");
    expect(ofA.givesWay && ofB.givesWay).toBe(false);
    if (ofA.served && ofB.served) expect(ofA.givesWay).toBe(!ofB.givesWay);
  });
  fc.assert(property, { numRuns: 2000 });
});

test("of two serving sides after an accident, exactly one stops", () => {
  const sideOf = (n) =>
    fc.record({
      revision: fc.integer({ min: 2, max: 4 }),
      partners: fc.constantFrom([], [10n * n, 10n * n + 1n]),
      standing: fc.constantFrom("unknown", "member", "removed"),
    });
  const property = fc.property(sideOf(1n), sideOf(2n), (...sides) => {
    // Two sides that have removed each other both stop.
    fc.pre(sides.some(({ standing }) => standing !== "removed"));
    const cards = sides.map(({ revision, partners, standing }, at) => {
      const id = BigInt(at + 1);
      const spans = [...commonSpans, span(3, 11, 20, { mark: at })];
      const about = { standing, claim: standing === "member" ? "started" : "none", isPublished: standing === "member" };
      return oldCard(at + 1, { spans, revision, lead: id, voters: [id, ...partners], about });
    });
    const stops = cards.map((own, at) => {
      const rival = { card: cards[1 - at], conflict: conflictOf(own, cards[1 - at]), known: own.about, hasWon: false };
      const removed = own.about.standing === "removed" ? [rival.card.id] : [];
      const situation = { own, voters: own.voters, removed, hasLeader: true, allies: [], rivals: [rival] };
      return decideGivingWay(situation).action.kind === "stop";
    });
    expect(stops[0]).toBe(!stops[1]);
  });
  fc.assert(property, { numRuns: 1000 });
});
