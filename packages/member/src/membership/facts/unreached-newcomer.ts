/**
 * Lets an added member serve clients if only its closed peer port keeps it from its vote.
 *
 * Suppose that m4 was added to m1, m2 and m3, and that a Service opens its peer port only when it is ready. m4 dials the
 * others, and catches up over those connections. But the leader gives no vote to a member that it cannot call, and a
 * new member is ready only with its vote. Each would wait for the other forever.
 *
 * So after a few election timeouts, m4 serves clients as a spare does, and its vote keeps waiting. That is safe for
 * clients, because its writes and reads pass through the leader. The price is that m4 is ready while it adds nothing to
 * the quorum.
 */
import { actionOf, KvError } from "@quorate/api";
import { type Job, noMember } from "@quorate/base";
import { isPendingVoter, runningOperation } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import type { Requests } from "../../requests/requests.ts";
import { lagMsMax } from "./readiness.ts";

/** The leader dials a new member many times in this number of election timeouts. */
const waitElections = 3;

export interface NewcomerFacts {
  /** It is a pending voter, or the running operation adds it as a voter. */
  readonly awaitsVote: boolean;
  /** It has applied an entry that it proposed after its start. */
  readonly isPublished: boolean;
  readonly isFenced: boolean;
  /** `dialled` if only this member has opened connections between the two. */
  readonly leader: "none" | "dialled" | "calls";
}

export const lacksOnlyCall = ({ awaitsVote, isPublished, isFenced, leader }: NewcomerFacts): boolean =>
  awaitsVote && isPublished && !isFenced && leader === "dialled";

export class UnreachedNewcomer {
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "whenLinearizable">;
  readonly #job: Job;
  #sinceMs: number | undefined;
  #hasBegun = false;

  constructor(context: MemberContext, requests: Pick<Requests, "whenLinearizable">) {
    this.#context = context;
    this.#requests = requests;
    this.#job = context.serviceTasks.job();
  }

  /** Whether this process has begun to serve without its vote. It stays true, or the port would close again. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  get serves(): boolean {
    return this.#hasBegun && this.#awaitsVote();
  }

  #awaitsVote(): boolean {
    const { localId, membership, storage } = this.#context;
    if (membership.get(localId)?.isLearner !== true) return false;
    const edits = runningOperation(storage.stateMachine.extension)?.plan?.edits ?? [];
    const isAdded = edits.some((edit) => edit.id === localId && actionOf(edit) === "add");
    return isAdded || isPendingVoter(storage.stateMachine, localId);
  }

  #leader(): NewcomerFacts["leader"] {
    const { lead, link } = this.#context;
    if (lead === noMember || link.activeSince(lead) === 0) return "none";
    return link.isReachedBy?.(lead) === false ? "dialled" : "calls";
  }

  onTick(isPublished: boolean): void {
    if (this.#hasBegun) return;
    const { clock, identity, options } = this.#context;
    const isFenced = identity.fence !== undefined;
    const waits = lacksOnlyCall({ awaitsVote: this.#awaitsVote(), isPublished, isFenced, leader: this.#leader() });
    this.#sinceMs = waits ? (this.#sinceMs ?? clock.nowMs()) : undefined;
    if (this.#sinceMs !== undefined && clock.nowMs() - this.#sinceMs >= waitElections * options.electionMs)
      this.#job.run(() => this.#beginIfCaughtUp());
  }

  /** Only the leader knows the lag of a member. But a linearizable read takes as long as that lag. @returns a pause. */
  async #beginIfCaughtUp(): Promise<number> {
    const { clock, localId, logger, membership, options } = this.#context;
    const startMs = clock.nowMs();
    try {
      await this.#requests.whenLinearizable();
    } catch (error) {
      if (error instanceof KvError) return options.electionMs;
      throw error;
    }
    if (clock.nowMs() - startMs > lagMsMax(options) || this.#sinceMs === undefined) return 0;
    this.#hasBegun = true;
    logger.log("warn", "serving clients without a vote, because the leader cannot call this member", {
      "peer-urls": [...(membership.get(localId)?.peerUrls ?? [])],
      advice: "open these URLs for the other members; this member then gets its vote",
    });
    return 0;
  }
}
