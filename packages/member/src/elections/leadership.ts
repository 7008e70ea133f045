import { KvError } from "@quorate/api";
import { AbortError, DiskWait, emptyBytes, hexId, type MemberId, noMember, type Signal, sleepOn } from "@quorate/base";
import type { MemberContext } from "../context.ts";
import { DiskBypass } from "./disk-bypass.ts";
import { chooseTransferee, type TransferCause, type PossibleTransferee } from "./transferee.ts";

/** A stopping leader waits up to this number of election timeouts for a new leader. */
const transferElections = 1.5;
const transferCheckMs = 10;
/**
 * How long a stopping leader stays after the transfer, to forward proposals. Members of etcd send them to the old
 * leader until they hear of the new one.
 */
const lateProposalsMs = 100;

interface LeadWaiter {
  onLead(lead: MemberId): void;
  onStop?(error: Error): void;
}

/**
 * Transfers the leadership to another voter, the *transferee*: on request, before the leader leaves, and if its fsync
 * is overdue.
 */
export class Leadership {
  readonly #context: MemberContext;
  readonly #isHealthy: (id: MemberId) => boolean;
  readonly #fsync: DiskWait;
  readonly #bypass: DiskBypass;
  readonly #waiters: Set<LeadWaiter> = new Set();
  #stopped: Error | undefined;
  /** The last member that was asked to take over, and the earliest time of the next attempt. */
  #attempt: { readonly id: MemberId; readonly nextMs: number } = { id: noMember, nextMs: 0 };

  /** @param isHealthy tells a leader whether a member answers and keeps up with the log. */
  constructor(context: MemberContext, isHealthy: (id: MemberId) => boolean) {
    this.#context = context;
    this.#isHealthy = isHealthy;
    this.#fsync = new DiskWait(context.options);
    this.#bypass = new DiskBypass(context.options);
  }

  onLeadChanged(lead: MemberId): void {
    this.#attempt = { id: noMember, nextMs: 0 };
    for (const waiter of [...this.#waiters]) waiter.onLead(lead);
  }

  /** Calls `listener` at each change of the leader, until the caller calls the returned function. */
  watch(listener: (lead: MemberId) => void): () => void {
    const waiter: LeadWaiter = { onLead: listener };
    this.#waiters.add(waiter);
    return () => this.#waiters.delete(waiter);
  }

  /**
   * Waits for an answer of the current leader. A machine without power closes no connection, so the call would
   * otherwise take its whole timeout, long after the election.
   *
   * @returns undefined as soon as the leader changes. The request may have had its effect.
   */
  untilChange<T>(answer: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const stop = this.watch(() => {
        stop();
        this.#context.scheduler.waiters.start(() => resolve(undefined));
      });
      answer.finally(stop).then(resolve, reject);
    });
  }

