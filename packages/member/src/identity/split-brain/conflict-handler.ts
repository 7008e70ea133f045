import { hexId, invariant, type MemberId, noMember, LogThrottle } from "@quorate/base";
import { adviseSelf } from "@quorate/datadir";
import type { CoreContext } from "../../core-context.ts";
import { lostDataText, movedText, noQuorumText, replacedText } from "../fencing/advice.ts";
import type { LostDisk } from "../fencing/lost-disk.ts";
import { hasDivergentWrites, runsStart } from "../handshake/divergence.ts";
import type { Handshakes } from "../handshake/handshakes.ts";
import type { OwnHandshake } from "../handshake/own-handshake.ts";
import type { PeerState } from "../handshake/peer-state.ts";
import { isBootstrapBlockedBy, type ConflictingPeer } from "../handshake/conflicting-peer.ts";
import type { SelfStop } from "../../stop-reason.ts";
import { blockedBootstrapText, conflictText, exitText, goingOnText } from "./advice.ts";
import { decideSplitBrain, isRecoverySplit } from "./decide.ts";
import type { ConflictFacts, ConflictExit } from "./facts.ts";

export interface ConflictListener {
  /** See `RejoinWatch`. */
  mayHaveSuccessor(): boolean;
  onStop(reason: SelfStop): void;
}

/** A warning is repeated after this time. */
const repeatMs = 30_000;

/** Collects the `ConflictFacts` for `decideSplitBrain`, and executes its decision. */
export class ConflictHandler {
  readonly #context: CoreContext;
  readonly #handshakes: Handshakes;
  readonly #own: OwnHandshake;
  readonly #lostDisk: LostDisk;
  readonly #listener: ConflictListener;
  readonly #logThrottle: LogThrottle;
  /** Set while this member tells its branch peers of a conflicting peer, before it exits. */
  #isLeaving = false;

