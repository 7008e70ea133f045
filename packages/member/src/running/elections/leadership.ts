import { KvError } from "@quorate/api";
import { AbortError, hexId, type MemberId, noMember, type Signal } from "@quorate/base";
import type { MemberContext } from "../context.ts";

/** A stopping leader waits up to this number of election timeouts for a new leader. */
const handOverElections = 1.5;
const handOverCheckMs = 20;
/** Members that have not heard of the new leader yet still send proposals to the old one, which passes them on. */
const lateProposalsMs = 100;

interface LeadWaiter {
  onLead(lead: MemberId): void;
  onStop?(error: Error): void;
}

/** Moves leadership to another member: on request, before a leader stops, and if its disk is too slow. */
export class Leadership {
  readonly #context: MemberContext;
  readonly #waiters: Set<LeadWaiter> = new Set();
  #stopped: Error | undefined;
  /** A leader with a slow disk makes its next attempt to hand over after this time. */
  #nextSlowHandOverMs = 0;
  /** The member to which this leader last tried to hand over because of its slow disk. */
  #slowTarget: MemberId = noMember;
  /** The last member that was asked to take over from a leader that leaves, and the earliest time of the next attempt. */
  #heir: { readonly id: MemberId; readonly nextMs: number } = { id: noMember, nextMs: 0 };

  constructor(context: MemberContext) {
    this.#context = context;
  }

