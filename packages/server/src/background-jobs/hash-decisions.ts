/**
 * Decides from hashes which members are corrupt. An alarm stops all writes, so it needs a proof. There are two:
 *
 * - Members with the same timeline have the same hash at the same revision, if they are compacted to the same revision.
 * - Members apply only committed entries. So no earlier answer is ahead of a leader that has applied all of them.
 *
 * A member that is silent or lags proves nothing.
 */
import { type MemberId, noMember } from "@quorate/base";

/** The hash of a member's keys up to `revision`. */
export interface KeysHash {
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** True if members that have not compacted yet have another hash for the same data. */
  readonly hasNoKeys?: boolean;
}

/** What another member says of itself. */
export interface PeerHash {
  readonly id: MemberId;
  /** Undefined if the member did not give one. */
  readonly hash: KeysHash | undefined;
  /** The newest revision of the member. */
  readonly storeRevision: number;
  /** Why there is no hash. */
  readonly problem: string;
}

/** `equal` and `different` are about the data. The other values say why the hashes prove nothing. */
export type HashComparison = "equal" | "different" | "noAnswer" | "noKeys" | "otherCompaction";

/** Compares two hashes of the same revision. `own` is that of this member. */
export function compareHashes(own: KeysHash, other: KeysHash | undefined): HashComparison {
  if (other === undefined) return "noAnswer";
  if (own.hasNoKeys === true) return "noKeys";
  if (own.compactRevision !== other.compactRevision) return "otherCompaction";
  return own.hash === other.hash ? "equal" : "different";
}

/** The facts of one regular check. */
export interface Survey {
  readonly leaderId: MemberId;
  /** The leader's hash at the revision for which the peers were asked. */
  readonly reference: KeysHash;
  readonly peers: readonly PeerHash[];
  /** The leader's hash after it has applied all that was committed when the peers answered. */
  readonly caughtUp: KeysHash;
  /** The leader's revision, not older than `caughtUp`. */
  readonly storeRevision: number;
  /** The compact revision of `caughtUp`, or the jump right after it, to which another tool may have compacted a restored peer. */
  readonly compactRevisionMax: number;
}

interface Suspect {
  readonly id: MemberId;
  readonly reason: string;
}

type SurveyDecision =
  /** The leader contradicts itself, so it cannot judge others. */
  | { readonly kind: "unreliableLeader"; readonly suspects: readonly [Suspect] }
  | { readonly kind: "compared"; readonly suspects: readonly Suspect[]; readonly answers: number };

type Answer = PeerHash & { readonly hash: KeysHash };

const isAnswer = (peer: PeerHash): peer is Answer => peer.hash !== undefined;

interface Proof {
  holds(answer: Answer, survey: Survey): boolean;
  reason(answer: Answer, survey: Survey): string;
}

/** The log names only the first proof that holds for a member. */
const proofs: readonly Proof[] = [
  {
    holds: (answer, survey) => answer.storeRevision > survey.storeRevision,
    reason: ({ storeRevision }) => `revision ${storeRevision} is ahead of the leader`,
  },
  {
    holds: ({ hash }, { compactRevisionMax }) => hash.compactRevision > compactRevisionMax,
    reason: ({ hash }) => `compact revision ${hash.compactRevision} is ahead of the leader`,
  },
  {
    holds: ({ hash }, { reference }) => compareHashes(reference, hash) === "different",
    reason: ({ hash }, { reference }) =>
      `the hash at revision ${reference.revision} is ${hash.hash}, not ${reference.hash}`,
  },
];

/** Judges the present data. The leader's data count as right, unless its own two hashes differ. */
export function judgeSurvey(survey: Survey): SurveyDecision {
  const { leaderId, reference, caughtUp } = survey;
  if (reference.revision === caughtUp.revision && compareHashes(reference, caughtUp) === "different") {
    const reason = "two hashes of the leader at the same revision differ";
    return { kind: "unreliableLeader", suspects: [{ id: leaderId, reason }] };
  }
  const answers = survey.peers.filter(isAnswer);
  const suspects = answers.flatMap((answer) => {
    const proof = proofs.find((one) => one.holds(answer, survey));
    return proof === undefined ? [] : [{ id: answer.id, reason: proof.reason(answer, survey) }];
  });
  return { kind: "compared", suspects, answers: answers.length };
}

export interface Disagreement {
  readonly kind: "disagreement";
  /** Each hash with the members that have it. The leader's is first. */
  readonly votes: readonly { readonly hash: number; readonly ids: readonly MemberId[] }[];
  /** Only `noMember`, which means the whole cluster, if no hash has a majority of all members. */
  readonly outvoted: readonly MemberId[];
}

/** `incomplete`: no member differs, but some could not be compared. */
type CompactionDecision = { readonly kind: "agreement" } | { readonly kind: "incomplete" } | Disagreement;

/** Judges the hashes of one compaction by a majority vote, which the leader can lose. */
export function judgeCompaction(leaderId: MemberId, own: KeysHash, peers: readonly PeerHash[]): CompactionDecision {
  const those = (comparison: HashComparison): Answer[] =>
    peers.filter(isAnswer).filter(({ hash }) => compareHashes(own, hash) === comparison);
  const equal = those("equal");
  const different = those("different");
  if (different.length === 0) return { kind: equal.length === peers.length ? "agreement" : "incomplete" };
  const voters = [{ id: leaderId, hash: own }, ...equal, ...different];
  const votes = [...new Set(voters.map(({ hash }) => hash.hash))].map((hash) => ({
    hash,
    ids: voters.filter((voter) => voter.hash.hash === hash).map(({ id }) => id),
  }));
  const minorities = votes.filter(({ ids }) => 2 * ids.length <= peers.length + 1);
  const outvoted = minorities.length === votes.length ? [noMember] : minorities.flatMap(({ ids }) => ids);
  return { kind: "disagreement", votes, outvoted };
}
