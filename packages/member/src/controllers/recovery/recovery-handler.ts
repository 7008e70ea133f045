/** The part of a member in `quorate recover`. `recover.ts` has the protocol. */
import { type LogIndex, type MemberId, noMember, sleepOn, type Term } from "@quorate/base";
import { type DroppedLog, dropsRow } from "@quorate/datadir";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import { done, type AdminResponse, type ExpectedMemberState } from "../../peer-rpc/admin.ts";
import { confirmMs } from "../../peer-rpc/reports.ts";
import type { RecoverySettings } from "../../options.ts";
import type { MemberContext } from "../../context.ts";
import type { SelfStop } from "../../stop-reason.ts";
import { haveDiverged } from "../../identity/handshake/divergence.ts";
import type { Requests } from "../../requests/requests.ts";

const overtaken = (why: string): AdminResponse => ({ kind: "overtaken", why });

export class RecoveryHandler {
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "proposeExtension" | "whenLinearizable">;
  readonly #onStop: (reason: SelfStop) => void;
  #hold: { readonly from: MemberId; readonly commit: LogIndex } | undefined;
  #isRestarting = false;

  constructor(
    context: MemberContext,
    requests: Pick<Requests, "proposeExtension" | "whenLinearizable">,
    onStop: (reason: SelfStop) => void,
  ) {
    this.#context = context;
    this.#requests = requests;
    this.#onStop = onStop;
  }

  /** The member from which a running recovery continues, or 0. The next commit resets it. */
  get recoversFrom(): MemberId {
    return this.#hold?.commit === this.#context.node.commit ? this.#hold.from : noMember;
  }

  /** The members that have a connection, and were heard lately. A paused one keeps its connection for a while. */
  get connected(): MemberId[] {
    const { clock, identity, link, membership, options } = this.#context;
    const isHeard = (id: MemberId): boolean => clock.nowMs() - identity.peer(id).heardMs < options.electionMs;
    return membership.list().flatMap(({ id }) => (link.activeSince(id) > 0 && isHeard(id) ? id : []));
  }

  /** Tells whether a quorum confirms the state of this member now. */
  async isConfirmed(): Promise<boolean> {
    const { clock, lead, link, localId, rpc } = this.#context;
    if (lead !== localId && link.activeSince(lead) === 0) return false;
    const read = this.#requests.whenLinearizable().then(
      () => true,
      () => false,
    );
    return await Promise.race([read, sleepOn(clock, confirmMs(rpc.deadlines)).then(() => false)]);
  }

  #whyChanged({ runId, lastTerm, lastIndex, missing }: ExpectedMemberState): string | undefined {
    const { identity, node } = this.#context;
    if (runId !== identity.runId || this.#isRestarting) return "it has restarted since the plan was made";
    // A leader without a quorum still appends the writes of its clients, so a longer log proves nothing. A paused
    // member commits only if it is the only voter.
    if ((node.termAt(node.lastIndex) ?? 0) !== lastTerm || (node.commit > lastIndex && !identity.pause.isOn))
      return "the cluster has gone on since the plan was made";
    const isBack = (id: MemberId): boolean => missing.includes(id) && !identity.peer(id).hasConflict;
    return this.connected.some(isBack) ? "a missing member is back" : undefined;
  }

  /** Reserves this member for one recovery. @param replaces the value of `recoversFrom` that the plan has seen. */
  hold(seen: ExpectedMemberState, replaces: MemberId): AdminResponse {
    const why = this.#whyChanged(seen);
    if (why !== undefined) return overtaken(why);
    if (![noMember, replaces, seen.from].includes(this.recoversFrom))
      return overtaken("another quorate recover is running");
    this.#hold = { from: seen.from, commit: this.#context.node.commit };
    return done;
  }

  /**
   * Keeps this member out of Raft for a while. It refuses if it has passed `term`, because it then has its new leader.
   */
  pause(runId: string, term: Term): AdminResponse {
    const { identity, rpc, node } = this.#context;
    if (runId !== identity.runId || node.term > term) return overtaken("it has gone on since the plan was made");
    identity.pause.begin(term, rpc.deadlines.lastMs);
    return done;
  }

  /** Stops serving, because an operator keeps the branch of `kept`. */
  async stopFor(kept: Handshake): Promise<AdminResponse> {
    const { identity } = this.#context;
    const own = await identity.handshake();
    if (own === undefined || !haveDiverged(own, kept)) return overtaken("it has changed since the plan was made");
    identity.branches.stopFor(kept);
    return done;
  }

  /** Records in the log of this serving branch that an operator has dropped `logs`. */
  async drop(runId: string, logs: readonly DroppedLog[]): Promise<AdminResponse> {
    const { identity, node, storage } = this.#context;
    if (runId !== identity.runId) return overtaken("it has restarted since the plan was made");
    await this.#requests.proposeExtension([dropsRow(storage.stateMachine.extension, logs, node.commit + 1)]);
    return done;
  }

  /** Restarts the member. @param recovery undefined if it only trusts its copy. */
  recover(seen: ExpectedMemberState, recovery: RecoverySettings | undefined): AdminResponse {
    const why = this.#whyChanged(seen);
    if (why !== undefined) return overtaken(why);
    if (this.recoversFrom !== seen.from) return overtaken("another quorate recover is running");
    this.#isRestarting = true;
    const what = recovery === undefined ? "trusts its copy" : "continues the cluster";
    this.#context.logger.log("warn", `quorate recover: this member restarts, and ${what}`);
    this.#onStop({ kind: "restart", cause: { kind: "recovery", recovery } });
    return done;
  }
}
