import { hexId, type Job, type MemberId } from "@quorate/base";
import type { RemoteMember } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";

/** A removed member always runs for this time, so that the others can learn the new commit index from it. */
const graceMs = 1000;
/** After this time it is enough that a quorum of the remaining voters knows about the removal. */
const quorumOnlyMs = 2000;
/** After this time the member stops, even if the others may not know about the removal. */
const stayMs = 60_000;
/** Replaces `stayMs` for a member that was restarted after its removal, in election timeouts. */
const restartedElections = 5;
const checkIntervalMs = 250;
/** Reports of a removal are checked at most this often. Members repeat them all the time. */
const reportIntervalMs = 1500;

/** A voter that remains in the cluster. */
type RemainingVoter = Pick<RemoteMember, "id" | "peerUrls">;

/** Callbacks for the steps of a self removal. */
export interface SelfRemovalListener {
  /** The removal is certain, so the member accepts no new calls. */
  onRemoved(): void;
  /** The member fails the calls that are still open. */
  onRetired(): void;
  /** The member can stop. @param known whether the remaining voters know about the removal. */
  onDone(known: boolean): void;
}

/**
 * Delays the stop of a removed member until the remaining voters know about the removal.
 *
 * The quorum that committed the removal may have included this member. Suppose that it stops before the others learn
 * that the removal is committed. They may then have no quorum, and could never find out: of two members, the remaining
 * one would be stuck forever. So the removed member still votes and sends its commit index. It stops when the others
 * report that they have applied the removal. A member applies it only after the commit index is on its disk, so it
 * cannot forget the removal.
 *
 * ```
 *   removed ─ 1 s ─▶ retired: serves no clients ─▶ done: all remaining voters know. After 2 s, a quorum of them is
 *                                                  enough. After 60 s, always
 * ```
 *
 * After a restart, the member does the same for a shorter time.
 */
export class SelfRemoval {
  readonly #context: MemberContext;
  readonly #listener: SelfRemovalListener;
  #startedMs: number | undefined;
  #stayMs: number = stayMs;
  #voters: readonly RemainingVoter[] = [];
  readonly #informed: Set<MemberId> = new Set();
  /** One request at a time to each voter. */
  readonly #job: Job<MemberId>;
  #retired = false;
  #nextReportMs = 0;

  constructor(context: MemberContext, listener: SelfRemovalListener) {
    this.#context = context;
    this.#listener = listener;
    this.#job = context.tasks.job();
  }

  /** @param restarted this member was restarted after its removal. */
  begin(restarted: boolean): void {
    if (this.#startedMs !== undefined || this.#context.tasks.isStopped) return;
    if (restarted) this.#stayMs = restartedElections * this.#context.options.electionMs;
    this.#startedMs = this.#context.clock.nowMs();
    this.#voters = this.#remainingVoters();
    this.#listener.onRemoved();
    this.#check();
  }

  /**
   * Called when another member reports that this one was removed. The report can be false: a client can add a member at any
   * URL, and a program at this URL could tell all other members that they were removed. So this member stops only if another
   * voter confirms the report and no voter contradicts it. After `--force-new-cluster`, the removed voters contradict each
   * other's removal. So a voter does not count if the confirming one has removed it too.
   */
  onReported(): void {
    const { clock, localId } = this.#context;
    if (this.#startedMs !== undefined || this.#context.tasks.isStopped || clock.nowMs() < this.#nextReportMs) return;
    this.#nextReportMs = clock.nowMs() + reportIntervalMs;
    const known = this.#remainingVoters();
    // A new member may not have applied any entry yet.
    const voters = known.length > 0 ? known : this.#context.storage.remotes.filter(({ isLearner }) => !isLearner);
    Promise.all(voters.map((voter) => this.#membersFor(voter))).then(
      (lists) => {
        const doubters = voters.filter((_voter, i) => lists[i]?.includes(localId) === true);
        const confirms = (list: readonly MemberId[] | undefined, i: number): boolean =>
          list !== undefined &&
          !list.includes(localId) &&
          (doubters.length === 0 ||
            (list.includes((voters[i] as RemainingVoter).id) && !doubters.some(({ id }) => list.includes(id))));
        if (lists.some(confirms)) this.begin(false);
      },
      () => undefined,
    );
  }

  /** Returns the members in the list of a voter. Undefined if there is no valid answer. */
  async #membersFor({ peerUrls }: RemainingVoter): Promise<MemberId[] | undefined> {
    const { identity, localId } = this.#context;
    const ids = (await this.#listAt(peerUrls))?.map(({ id }) => id);
    return ids === undefined || ids.includes(localId) || (await identity.mayReportRemoval(peerUrls)) ? ids : undefined;
  }

  async #listAt(urls: readonly string[]): Promise<readonly RemoteMember[] | undefined> {
    const result = await this.#context.rpc.members(urls);
    if (result.kind !== "answer") return undefined;
    const { clusterId, members } = result.value;
    return clusterId === this.#context.clusterId && members.length > 0 ? members : undefined;
  }

  /** Returns the remaining voters that this member knows. */
  #remainingVoters(): readonly RemainingVoter[] {
    const { membership, localId } = this.#context;
    return membership.list().filter(({ id, isLearner }) => id !== localId && !isLearner);
  }

  readonly #check = (): void => {
    const { clock, logger, tasks } = this.#context;
    const elapsedMs = clock.nowMs() - (this.#startedMs ?? 0);
    if (elapsedMs >= graceMs && !this.#retired) {
      this.#retired = true;
      this.#listener.onRetired();
    }
    const known = this.#isKnown(elapsedMs);
    if (known || elapsedMs >= this.#stayMs) {
      if (!known) {
        logger.log("warn", "removed member stops, but the remaining members may not know about the removal yet", {
          unknown: this.#uninformed().map(({ id }) => hexId(id)),
          advice: "if the remaining members find no leader, start this member again",
        });
      }
      this.#listener.onDone(known);
      return;
    }
    for (const voter of this.#uninformed()) this.#job.run(() => this.#request(voter), voter.id);
    tasks.after(checkIntervalMs, this.#check);
  };

  #uninformed(): RemainingVoter[] {
    return this.#voters.filter(({ id }) => !this.#informed.has(id));
  }

  #isKnown(elapsedMs: number): boolean {
    const uninformed = this.#uninformed().length;
    if (uninformed === 0) return elapsedMs >= graceMs;
    const quorum = Math.floor(this.#voters.length / 2) + 1;
    return elapsedMs >= quorumOnlyMs && this.#voters.length - uninformed >= quorum;
  }

  /** Requests the member list of a voter. The next check retries until the list does not contain this member. */
  async #request({ id, peerUrls }: RemainingVoter): Promise<void> {
    const members = await this.#listAt(peerUrls);
    if (members === undefined || members.some((member) => member.id === this.#context.localId)) return;
    this.#informed.add(id);
    // This member may have been disconnected for long, so the other member knows the remaining voters better.
    this.#voters = members.filter(({ isLearner }) => !isLearner);
  }
}
