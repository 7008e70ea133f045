import { hexId, type MemberId, noMember } from "@quorate/base";
import type { Handshake } from "../../asking/handshake.ts";
import { holdsClientWrite } from "../../data-dir/client-entries.ts";
import { type Loss, publishedDisk } from "../../data-dir/identity-file.ts";
import { adviseSelf } from "../../data-dir/own-machine.ts";
import type { MemberOptions } from "../../options.ts";
import type { CoreContext } from "../core-context.ts";
import { conflictText, goingOnText, lostDataText, noQuorumText } from "../fencing/advice.ts";
import { inTheWayText, movedText, replacedText, stopText } from "./advice.ts";
import { type Action, decideGivingWay, isInTheWay, type Rival, type Situation } from "./accident-rules.ts";
import type { Handshakes } from "../handshake/handshakes.ts";
import type { OwnHandshake } from "../handshake/own-handshake.ts";
import type { PeerState } from "../handshake/peer-state.ts";
import { hasDivergentWrites, isRecoverySplit, runsStart } from "./recovery-rules.ts";

/** Why a member gives way to another disk or history. */
export type SelfStop =
  /** `isFinal`: the member was removed, so a supervisor must not start it again. */
  | { readonly kind: "conflict"; readonly message: string; readonly isFinal: boolean }
  /** The process starts the member again, for example as a new one. `once` applies to that start only. */
  | { readonly kind: "rejoin"; readonly once?: Partial<MemberOptions> };

export interface ConflictListener {
  /** See `RejoinWatch`. */
  mayHaveSuccessor(): boolean;
  /** The record says from now on that the data of this member is lost. */
  onLost(): void;
  onStop(reason: SelfStop): void;
}

/** A warning is repeated after this time. */
const repeatMs = 30_000;
const contactsMax = 8;

/** Collects the facts for `decideGivingWay`, and carries out its verdict. It stores what it has learned, and deletes nothing. */
export class ConflictHandler {
  readonly #context: CoreContext;
  readonly #handshakes: Handshakes;
  readonly #own: OwnHandshake;
  readonly #listener: ConflictListener;
  readonly #warned: Map<string, number> = new Map();
  /** The member tells its peers of a rival, and then stops. */
  #isLeaving = false;

  constructor(context: CoreContext, handshakes: Handshakes, own: OwnHandshake, listener: ConflictListener) {
    this.#context = context;
    this.#handshakes = handshakes;
    this.#own = own;
    this.#listener = listener;
  }

  /** Call this with each card that shows a conflict, or a successor of this directory. */
  review(): void {
    if (this.#isLeaving || !this.#handshakes.isRunning) return;
    // A member that has stopped serving stays up for the choice.
    if (this.#context.storage.identity.record.isStopped === true) return;
    const situation = this.#situation();
    const { action, fencedBy } = decideGivingWay(situation);
    if (fencedBy !== undefined) this.#remember(fencedBy.handshake, { isFenced: true });
    switch (action.kind) {
      case "stay":
        return this.#warnOfRivals(situation);
      case "rejoin":
        return this.rejoin(action.rival.handshake.peerUrls);
      case "moved":
        return this.#end(movedText(situation.own, action.witness), false);
      case "replaced":
        return this.#end(replacedText(this.#context, action.witness), true);
      case "stop":
        return this.#stop(situation, action);
    }
  }

  #rivals(own: Handshake, peers: readonly PeerState[]): Rival[] {
    const contacts = this.#context.storage.identity.record.loss?.contacts ?? [];
    return peers.flatMap((peer) => {
      const { handshake, conflict } = peer;
      if (handshake === undefined || conflict === undefined || isRecoverySplit(own, handshake)) return [];
      const hasWon = contacts.some((urls) => urls.join() === handshake.peerUrls.join());
      return { handshake, conflict, known: this.#own.knowledgeOf(peer), hasWon };
    });
  }

  #situation(): Situation {
    const { lead, link, localId, membership } = this.#context;
    const own = this.#own.for();
    const reachable = this.#handshakes.all().filter(({ isReachable }) => isReachable);
    const rivals = this.#rivals(own, reachable);
    return {
      own,
      storedUrls: membership.get(localId)?.peerUrls ?? [],
      voters: own.voters.length > 0 ? own.voters : [localId, ...this.#handshakes.urls.keys()],
      removed: rivals.flatMap(({ handshake, conflict }) =>
        conflict.hasCommonPast ? handshake.voters.filter((id) => membership.isRemoved(id)) : [],
      ),
      // A learner never forgets its leader by itself.
      hasLeader: lead === localId || link.activeSince(lead) > 0,
      mayRejoin: this.#mayRejoin(),
      mayHaveSuccessor: this.#listener.mayHaveSuccessor(),
      allies: reachable.flatMap(({ handshake, conflict }) => (conflict === undefined ? (handshake ?? []) : [])),
      rivals,
    };
  }

  /** Ends this start, so that the next one replaces this member. @param peerUrls of a member of a cluster with a quorum. */
  rejoin(peerUrls: readonly string[]): void {
    if (!this.#handshakes.isRunning || !this.#mayRejoin()) return;
    this.#remember({ peerUrls }, { isDiscarded: true });
    this.#context.logger.log("warn", "--rejoin: the cluster does not know this directory; replacing this member", {
      "remote-peer-urls": peerUrls,
    });
    this.#listener.onStop({ kind: "rejoin" });
  }

  #mayRejoin(): boolean {
    const { node, options, storage } = this.#context;
    const unapplied = node.entriesAfter(Math.max(storage.machine.appliedState.index, node.firstIndex - 1));
    return options.rejoin === true && node.pendingSnapshotIndex === 0 && !holdsClientWrite(storage.machine, unapplied);
  }

