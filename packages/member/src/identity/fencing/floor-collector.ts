/**
 * Finds the vote floor for a data directory that may be an older copy.
 *
 * A copy may have forgotten votes and acknowledgements. Suppose that m1 and m2 commit a write while m3 is down. Then m1
 * stops, and m2 starts from an earlier image, with `--restored`. m3 returns and reports its log, which lacks the write
 * too. If this one report ended the wait, m2 and m3 would elect a leader without the write.
 *
 * So the copy takes no part in Raft until it knows a floor that covers all its forgotten promises. There are two ways:
 *
 * - A leader answers a read index request of the copy. The copy answers no heartbeats, so a quorum without it has
 *   confirmed that leader. Leaders that run etcd can do this too.
 * - All other voters have reported their terms and logs since the copy started. Of an even number of voters, half are
 *   enough if the peer ports of the others refuse connections. The copy requests a report again if it may be outdated
 *   (`outdated-reports.ts`).
 *
 * The price is availability: m2 and m3 wait for m1, even if the copy was in fact complete.
 *
 * Two kinds of voters cannot report, and the copy does not wait for them. `own-fence.ts` finds both. A write that only
 * the copy's original and such a voter had can then be lost.
 *
 * - *Excused:* a connected member of etcd, after three election timeouts. The copy then votes as a member of etcd
 *   would. With `--restored`, no member is excused.
 * - *Lost:* a voter whose machine has started without its data, if the other voters are a quorum.
 */
import { emptyBytes, equalBytes, type MemberId } from "@quorate/base";
import { EntryType, type Message, MessageType, newEntry, newMessage } from "@quorate/raft";
import type { Floor } from "@quorate/datadir";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import { endsBefore } from "../handshake/divergence.ts";
import { type OrderedReport, remembersPromises, unconfirmedMembers } from "./outdated-reports.ts";
import { higherFloor, noFloor } from "./vote-floor.ts";

/** What a member knows about the voters that have not reported. */
export interface AbsentMembers {
  /** Their peer port refuses connections, so their process has ended. */
  readonly closed: readonly MemberId[];
  /** They cannot report, and count as if they had. */
  readonly excused?: ReadonlySet<MemberId>;
  /** Their machine has shown that their data is gone. They are not awaited if the rest is a quorum. */
  readonly lost?: readonly MemberId[];
}

export class FloorCollector {
  readonly #localId: MemberId;
  readonly #readContext: Uint8Array;
  readonly #reports: Map<MemberId, OrderedReport> = new Map();
  /** See `ReportFacts`. */
  readonly #cutoffs: Map<MemberId, number> = new Map();
  readonly #refusals: Map<MemberId, number> = new Map();

