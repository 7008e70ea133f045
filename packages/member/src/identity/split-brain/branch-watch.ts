/**
 * Collects the `BranchFacts` for `decideSplitBrain`, and executes its decision.
 * It is idle until this member meets another branch.
 *
 * ```
 *   serving ── stop ─▶ stopped: it starts again, and only answers calls ── resume ─▶ serving
 *   any ────── join ─▶ the machine asks to join the other branch. Without a leader there, it is stopped again
 * ```
 *
 * A member passes the handshakes of another branch on to its own members, because they may not reach that branch.
 */
import { invariant, type Job, noMember, LogThrottle } from "@quorate/base";
import { checkedPeerUrls, fromJson, toJson } from "@quorate/datadir";
import { byNewestLog, type Handshake } from "../../peer-rpc/handshake.ts";
import { type DivergedMember, divergedMemberSchema } from "../../peer-rpc/reports.ts";
import type { DivergentWrites } from "../../peer-rpc/branch.ts";
import { fetchReport } from "../../peer-rpc/peer-discovery.ts";
import type { CoreContext } from "../../core-context.ts";
import { covers, hasDivergentWrites, haveDiverged, runsStart, shareMachine } from "../handshake/divergence.ts";
import type { OwnHandshake } from "../handshake/own-handshake.ts";
import type { SelfStop } from "../../stop-reason.ts";
import { choiceText, droppedText } from "./advice.ts";
import { decideSplitBrain, branchOutcomeOf, decisionOf } from "./decide.ts";

/** A handshake decides only for this number of election timeouts. */
const freshElections = 3;
/** Election timeouts between the requests of a member that keeps serving. The other branch tells it of each change. */
const idleElections = 5;
const divergedMax = 16;
const receivedMax = 64;
/** A request forwards at most this many handshakes of another branch. */
export const passedMax = 2;
const warnMs = 30_000;

interface ReceivedHandshake {
  readonly handshake: Handshake;
  readonly atMs: number;
  readonly isConfirmed: boolean;
  /** When this member last got a handshake directly from that machine. */
  readonly directMs: number;
}

/** How a handshake has arrived. */
export interface Arrival {
  readonly isPassedOn?: boolean;
  readonly isConfirmed?: boolean;
  readonly divergentWrites?: DivergentWrites | undefined;
}

export interface BranchListener {
  onStop(reason: SelfStop): void;
  /** This member may vote again. @param branchPeer the peer whose handshake has ended a stop, if there was a stop. */
  onResume(branchPeer: Handshake | undefined): void;
}

const addressOf = ({ peerUrls }: Handshake): string => peerUrls.join();

/** Tells whether this member must keep watching `other`. A peer that can join this branch does so automatically. */
function matters(own: Handshake, other: Handshake): boolean {
  const decision = decisionOf(own, other);
  if (decision === undefined)
    return own.branch.isStopped && own.clusterId !== other.clusterId && shareMachine(own, other);
  return decision.loser === own || decision.outcome !== "joins";
}

export class BranchWatch {
  isRunning = false;
  readonly #context: CoreContext;
  readonly #own: OwnHandshake;
  readonly #listener: BranchListener;
  /**
   * The members of other branches, by peer URLs. They are stored, so that the status shows the choice while they are
   * off.
   */
  readonly #diverged: Map<string, DivergedMember>;
  readonly #received: Map<string, ReceivedHandshake> = new Map();
  /** One request at a time for each URL. */
  readonly #job: Job<string>;
  /** How often `hurry` was called. */
  #hurries = 0;
  readonly #asked: Set<string> = new Set();
  readonly #logThrottle: LogThrottle;
  #isAbstaining = false;