  #remember({ peerUrls }: Pick<Handshake, "peerUrls">, changes: Partial<Loss>): void {
    const { identity } = this.#context.storage;
    const before = identity.record.loss ?? { contacts: [], isFenced: false, isDiscarded: false };
    const isKnown = peerUrls.length === 0 || before.contacts.some((urls) => urls.join() === peerUrls.join());
    const contacts = isKnown ? before.contacts : [peerUrls, ...before.contacts].slice(0, contactsMax);
    const loss = { ...before, contacts, ...changes };
    if (JSON.stringify(loss) === JSON.stringify(identity.record.loss)) return;
    identity.save({ loss }).catch((error: unknown) => this.#context.fail(error));
    if (loss.isFenced) this.#listener.onLost();
  }

  onTick(): void {
    const { localId, storage } = this.#context;
    const { disk, loss } = storage.identity.record;
    const published = publishedDisk(storage.machine, localId);
    // Members that did not know the old disk have sent the log with its publication.
    if (published !== undefined && published.name !== disk.name && published.generation >= disk.generation) {
      if (loss?.isFenced !== true) this.#remember({ peerUrls: [] }, { isFenced: true });
    }
    const hasConflict = this.#handshakes.all().some(({ conflict }) => conflict !== undefined);
    if (loss?.isFenced === true || hasConflict) this.review();
  }

  #warnOfRivals({ own, voters, rivals, hasLeader: isLed }: Situation): void {
    const { localId, options, storage } = this.#context;
    const isFenced = storage.identity.record.loss?.isFenced === true;
    // A member that has stopped decides nothing, but is still worth a warning.
    const known = this.#rivals(own, this.#handshakes.all());
    const missing = voters.filter((id) => id !== localId && this.#isMissing(id));
    const hasLeader = isLed || rivals.some(({ handshake }) => isFenced && handshake.lead !== noMember);
    const waiting = hasLeader ? "" : ` ${noQuorumText(this.#context, missing, { own, peers: this.#handshakes.all() })}`;
    for (const opponent of known) {
      const { disk, id } = opponent.handshake;
      const message = opponent.conflict.isOwnDiskLost
        ? "another member knows another disk for this member"
        : "fenced a member with another disk or history";
      this.#warn(`${disk.name} ${hasLeader} ${missing.length}`, message, id, () => {
        if (opponent.conflict.isOtherCluster && isInTheWay(own, opponent)) return inTheWayText(this.#context, opponent);
        return `${(!isLed || isFenced ? conflictText : goingOnText)(this.#context, own, [opponent])}${waiting}`;
      });
    }
    if (!isFenced || known.length > 0) return;
    const advice = (): string => `Its data is lost. ${lostDataText(adviseSelf, options, false)}${waiting}`;
    this.#warn("fenced", "this member is fenced, because the cluster knew another disk for it", localId, advice);
  }

  #isMissing(id: MemberId): boolean {
    const peer = this.#handshakes.find(id);
    return peer === undefined || !(peer.isReachable || (peer.isForeign && this.#context.link.activeSince(id) > 0));
  }

  #warn(key: string, message: string, id: MemberId, advice: () => string): void {
    const { clock, logger } = this.#context;
    const nowMs = clock.nowMs();
    for (const [other, atMs] of this.#warned) if (nowMs - atMs >= repeatMs) this.#warned.delete(other);
    if (this.#warned.has(key)) return;
    this.#warned.set(key, nowMs);
    logger.log("warn", message, { "member-id": hexId(id), advice: advice() });
  }

  #end(message: string, isFinal: boolean): void {
    this.#listener.onStop({ kind: "conflict", message, isFinal });
  }

  #stop({ own, allies, hasLeader }: Situation, action: Extract<Action, { kind: "stop" }>): void {
    const { clusterId, machines, options } = this.#context;
    const [{ handshake }] = action.rivals;
    const isContest = action.rule === "claimed" || action.rule === "outranked";
    // The next start asks the rival before it serves.
    if (isContest) this.#remember(handshake, {});
    const message = stopText(this.#context, own, action);
    // `quorate start` would set the files of a removed member aside when it joins again.
    const isFinal = action.rule === "removed" && !(runsStart(own) && hasDivergentWrites(own, handshake));
    const stop = (): void => this.#end(message, isFinal);
    if (!isContest || !hasLeader || own.voters.length < 3) return stop();
    // The other members have a quorum without this one, and the rival may not call them.
    this.#isLeaving = true;
    const request = { clusterId, urls: handshake.peerUrls };
    const told = allies.map(({ id }) =>
      machines.ask(this.#handshakes.urlsOf(id), "rival", request, { onceMs: 2 * options.heartbeatMs }),
    );
    Promise.all(told).then(stop, (error: unknown) => this.#context.fail(error));
  }
}
