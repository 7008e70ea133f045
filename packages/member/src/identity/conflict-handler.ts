import { hexId, type MemberId, noMember } from "@quorate/base";
import type { CoreContext } from "../core-context.ts";
import { holdsClientWrite } from "../data-dir/discarding.ts";
import { type Loss, publishedDisk } from "../data-dir/identity-file.ts";
import type { PeerState } from "./peer-state.ts";
import { conflictText, goingOnText, type Opponent, waitingText } from "./advice.ts";
import { type Card, isEmpty } from "./card.ts";
import type { Handshakes } from "./handshakes.ts";
import type { OwnCard } from "./own-card.ts";

/** Why a member gives way to another disk or history. */
export type GivingWay =
  /** `isFinal`: the member was removed, so a supervisor must not start it again. */
  | { readonly kind: "conflict"; readonly message: string; readonly isFinal: boolean }
  /** The next start replaces this member by a new one. */
  | { readonly kind: "rejoin" };

export interface ConflictListener {
  /** See `RejoinWatch`. */
  mayHaveSuccessor(): boolean;
  onStop(reason: GivingWay): void;
}

/** A warning is repeated after this time. */
const repeatMs = 30_000;
const contactsMax = 8;

/**
 * Decides which side gives way when this member meets another disk or history. The first rule that fits decides:
 *
 * 1. A forced cluster stops the members that it has removed.
 * 2. A member stops if a caller that its history never contained calls it by its own ID, and knows another disk for it.
 * 3. A history with a quorum goes on.
 * 4. A member without a quorum stops if a majority of its voters belongs to another history. Otherwise it waits.
 *
 * A member that learns that its own data is lost also fences itself durably, so that it forms no quorum with members that
 * do not know this. Nothing is deleted, so a stopped member can start again when the situation has changed.
 */
export class ConflictHandler {
  readonly #context: CoreContext;
  readonly #handshakes: Handshakes;
  readonly #own: OwnCard;
  readonly #listener: ConflictListener;
  readonly #warned: Map<string, number> = new Map();

  constructor(context: CoreContext, handshakes: Handshakes, own: OwnCard, listener: ConflictListener) {
    this.#context = context;
    this.#handshakes = handshakes;
    this.#own = own;
    this.#listener = listener;
  }

  /** Called with each card of a member that is in conflict with this one. */
  onConflict(peer: PeerState): void {
    const { card, conflict } = peer;
    if (card === undefined || conflict === undefined) return;
    const own = this.#own.for(peer);
    const opponent = { card, conflict };
    if (conflict.isForcedOut) {
      if (!this.#listener.mayHaveSuccessor()) this.#stop(own, [opponent]);
      return;
    }
    const isLost = conflict.isOwnDiskLost && card.about?.isPublished === true;
    if (conflict.isOwnDiskLost && !conflict.isOtherCluster) {
      if (isEmpty(own) || (conflict.isRelated && !conflict.isOtherDiskLost)) this.#remember(card, { isFenced: true });
    }
    const isMisplaced = isEmpty(own) && !conflict.isOtherCluster && conflict.forkedAt !== undefined;
    if ((isLost || isMisplaced) && card.lead !== noMember && this.#mayRejoin()) return this.rejoin(card.peerUrls);
    const isStranger = own.about?.standing === "unknown";
    if (isLost && isStranger && !(isEmpty(own) && this.#mayRejoin())) {
      this.#remember(card, {});
      return this.#stop(own, [opponent]);
    }
    this.#review(own);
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

  #remember({ peerUrls }: Pick<Card, "peerUrls">, changes: Partial<Loss>): void {
    const { identity } = this.#context.storage;
    const before = identity.record.loss ?? { contacts: [], isFenced: false, isDiscarded: false };
    const isKnown = peerUrls.length === 0 || before.contacts.some((urls) => urls.join() === peerUrls.join());
    const contacts = isKnown ? before.contacts : [peerUrls, ...before.contacts].slice(0, contactsMax);
    const loss = { ...before, contacts, ...changes };
    if (JSON.stringify(loss) === JSON.stringify(identity.record.loss)) return;
    identity.save({ loss }).catch((error: unknown) => this.#context.fail(error));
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
    if (loss?.isFenced === true || hasConflict) this.#review(this.#own.for());
  }

  #review(own: Card): void {
    const { link, localId, storage } = this.#context;
    // A learner never forgets its leader by itself.
    const isLed = this.#context.lead === localId || link.activeSince(this.#context.lead) > 0;
    const lead = isLed ? this.#context.lead : noMember;
    const isFenced = storage.identity.record.loss?.isFenced === true;
    const voters = own.voters.length > 0 ? own.voters : [localId, ...this.#handshakes.urls.keys()];
    // A member that has stopped is still worth a warning, but it decides nothing.
    const known = this.#handshakes.all().flatMap(({ card, conflict, isReachable }) => {
      return card === undefined || conflict === undefined ? [] : [{ card, conflict, isReachable }];
    });
    const opponents = known.filter(({ isReachable }) => isReachable);
    // An empty directory is no history. A member that never published may yet be accepted with its new disk.
    const isDecided = ({ card, conflict }: Opponent): boolean =>
      !isEmpty(card) &&
      (!isEmpty(own) ||
        card.about?.isPublished === true ||
        (conflict.forkedAt !== undefined && !conflict.isOtherCluster));
    const against = opponents.filter((one) => voters.includes(one.card.id) && isDecided(one));
    const waitsToRejoin = isEmpty(own) && this.#context.options.rejoin === true;
    if (lead === noMember && against.length * 2 > voters.length && !waitsToRejoin) return this.#stop(own, against);
    const missing = voters.filter((id) => id !== localId && this.#isMissing(id));
    const hasLeader = lead !== noMember || opponents.some(({ card }) => isFenced && card.lead !== noMember);
    const waiting = hasLeader ? "" : ` ${waitingText(this.#context, missing)}`;
    for (const opponent of known) {
      const { disk, id } = opponent.card;
      const message = opponent.conflict.isOwnDiskLost
        ? "another member knows another disk for this member"
        : "fenced a member with another disk or history";
      this.#warn(`${disk.name} ${hasLeader} ${missing.length}`, message, id, () => {
        return `${(lead === noMember || isFenced ? conflictText : goingOnText)(this.#context, own, [opponent])}${waiting}`;
      });
    }
    if (!isFenced || known.length > 0) return;
    this.#warn("fenced", "this member is fenced, because the cluster knew another disk for it", localId, () => {
      return `Its data is lost. Start it with its old data directory, or move --data-dir away and start with --rejoin.${waiting}`;
    });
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

  #stop(own: Card, opponents: readonly Opponent[]): void {
    const isFinal = opponents.some(({ conflict }) => conflict.isForcedOut);
    this.#listener.onStop({ kind: "conflict", message: conflictText(this.#context, own, opponents), isFinal });
  }
}