  constructor(context: CoreContext, own: OwnHandshake, listener: BranchListener) {
    this.#context = context;
    this.#own = own;
    this.#listener = listener;
    this.#job = context.tasks.job();
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs(), warnMs);
    const stored = (context.storage.identity.record.opposites ?? []).flatMap(
      (json) => fromJson(divergedMemberSchema, json) ?? [],
    );
    this.#diverged = new Map(stored.map((one) => [addressOf(one.handshake), one]));
    for (const { handshake } of stored) own.onMet(handshake);
  }

  get isStopped(): boolean {
    return this.#context.storage.identity.record.isStopped === true;
  }

  get allowsVotes(): boolean {
    return !this.isStopped && !this.#isAbstaining;
  }

  get diverged(): DivergedMember[] {
    return [...this.#diverged.values()];
  }

  get isIdle(): boolean {
    return !this.isRunning || (this.#diverged.size === 0 && !this.isStopped);
  }

  /** The choice that waits for an operator, in whole sentences. */
  get choice(): string | undefined {
    if (this.isIdle) return undefined;
    const own = this.#own.for();
    const shown = this.diverged.filter(({ divergentWrites }) => divergentWrites !== undefined || this.isStopped);
    const waits = this.isStopped || shown.some(({ handshake }) => decisionOf(own, handshake)?.outcome !== "joins");
    return waits ? choiceText(this.#context, own, shown) : undefined;
  }

  /** Takes the handshake of any member. @returns whether part R of `decide.ts` decides about it. */
  onHandshake(handshake: Handshake, arrival: Arrival = {}): boolean {
    if (!this.isRunning || handshake.runId === this.#own.runId) return false;
    this.#own.onMet(handshake);
    const own = this.#own.for();
    const decision = decisionOf(own, handshake);
    // A handshake that was passed on may be of an earlier process, so it proves nothing about this member's branch.
    if (decision === undefined && (this.isIdle || arrival.isPassedOn === true)) return false;
    if (this.#sight(handshake, arrival)) {
      if (matters(own, handshake))
        this.#remember({
          handshake,
          divergentWrites: arrival.divergentWrites ?? this.#diverged.get(addressOf(handshake))?.divergentWrites,
        });
      else this.#forget(addressOf(handshake));
      this.#reconcile(own);
    }
    return decision !== undefined && decision.rule !== "apart";
  }

  /** @returns false if the handshake is not used, for example because a later one of this machine is known. */
  #sight(handshake: Handshake, { isPassedOn = false, isConfirmed }: Arrival): boolean {
    const atMs = this.#context.clock.nowMs();
    const before = this.#received.get(addressOf(handshake));
    if (before === undefined && (this.#received.size >= receivedMax || !checkedPeerUrls(handshake.peerUrls)))
      return false;
    const isSameProcess = before?.handshake.runId === handshake.runId;
    if (isSameProcess ? before.handshake.serial >= handshake.serial : isPassedOn && this.#isFresh(before?.directMs))
      return false;
    this.#received.set(addressOf(handshake), {
      handshake,
      atMs,
      isConfirmed: isConfirmed ?? (isSameProcess && before.isConfirmed && handshake.lead !== noMember),
      directMs: isPassedOn ? (before?.directMs ?? Number.NEGATIVE_INFINITY) : atMs,
    });
    return true;
  }

  #isFresh(atMs: number = Number.NEGATIVE_INFINITY): boolean {
    const { clock, options } = this.#context;
    return clock.nowMs() - atMs < freshElections * options.electionMs;
  }

  #remember(member: DivergedMember): void {
    const before = this.#diverged.get(addressOf(member.handshake));
    if (before === undefined && this.#diverged.size >= divergedMax) return;
    // Divergent writes belong to the handshake that has arrived with them.
    const isOutdated =
      member.divergentWrites === before?.divergentWrites &&
      member.handshake.branch.writtenAt !== before?.handshake.branch.writtenAt;
    if (isOutdated && before?.divergentWrites !== undefined) return;
    this.#diverged.set(addressOf(member.handshake), member);
    if (before === undefined) this.pollNow();
    if (
      before?.handshake.runId !== member.handshake.runId ||
      before.divergentWrites?.count !== member.divergentWrites?.count
    )
      this.#save();
  }

  #forget(address: string): void {
    if (this.#diverged.delete(address)) this.#save();
  }

  #save(isStopped: boolean = this.isStopped): void {
    const changes = { opposites: this.diverged.map(toJson), isStopped };
    this.#context.storage.identity.save(changes).catch((error: unknown) => this.#context.fail(error));
  }

  /** Makes the next tick ask all watched members again. */
  pollNow(): void {
    this.#hurries += 1;
    this.#job.wake();
  }

  #branchPeerUrls(): string[] {
    const { localId, membership } = this.#context;
    return membership.list().flatMap(({ id, peerUrls }) => (id === localId ? [] : peerUrls));
  }

  onTick(): void {
    const { logger, node } = this.#context;
    invariant(!this.isStopped || node.role !== "leader", "a member leads although it has stopped serving");
    for (const [address, { atMs }] of this.#received) if (!this.#isFresh(atMs)) this.#received.delete(address);
    // An operator cannot choose about a member that has gone before it has told its writes.
    for (const [address, { divergentWrites }] of this.#diverged)
      if (divergentWrites === undefined && !this.isStopped && !this.#received.has(address)) this.#forget(address);
    if (this.isIdle) return this.#asked.clear();
    const urls = new Set([...this.diverged.flatMap(({ handshake }) => handshake.peerUrls), ...this.#branchPeerUrls()]);
    for (const url of urls) this.#job.run(() => this.#poll(url), url);
    if (this.#logThrottle.hasPassed("choice") || ![...urls].every((url) => this.#asked.has(url))) return;
    const advice = this.choice;
    if (advice === undefined || !this.#logThrottle.passes("choice")) return;
    logger.log("error", "split brain: a choice between two branches of the cluster waits", { advice });
  }

  /** @returns the pause before the next request to this URL. */
  async #poll(url: string): Promise<number> {
    const { rpc, options } = this.#context;
    const own = this.#own.for();
    const heard = [...this.#received].filter(
      ([address, one]) => this.#diverged.has(address) && this.#isFresh(one.directMs),
    );
    const passed = heard.map(([, { handshake }]) => handshake).toSorted(byNewestLog);
    const confirm = this.diverged.some(({ handshake }) => branchOutcomeOf(own, handshake) === "joins");
    const report = await fetchReport(rpc, url, { confirm, against: own, met: passed.slice(0, passedMax) });
    const elections = this.isStopped || confirm || own.lead === noMember ? 1 : idleElections;
    this.#asked.add(url);
    if (!this.isRunning) return 0;
    const hurries = this.#hurries;
    if (report.kind === "waiting" && report.condition === "empty") this.#forget(report.peerUrls.join());
    if (report.kind === "member") this.onHandshake(report.handshake, report);
    else this.#reconcile(this.#own.for());
    // If the report has shown a new member of another branch, this URL is asked again like all others.
    return this.#hurries === hurries ? elections * options.electionMs : 0;
  }

  #reconcile(own: Handshake): void {
    for (const [address, { handshake }] of this.#diverged) if (!matters(own, handshake)) this.#forget(address);
    const decision = decideSplitBrain({
      kind: "branches",
      own,
      heard: [...this.#received.values()],
      remembered: this.diverged.map(
        ({ handshake }) => this.#received.get(addressOf(handshake))?.handshake ?? handshake,
      ),
      hasAskedBranchPeers: this.#branchPeerUrls().every((url) => this.#asked.has(url)),
    });
    const hasAbstained = this.#isAbstaining;
    this.#isAbstaining = decision.kind === "abstain";
    switch (decision.kind) {
      case "abstain":
        return invariant(!this.isStopped, "a member that has stopped only abstains");
      case "stay":
        return hasAbstained ? this.#listener.onResume(undefined) : undefined;
      case "stop":
        return this.stopFor(decision.other);
      case "join":
        return this.#join(own, decision.other);
      case "resume":
        return this.#resume(own, decision.branchPeer);
    }
  }

  #resume(own: Handshake, branchPeer: Handshake): void {
    invariant(this.isStopped, "a member resumes although it has not stopped");
    invariant(!haveDiverged(own, branchPeer), "a member resumes on the word of another branch");
    this.#context.logger.log("warn", "the branch of this member goes on, so it serves again", {
      with: branchPeer.name,
    });
    this.#save(false);
    this.#listener.onResume(branchPeer);
  }

  /** Stops serving in favour of the branch of `other`. The member restarts, which closes all client connections. */
  stopFor(other: Handshake): void {
    if (this.isStopped) return;
    if (!this.#diverged.has(addressOf(other))) this.#remember({ handshake: other, divergentWrites: undefined });
    this.#save(true);
    this.#context.logger.log(
      "warn",
      "this member stops serving for another branch of its cluster, and keeps its files",
      {
        "other-side": other.name,
      },
    );
    this.#listener.onStop({ kind: "restart", cause: { kind: "stopped-serving" } });
  }

  #join(own: Handshake, other: Handshake): void {
    invariant(own.lastIndex === this.#context.node.lastIndex, "the last handshake of a member lacks entries");
    const wasSeen = other.branch.drops.some((drop) => covers(drop, own));
    invariant(wasSeen || !hasDivergentWrites(own, other), "a member leaves writes that no operator has seen");
    this.#save(true);
    if (!runsStart(own))
      return this.#listener.onStop({ kind: "conflict", message: droppedText(this.#context, other), isFinal: true });
    this.#context.logger.log("warn", "the cluster has gone on without this member, which joins it again", {
      with: other.name,
    });
    this.#listener.onStop({ kind: "restart", cause: { kind: "leaving-branch", handshake: own, urls: other.peerUrls } });
  }
}