  constructor(
    context: CoreContext,
    parts: { handshakes: Handshakes; own: OwnHandshake; lostDisk: LostDisk },
    listener: ConflictListener,
  ) {
    this.#context = context;
    this.#handshakes = parts.handshakes;
    this.#own = parts.own;
    this.#lostDisk = parts.lostDisk;
    this.#listener = listener;
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs(), repeatMs);
  }

  onTick(): void {
    const hasConflict = this.#handshakes.all().some(({ conflict }) => conflict !== undefined);
    if (this.#lostDisk.isFenced || hasConflict) this.reconcile();
  }

  /** Call this with each handshake that shows a conflict, or a successor of this directory. */
  reconcile(): void {
    if (this.#isLeaving || !this.#handshakes.isRunning) return;
    // A member that has stopped serving must not exit, because `quorate recover --keep` needs its answers.
    if (this.#context.storage.identity.record.isStopped === true) return;
    const facts = this.#facts();
    const decision = decideSplitBrain(facts);
    if (decision.fencedBy !== undefined) this.#lostDisk.fence(decision.fencedBy.handshake.peerUrls);
    switch (decision.kind) {
      case "stay":
        return this.#warnOfConflictingPeers(facts);
      case "moved":
        return this.#end(movedText(facts.own, decision.witness), false);
      case "replaced":
        return this.#end(replacedText(this.#context, decision.witness), true);
      case "rejoin":
        invariant(!facts.own.hasWrites, "--rejoin would discard a write");
        return this.#lostDisk.rejoin(decision.peer.handshake.peerUrls);
      case "exit":
        return this.#exit(facts, decision);
    }
  }

  #facts(): ConflictFacts {
    const { lead, link, localId, membership } = this.#context;
    const own = this.#own.for();
    const reachable = this.#handshakes.all().filter(({ isReachable }) => isReachable);
    return {
      kind: "conflict",
      own,
      branchPeers: reachable.flatMap(({ handshake, conflict }) => (conflict === undefined ? (handshake ?? []) : [])),
      conflictingPeers: this.#conflictingPeers(reachable).map((peer) => ({
        ...peer,
        removedVoters: peer.handshake.voters.filter((id) => membership.isRemoved(id)),
      })),
      storedUrls: membership.get(localId)?.peerUrls ?? [],
      voters: own.voters.length > 0 ? own.voters : [localId, ...this.#handshakes.urls.keys()],
      // A learner may still name a dead leader.
      hasLeader: lead === localId || link.activeSince(lead) > 0,
      mayRejoin: this.#lostDisk.mayRejoin,
      mayHaveSuccessor: this.#listener.mayHaveSuccessor(),
    };
  }

  #conflictingPeers(peers: readonly PeerState[]): ConflictingPeer[] {
    return peers.flatMap((peer) => {
      const { handshake, conflict } = peer;
      if (handshake === undefined || conflict === undefined) return [];
      const hasWon = this.#lostDisk.isWitness(handshake.peerUrls);
      return { handshake, conflict, known: this.#own.knowledgeOf(peer), hasWon };
    });
  }

  #exit({ own, branchPeers, hasLeader }: ConflictFacts, exit: ConflictExit): void {
    const { clusterId, rpc, options } = this.#context;
    const [{ handshake }] = exit.conflictingPeers;
    invariant(!isRecoverySplit(own, handshake), "a rule for accidents decides after a recovery");
    const losesWrites = exit.isFinal && runsStart(own) && hasDivergentWrites(own, handshake);
    invariant(!losesWrites, "a final exit lets quorate start quarantine divergent writes");
    const isContest = exit.rule === "claimed" || exit.rule === "outranked";
    // The next start asks the conflicting peer before it serves.
    if (isContest) this.#lostDisk.addWitness(handshake.peerUrls);
    const message = exitText(this.#context, own, exit);
    const end = (): void => this.#end(message, exit.isFinal);
    if (!isContest || !hasLeader || own.voters.length < 3) return end();
    // Tell the branch peers first. They have a quorum without this member, and the conflicting peer may not call them.
    this.#isLeaving = true;
    const request = { clusterId, urls: handshake.peerUrls };
    const told = branchPeers.map(({ id }) =>
      rpc.call(this.#handshakes.urlsOf(id), "conflictingPeer", request, { onceMs: 2 * options.heartbeatMs }),
    );
    Promise.all(told).then(end, (error: unknown) => this.#context.fail(error));
  }

  #end(message: string, isFinal: boolean): void {
    this.#listener.onStop({ kind: "conflict", message, isFinal });
  }

  #warnOfConflictingPeers({ own, voters, conflictingPeers, hasLeader: isLed }: ConflictFacts): void {
    const { localId, options } = this.#context;
    const { isFenced } = this.#lostDisk;
    // `BranchWatch` warns of the conflicts that a recovery has caused.
    const isAccidental = ({ handshake }: ConflictingPeer): boolean => !isRecoverySplit(own, handshake);
    // A conflicting peer that has stopped decides nothing, but is still worth a warning.
    const known = this.#conflictingPeers(this.#handshakes.all()).filter(isAccidental);
    const missing = voters.filter((id) => id !== localId && this.#isMissing(id));
    const hasLeader =
      isLed || conflictingPeers.some((one) => isFenced && one.handshake.lead !== noMember && isAccidental(one));
    const waiting = hasLeader ? "" : ` ${noQuorumText(this.#context, missing, { own, peers: this.#handshakes.all() })}`;
    for (const peer of known) {
      const { disk, id } = peer.handshake;
      const message = peer.conflict.isOwnDiskLost
        ? "another member knows another disk for this member"
        : "fenced a member with another disk or timeline";
      this.#warn(`${disk.name} ${hasLeader} ${missing.length}`, message, id, () => {
        if (peer.conflict.isOtherCluster && isBootstrapBlockedBy(own, peer))
          return blockedBootstrapText(this.#context, peer);
        return `${(!isLed || isFenced ? conflictText : goingOnText)(this.#context, own, [peer])}${waiting}`;
      });
    }
    if (!isFenced || known.length > 0) return;
    const advice = (): string => `Its data is lost. ${lostDataText(adviseSelf, options, false)}${waiting}`;
    this.#warn("fenced", "this member is fenced, because the cluster knew another disk for it", localId, advice);
  }

  #isMissing(id: MemberId): boolean {
    const peer = this.#handshakes.find(id);
    return peer === undefined || !(peer.isReachable || (peer.runsEtcd && this.#context.link.activeSince(id) > 0));
  }

  #warn(key: string, message: string, id: MemberId, advice: () => string): void {
    if (this.#logThrottle.passes(key))
      this.#context.logger.log("warn", message, { "member-id": hexId(id), advice: advice() });
  }
}
