/** Handshakes of members whose timelines part after entry 10. */
import type { Span } from "@quorate/state";
import type { Handshake } from "../peer-rpc/handshake.ts";
import type { Branch } from "../peer-rpc/branch.ts";

type Changes = Partial<
  Omit<Handshake, "branch"> & { branch: Partial<Branch>; to: number; wallMs: number; survivors: bigint[] }
>;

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

/** A branch without members or recoveries, in which each entry is a write. */
export const bareBranch = (lastIndex: number): Branch => ({
  writtenAt: lastIndex,
  members: [],
  recovery: undefined,
  ancestor: undefined,
  evictedPeers: [],
  drops: [],
  removedMembers: [],
  seedPeers: undefined,
  leftUrls: [],
  isStopped: false,
  isQuorumDisconnected: false,
});

export const commonSpans = [span(1, 1, 3, { markIndex: 1, mark: 0 }), span(2, 4, 10)];

/** By default, an old member with `quorate start` that has no quorum, and nothing after the fork. m4 is the standby. */
export function oldHandshake(n: number, { branch = {}, spans = commonSpans, ...more }: Changes = {}): Handshake {
  const { term, to } = spans.at(-1) as Span;
  const voters = more.voters ?? [1n, 2n, 3n];
  return {
    ...{
      ...membersOf(n)[0],
      runId: `b${n}`,
      release: "0.12.0",
      features: [],
      serial: 1,
      zone: "",
      clusterId: 7n,
      disk: { name: `d${n}`, generation: 0 },
    },
    ...{ term, lead: 0n, commit: to, commitTerm: term, applied: to, lastIndex: to, lastTerm: term, spans },
    ...{
      isPublished: true,
      isConfirmed: true,
      revision: 5,
      hasWrites: true,
      bootstrapIndex: 0,
      reach: { term, index: to },
    },
    ...{ voters, laterVoters: voters, isJoint: false, ...more },
    branch: { ...bareBranch(10), members: membersOf(1, 2, 3, 4), seedPeers: [], ...branch },
  };
}

/** An old member with writes up to this entry. */
export const aheadHandshake = (n: number, { to = 20, branch = {}, ...more }: Changes = {}): Handshake =>
  oldHandshake(n, { spans: [commonSpans[0], span(2, 4, to)], branch: { writtenAt: to, ...branch }, ...more });

/** A member that was recovered alone, with the entries 11 to 14. It serves. */
export function recoveredHandshake(
  n: number,
  { branch = {}, wallMs = n, survivors = [], ...more }: Changes = {},
): Handshake {
  const id = BigInt(n);
  return oldHandshake(n, {
    spans: [...commonSpans, span(3, 11, 14, { markIndex: 11, mark: 30 + n }), span(4, 15, 20, { mark: 40 + n })],
    ...{ lead: id, voters: [id], bootstrapIndex: 14, revision: 1000, ...more },
    branch: { members: membersOf(n), recovery: { at: 11, by: id, wallMs, survivors }, ...branch },
  });
}

/** A member of a cluster that was restored on m2 and m3. */
export const restoredHandshake = (n: number, { branch = {}, ...more }: Changes = {}): Handshake =>
  oldHandshake(n, {
    spans: [span(1, 1, 3, { markIndex: 1, mark: 99 }), span(2, 4, 10, { mark: 77, revision: 1000 })],
    ...{ clusterId: 8n, runId: `r${n}`, lead: 2n, voters: [2n, 3n], bootstrapIndex: 1, revision: 1000, ...more },
    branch: { members: membersOf(2, 3), seedPeers: [urlOf(1)], ...branch },
  });

/** The choice of an operator who has seen this handshake. */
export const dropOf = ({ clusterId, bootstrapIndex, revision, spans }: Handshake, more = {}) => ({
  clusterId,
  bootstrapIndex,
  revision,
  spans,
  absent: [],
  at: 16,
  ...more,
});

export const reportOf = (handshake: Handshake, more = {}) => ({
  ...{
    kind: "member",
    url: handshake.peerUrls[0],
    handshake,
    members: handshake.branch.members,
    callers: [],
    recoversFrom: 0n,
  },
  ...{
    connected: [],
    isConfirmed: handshake.lead === handshake.id,
    divergedMembers: [],
    compactRevision: handshake.bootstrapIndex > 0 ? 1000 : 0,
    ...more,
  },
});