  onLeadChanged(lead: MemberId): void {
    this.#slowTarget = noMember;
    this.#heir = { id: noMember, nextMs: 0 };
    for (const waiter of [...this.#waiters]) waiter.onLead(lead);
  }

  /** Calls `listener` at each change of the leader, until the caller calls the returned function. */
  watch(listener: (lead: MemberId) => void): () => void {
    const waiter: LeadWaiter = { onLead: listener };
    this.#waiters.add(waiter);
    return () => this.#waiters.delete(waiter);
  }

  /**
   * Waits for an answer of the current leader. A machine without power closes no connection, so the question would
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

  /** Resolves when `target` is the leader. Rejects with etcd's errors, if the signal fires, or if the member stops. */
  async moveTo(target: MemberId, signal?: Signal): Promise<void> {
    const { localId } = this.#context;
    if (this.#stopped !== undefined) throw this.#stopped;
    if (this.#context.lead !== localId) throw new KvError("notLeader");
    const member = this.#context.membership.get(target);
    if (member === undefined || member.isLearner) throw new KvError("badLeaderTransferee");
    await this.#transfer(target, signal);
  }

  /**
   * Asks a connected voter to take over from the leader, which is about to lose its vote. Writes wait during an attempt, so
   * a failed one is followed by a pause. A follower knows no positions, and proposes itself first.
   *
   * @returns the voter, or undefined if no attempt starts.
   */
  beginSuccession(mayLead: (id: MemberId) => boolean = () => true): MemberId | undefined {
    const { clock, lead, link, localId, logger, membership, node, options } = this.#context;
    if (clock.nowMs() < this.#heir.nextMs || node.isTransferring) return undefined;
    const { progress } = node.status();
    const rank = (id: MemberId): number =>
      id === this.#heir.id ? -1 : (progress.find((one) => one.id === id)?.match ?? Number(id === localId));
    const [heir] = membership
      .confState()
      .voters.filter((id) => id !== lead && (id === localId || link.activeSince(id) > 0) && mayLead(id))
      .sort((a, b) => rank(b) - rank(a));
    if (heir === undefined) return undefined;
    this.#heir = { id: heir, nextMs: clock.nowMs() + 2 * options.electionMs };
    logger.log("info", "leadership transfer starting, because the leader leaves", {
      "current-leader-member-id": hexId(lead),
      "transferee-member-id": hexId(heir),
    });
    node.transferLeader(heir);
    this.#context.schedule();
    return heir;
  }

  /** Resolves when another member than `leader` leads, or when the attempt has failed. Never rejects. */
  async moveFrom(leader: MemberId): Promise<void> {
    const { clock, options } = this.#context;
    if (this.beginSuccession() === undefined) return;
    const endMs = clock.nowMs() + handOverElections * options.electionMs;
    while ([leader, noMember].includes(this.#context.lead) && clock.nowMs() < endMs && this.#stopped === undefined) {
      await new Promise<void>((resolve) => clock.startTimer(handOverCheckMs, resolve));
    }
  }

  #transfer(target: MemberId, signal: Signal | undefined): Promise<void> {
    if (this.#context.lead === target) return Promise.resolve();
    this.#context.node.transferLeader(target);
    this.#context.schedule();
    return new Promise((resolve, reject) => {
      const waiter: LeadWaiter = {
        onLead: (lead) => {
          if (lead !== target) return;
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
   * Called at each tick. If one fsync of the WAL takes longer than an election timeout, the leader hands over to a voter
   * that has more entries on disk. Otherwise all writes would wait for the leader's disk. If all disks are equally
   * slow, the leader stays.
   *
   * @param syncingMs duration of the current fsync of the WAL.
   */
  onTick(syncingMs: number): void {
    const { localId, options, node, clock } = this.#context;
    const { electionMs } = options;
    if (syncingMs <= electionMs || this.#context.lead !== localId || clock.nowMs() < this.#nextSlowHandOverMs) return;
    const { progress, config, leadTransferee } = node.status();
    const own = progress.find(({ id }) => id === localId)?.match ?? 0;
    const candidates = progress
      .filter(({ id, match }) => match > own && config.voters.includes(id) && this.#context.link.activeSince(id) > 0)
      .sort((a, b) => b.match - a.match);
    // The last target has not become leader. Perhaps it cannot, because it is installing a snapshot.
    const best = candidates.find(({ id }) => id !== this.#slowTarget) ?? candidates[0];
    if (best === undefined || leadTransferee !== noMember) return;
    this.#nextSlowHandOverMs = clock.nowMs() + electionMs;
    this.#slowTarget = best.id;
    this.#context.logger.log("warn", "the disk of the log is slow; handing over leadership", {
      "local-member-id": hexId(localId),
      "transferee-member-id": hexId(best.id),
      took: `${syncingMs.toFixed(3)}ms`,
    });
    node.transferLeader(best.id);
    this.#context.schedule();
  }

  /** Fails all current and later transfers. */
  stop(error: Error): void {
    this.#stopped = error;
    for (const waiter of [...this.#waiters]) waiter.onStop?.(error);
    this.#waiters.clear();
  }

  /** Resolves with false when the transfer has failed. Raft aborts a transfer after one election timeout. */
  #whenFailed(target: MemberId): Promise<false> {
    const { clock, link, options } = this.#context;
    const endMs = clock.nowMs() + handOverElections * options.electionMs;
    return new Promise((resolve) => {
      // If all members are stopped together, the target may stop before it receives the request.
      const check = (): void => {
        if (clock.nowMs() >= endMs || link.activeSince(target) === 0) resolve(false);
        else clock.startTimer(handOverCheckMs, check);
      };
      check();
    });
  }

  /**
   * Called before a stop. Hands leadership to the voter that has been connected for the longest time. Never rejects.
   */
  async handOver(): Promise<void> {
    const { localId, logger, link, clock } = this.#context;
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
    let target = noMember;
    for (const { id } of others) {
      const since = link.activeSince(id);
      if (since > 0 && (target === noMember || since < link.activeSince(target))) target = id;
    }
    if (target === noMember) {
      logger.log("warn", "leadership transfer failed", { ...facts, error: "etcdserver: unhealthy cluster" });
      return;
    }
    logger.log("info", "leadership transfer starting", { ...facts, "transferee-member-id": hexId(target) });
    const startedMs = clock.nowMs();
    const moved = this.#transfer(target, undefined).then(
      () => true,
      () => false,
    );
    if (await Promise.race([moved, this.#whenFailed(target)])) {
      logger.log("info", "leadership transfer finished", {
        ...facts,
        "transferee-member-id": hexId(target),
        took: `${(clock.nowMs() - startedMs).toFixed(3)}ms`,
      });
      await new Promise<void>((resolve) => clock.startTimer(lateProposalsMs, resolve));
      return;
    }
    logger.log("warn", "leadership transfer failed", {
      ...facts,
      error: "etcdserver: request timed out, leader transfer took too long",
    });
  }
}