  /**
   * Runs a linearizable read for a machine that the quorum may need. Unlike a client, that machine must not wait for the
   * next leader, because none may come without it.
   *
   * @throws KvError if there is no leader, or as soon as it changes.
   */
  async underThisLeader(read: () => Promise<void>): Promise<void> {
    if (this.#context.lead === noMember) throw new KvError("noLeader");
    if ((await this.untilChange(read().then(() => true))) === undefined) throw new KvError("leaderChanged");
  }

  /** Resolves when there is a leader. */
  whenLeaderKnown(): Promise<void> {
    if (this.#context.lead !== noMember) return Promise.resolve();
    return new Promise((resolve) => {
      const stop = this.watch((lead) => {
        if (lead === noMember) return;
        stop();
        resolve();
      });
    });
  }

  /** Resolves when `transferee` is the leader. Rejects with etcd's errors, if the signal fires, or if the member stops. */
  async transferTo(transferee: MemberId, signal?: Signal): Promise<void> {
    const { localId } = this.#context;
    if (this.#stopped !== undefined) throw this.#stopped;
    if (this.#context.lead !== localId) throw new KvError("notLeader");
    const member = this.#context.membership.get(transferee);
    if (member === undefined || member.isLearner) throw new KvError("badLeaderTransferee");
    await this.#transferAndWait(transferee, signal);
  }

  /** Returns the voters other than the leader. A follower knows only its own position, so it prefers itself. */
  #possibleTransferees(): PossibleTransferee[] {
    const { identity, lead, link, localId, membership, node } = this.#context;
    const { progress } = node.status();
    const isUnfit = (id: MemberId): boolean => {
      if (id === localId) return this.#fsync.isOverdue || !identity.mayVote;
      if (link.activeSince(id) === 0 || identity.peer(id).trust === "fenced") return true;
      return lead === localId && !this.#isHealthy(id);
    };
    return membership
      .confState()
      .voters.filter((id) => id !== lead)
      .map((id) => ({
        id,
        match: id === localId ? node.lastIndex : (progress.find((one) => one.id === id)?.match ?? 0),
        isUnfit: isUnfit(id),
        hasFailed: id === this.#attempt.id,
      }));
  }

  /** Starts a transfer if possible, and returns the transferee. Writes wait meanwhile, so a pause follows a failure. */
  #maybeBegin(cause: TransferCause, others: readonly PossibleTransferee[]): MemberId | undefined {
    const { clock, node, options } = this.#context;
    if (clock.nowMs() < this.#attempt.nextMs || node.isTransferring) return undefined;
    const transferee = chooseTransferee(cause, others);
    if (transferee === undefined) return undefined;
    this.#attempt = { id: transferee, nextMs: clock.nowMs() + 2 * options.electionMs };
    node.transferLeader(transferee);
    this.#context.schedule();
    return transferee;
  }

  /**
   * Asks a voter to take over from the leader, which is about to lose its vote.
   *
   * @returns the voter, or undefined if no attempt starts.
   */
  beginTransfer(mayLead: (id: MemberId) => boolean = () => true): MemberId | undefined {
    const others = this.#possibleTransferees().filter(({ id }) => mayLead(id));
    const transferee = this.#maybeBegin({ kind: "leaving", index: 0 }, others);
    if (transferee === undefined) return undefined;
    this.#context.logger.log("info", "leadership transfer starting, because the leader leaves", {
      "current-leader-member-id": hexId(this.#context.lead),
      "transferee-member-id": hexId(transferee),
    });
    return transferee;
  }

  /** Resolves when another member than `leader` leads, or when the attempt has failed. Never rejects. */
  async transferFrom(leader: MemberId): Promise<void> {
    if (leader === this.#context.localId && (await this.#findCurrentTransferee()) === undefined) return;
    if (this.beginTransfer() === undefined) return;
    await this.#until(transferElections, () => ![leader, noMember].includes(this.#context.lead));
  }

  /** Waits until `isOver`, for at most this number of election timeouts, and only while the member runs. */
  async #until(elections: number, isOver: () => boolean, deadlineMs = Number.POSITIVE_INFINITY): Promise<void> {
    const { clock, options } = this.#context;
    const endMs = Math.min(deadlineMs, clock.nowMs() + elections * options.electionMs);
    while (this.#stopped === undefined && clock.nowMs() < endMs && !isOver()) await sleepOn(clock, transferCheckMs);
  }

  /**
   * Appends an empty entry, and returns one of the first voters that store it. In an idle cluster, a voter whose disk
   * hangs looks current otherwise. Writes go on meanwhile.
   */
  async #findCurrentTransferee(deadlineMs?: number): Promise<MemberId | undefined> {
    const { link, node } = this.#context;
    const isHopeless = (): boolean =>
      node.role !== "leader" || this.#possibleTransferees().every(({ id }) => link.activeSince(id) === 0);
    if (isHopeless()) return undefined;
    node.propose([emptyBytes]);
    this.#context.schedule();
    const cause = { kind: "leaving", index: node.lastIndex } as const;
    await this.#until(
      1,
      () => isHopeless() || chooseTransferee(cause, this.#possibleTransferees()) !== undefined,
      deadlineMs,
    );
    return isHopeless() || this.#stopped !== undefined
      ? undefined
      : chooseTransferee(cause, this.#possibleTransferees());
  }

  #transferAndWait(transferee: MemberId, signal: Signal | undefined): Promise<void> {
    if (this.#context.lead === transferee) return Promise.resolve();
    this.#context.node.transferLeader(transferee);
    this.#context.schedule();
    return new Promise((resolve, reject) => {
      const waiter: LeadWaiter = {
        onLead: (lead) => {
          if (lead !== transferee) return;
          this.#waiters.delete(waiter);
          resolve();
        },
        onStop: reject,
      };
      this.#waiters.add(waiter);
      const onAbort = (): void => {
        this.#waiters.delete(waiter);
        reject(new AbortError("the leader transfer took too long"));
      };
      if (signal?.aborted === true) onAbort();
      else signal?.addEventListener("abort", onAbort, { once: true });
    });
  }

  /**
   * Called at each tick. A leader whose fsync is overdue starts a transfer, because it can apply nothing and expire no
   * lease meanwhile.
   *
   * @param syncStartedMs the start of the running fsync of the WAL.
   */
  onTick(syncStartedMs: number | undefined): void {
    const { localId, logger, node } = this.#context;
    this.#fsync.onTick(syncStartedMs);
    this.#bypass.onTick(node);
    if (!this.#fsync.isOverdue || node.role !== "leader") return;
    const durable = node.status().progress.find(({ id }) => id === localId)?.match ?? 0;
    const cause = { kind: "overdue-disk", isBypassed: this.#bypass.isBypassed(durable, this.#fsync) } as const;
    const transferee = this.#maybeBegin(cause, this.#possibleTransferees());
    if (transferee === undefined) return;
    logger.log("warn", "the disk of the log is slow; handing over leadership", {
      "local-member-id": hexId(localId),
      "transferee-member-id": hexId(transferee),
      took: `${this.#fsync.ms}ms`,
    });
  }

  /** Fails all current and later leadership transfers. */
  stop(error: Error): void {
    this.#stopped = error;
    for (const waiter of [...this.#waiters]) waiter.onStop?.(error);
    this.#waiters.clear();
  }

  /** Transfers the leadership to a voter that is up to date. Never rejects. */
  async transferBeforeStop(deadlineMs?: number): Promise<void> {
    const { localId, logger, link, clock, node } = this.#context;
    const facts = { "local-member-id": hexId(localId), "current-leader-member-id": hexId(this.#context.lead) };
    if (this.#context.lead !== localId) {
      logger.log("info", "no leadership transfer is needed: this member does not lead", facts);
      return;
    }
    if (this.#context.membership.get(localId) === undefined) {
      logger.log("info", "no leadership transfer is possible: this member was removed", facts);
      return;
    }
    const others = this.#context.membership.list().filter((member) => !member.isLearner && member.id !== localId);
    if (others.length === 0) {
      logger.log("info", "no leadership transfer is possible: this member is the only voter", facts);
      return;
    }
    const transferee = await this.#findCurrentTransferee(deadlineMs);
    if (transferee === undefined) {
      logger.log("warn", "leadership transfer failed", { ...facts, error: "etcdserver: unhealthy cluster" });
      return;
    }
    logger.log("info", "leadership transfer starting", { ...facts, "transferee-member-id": hexId(transferee) });
    const startedMs = clock.nowMs();
    node.transferLeader(transferee);
    this.#context.schedule();
    // If all members are stopped together, the transferee may stop before it receives the request.
    await this.#until(
      transferElections,
      () => this.#context.lead === transferee || link.activeSince(transferee) === 0,
      deadlineMs,
    );
    if (this.#context.lead === transferee) {
      logger.log("info", "leadership transfer finished", {
        ...facts,
        "transferee-member-id": hexId(transferee),
        took: `${(clock.nowMs() - startedMs).toFixed(3)}ms`,
      });
      await sleepOn(clock, lateProposalsMs);
      return;
    }
    logger.log("warn", "leadership transfer failed", {
      ...facts,
      error: "etcdserver: request timed out, leader transfer took too long",
    });
  }
}
