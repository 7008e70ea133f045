/** Cards of members whose histories part after entry 10. */
import type { Span } from "@quorate/state";
import type { Card } from "../asking/card.ts";
import { type Side, unknownSide } from "../asking/side.ts";

type Changes = Partial<Omit<Card, "side"> & { side: Partial<Side>; to: number; wallMs: number; survivors: bigint[] }>;

export const urlOf = (n: number) => `http://m${n}:2380`;
export const membersOf = (...numbers: number[]) =>
  numbers.map((n) => ({ id: BigInt(n), name: `m${n}`, peerUrls: [urlOf(n)], isLearner: n === 4 }));

/** @param more `markIndex: from` makes it the span of a recovery. */
export const span = (term: number, from: number, to: number, more = {}) => ({
  term,
  from,
  to,
  isWhole: true,
  markIndex: from + 1,
  mark: term,
  revision: 5,
  ...more,
});

export const commonSpans = [span(1, 1, 3, { markIndex: 1, mark: 0 }), span(2, 4, 10)];

/** By default, an old member with `quorate start` that has no quorum, and nothing after the fork. m4 is the standby. */
export function oldCard(n: number, { side = {}, spans = commonSpans, ...more }: Changes = {}): Card {
  const { term, to } = spans.at(-1) as Span;
  const voters = more.voters ?? [1n, 2n, 3n];
  return {
    ...{
      ...membersOf(n)[0],
      badge: `b${n}`,
      serial: 1,
      zone: "",
      clusterId: 7n,
      disk: { name: `d${n}`, generation: 0 },
    },
    ...{ term, lead: 0n, commit: to, commitTerm: term, applied: to, lastIndex: to, lastTerm: term, spans },
    ...{ isPublished: true, isConfirmed: true, revision: 5, hasWrites: true, foundedAt: 0, reach: { term, index: to } },
    ...{ voters, laterVoters: voters, isJoint: false, ...more },
    side: { ...unknownSide(10), members: membersOf(1, 2, 3, 4), contacts: [], ...side },
  };
}

/** An old member with writes up to this entry. */
export const aheadCard = (n: number, { to = 20, side = {}, ...more }: Changes = {}): Card =>
  oldCard(n, { spans: [commonSpans[0], span(2, 4, to)], side: { writtenAt: to, ...side }, ...more });

/** A member that was recovered alone, with the entries 11 to 14. It serves. */
export function recoveredCard(n: number, { side = {}, wallMs = n, survivors = [], ...more }: Changes = {}): Card {
  const id = BigInt(n);
  return oldCard(n, {
    spans: [...commonSpans, span(3, 11, 14, { markIndex: 11, mark: 30 + n }), span(4, 15, 20, { mark: 40 + n })],
    ...{ lead: id, voters: [id], foundedAt: 14, revision: 1000, ...more },
    side: { members: membersOf(n), recovery: { at: 11, by: id, wallMs, survivors }, ...side },
  });
}

/** A member of a cluster that was restored on m2 and m3. */
export const restoredCard = (n: number, { side = {}, ...more }: Changes = {}): Card =>
  oldCard(n, {
    spans: [span(1, 1, 3, { markIndex: 1, mark: 99 }), span(2, 4, 10, { mark: 77, revision: 1000 })],
    ...{ clusterId: 8n, badge: `r${n}`, lead: 2n, voters: [2n, 3n], foundedAt: 1, revision: 1000, ...more },
    side: { members: membersOf(2, 3), contacts: [urlOf(1)], ...side },
  });

/** The choice of an operator who has seen this card. */
export const dropOf = ({ clusterId, foundedAt, revision, spans }: Card, more = {}) => ({
  clusterId,
  foundedAt,
  revision,
  spans,
  absent: [],
  at: 16,
  ...more,
});

export const reportOf = (card: Card, more = {}) => ({
  ...{ kind: "member", url: card.peerUrls[0], card, members: card.side.members, callers: [], recoversFrom: 0n },
  ...{
    connected: [],
    isConfirmed: card.lead === card.id,
    opposites: [],
    compactRevision: card.foundedAt > 0 ? 1000 : 0,
    ...more,
  },
});