  /** @param nonce distinguishes the read index response for this wait from those for earlier waits. */
  constructor(localId: MemberId, nonce: bigint) {
    this.#localId = localId;
    // etcd expects eight bytes.
    this.#readContext = new Uint8Array(8);
    new DataView(this.#readContext.buffer).setBigUint64(0, nonce);
  }

  /** Returns a read index request for the sender of a message. Only a current leader can answer it. */
  requestFor({ from }: Message): Message {
    const request = newMessage(MessageType.readIndex, from, this.#localId, 0);
    request.entries = [newEntry(EntryType.normal, 0, 0, this.#readContext)];
    return request;
  }

  /** Returns the floor if `message` answers this request. A leader answers only after a commit in its own term. */
  floorOf({ type, entries, term, index }: Message): Floor | undefined {
    const isAnswer =
      type === MessageType.readIndexResp && equalBytes(entries[0]?.data ?? emptyBytes, this.#readContext);
    return isAnswer ? { term, log: { term, index } } : undefined;
  }

  /** Takes a handshake that was written after this member's start. @param requestSerial see `OrderedReport`. */
  onReport(handshake: Handshake, requestSerial: number): void {
    this.#reports.set(handshake.id, { handshake, requestSerial });
  }

  /** Forgets the reports, but not the cutoffs that they have shown. */
  clearReports(): void {
    this.#reports.clear();
  }

  get #handshakes(): Handshake[] {
    return [...this.#reports.values()].map(({ handshake }) => handshake);
  }

  /**
   * Notes the cutoffs that the facts show, and returns the members whose reports are missing or outdated.
   *
   * @param own a handshake that was written just now.
   * @returns no member if there are enough reports.
   */
  reconcile(own: Handshake, { closed, excused = new Set(), lost = [] }: AbsentMembers): MemberId[] {
    const met = this.#handshakes.flatMap(({ id, receiver }) => (receiver?.runId === own.runId ? id : []));
    for (const id of [...met, ...lost]) this.#cutoffs.getOrInsert(id, own.serial);
    for (const id of closed) this.#refusals.getOrInsert(id, own.serial);

    // The copy's own list of voters may be old too.
    const handshakes = [own, ...this.#handshakes];
    const newest = handshakes.reduce((a, b) => (b.applied > a.applied ? b : a));
    const longest = handshakes.reduce((a, b) => (endsBefore(endOf(a), endOf(b)) ? b : a));
    const isJoint = newest.isJoint || longest.isJoint;
    const isMissing = (id: MemberId): boolean => id !== this.#localId && !this.#reports.has(id) && !excused.has(id);
    const missingOf = (voters: readonly MemberId[]): MemberId[] => {
      const hasQuorumWithoutLost = voters.filter((id) => lost.includes(id)).length * 2 < voters.length;
      const unneeded = [...(hasQuorumWithoutLost ? lost : []), ...(!isJoint && this.#hasHalfOf(voters) ? closed : [])];
      return voters.filter((id) => isMissing(id) && !unneeded.includes(id));
    };
    const lists = [newest.voters, longest.laterVoters];
    const voters = [...new Set(lists.flat())];
    const unconfirmed = unconfirmedMembers({
      localId: this.#localId,
      reports: this.#reports,
      cutoffs: this.#cutoffs,
      refusals: this.#refusals,
      excused,
      voters,
      isChanging: isJoint || lists.some(({ length }) => length < voters.length),
      floorLogTerm: this.reportedFloor(own)?.log.term ?? 0,
    });
    return [...new Set([...lists.flatMap(missingOf), ...unconfirmed])];
  }

  /**
   * Of an even number of voters, each quorum contains one member of any half. So the reports of that half cover all
   * committed entries. Copies and empty directories do not count for it.
   *
   * But a leader that still runs counts the acknowledgements that the copy has forgotten. Suppose that the leader m1 and
   * the original m2 have the removal of m4, and then a write. m3 and m4 report logs without them. m1 then commits both
   * with m4, while m3 gets only the removal. m3 and the copy would be a quorum of three voters, and lack the write.
   */
  #hasHalfOf(voters: readonly MemberId[]): boolean {
    const sure = this.#handshakes.filter((handshake) => voters.includes(handshake.id) && remembersPromises(handshake));
    return voters.length % 2 === 0 && sure.length >= voters.length / 2;
  }

  hasReported(id: MemberId): boolean {
    return this.#reports.has(id);
  }

  /** Returns the floor that the reports give. Undefined while this member knows no voter at all. */
  reportedFloor(own: Handshake): Floor | undefined {
    const handshakes = this.#handshakes;
    if ([own, ...handshakes].every(({ voters }) => voters.length === 0)) return undefined;
    const voters = new Set(
      [own, ...handshakes].flatMap((handshake) => [...handshake.voters, ...handshake.laterVoters]),
    );
    // A learner cannot be elected, so only its committed entries may be required.
    const floors = handshakes.map(({ id, term, reach, commit, commitTerm }) => ({
      term,
      log: voters.has(id) ? reach : { term: commitTerm, index: commit },
    }));
    return floors.reduce(higherFloor, noFloor);
  }
}

const endOf = ({ lastTerm, lastIndex }: Handshake): Floor["log"] => ({ term: lastTerm, index: lastIndex });
