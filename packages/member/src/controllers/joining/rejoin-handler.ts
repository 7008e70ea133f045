/**
 * Adds a machine as a member, and replaces a member whose disk is lost. This is the cluster's part of `--rejoin` and
 * `quorate start`; `machine/admission-loop.ts` sends the request.
 *
 * Suppose that m3 is wiped, and asks m1 and m2 to join again. It must not keep its ID, because it has forgotten its
 * votes and acknowledgements. But a request with the name m3 does not prove a loss. It may come from a second, empty
 * machine while the real m3 reboots. A replacement would then remove an intact voter.
 *
 * So the deciding member first confirms its quorum, and checks that the old m3 does not run. With `quorate start`, an
 * empty joiner at another address also waits until m3 has been silent for `replace-after`. The member then records the
 * role of m3 in the log, removes m3, and adds the joiner with a new ID in that role. The record lets a retry finish an
 * interrupted replacement.
 *
 * The price is that a replacement needs a quorum without m3, and that a member handles one joiner at a time.
 */
import { memberText, shellWord } from "@quorate/api";
import { hexId, type MemberId, noMember } from "@quorate/base";
import type { MemberRecord } from "@quorate/state";
import {
  forcedKey,
  isPendingVoter,
  isPinned,
  isSpare,
  pinRow,
  replacedKey,
  replacingKey,
  runningOperation,
  settingsOf,
} from "@quorate/datadir";
import type { JoinerInfo, JoinDecision, JoinerStatus } from "../../peer-rpc/rejoin-messages.ts";
import type { PeerCaller } from "../../options.ts";
import type { MemberContext } from "../../context.ts";
import type { Leadership } from "../../elections/leadership.ts";
import { labelsOf } from "../../identity/fencing/advice.ts";
import { hasPublished } from "../../identity/handshake/own-handshake.ts";
import type { Requests } from "../../requests/requests.ts";
import { allKnowSpares } from "../../membership/2-decision/capacity.ts";
import { announcementAdvice, type JoinerMatch, termsOf, whyNotAdmitted } from "./admission.ts";
import { memberCommand } from "../../membership/advice.ts";
import { missedAnnouncement } from "./announcement.ts";
import type { MembershipChanges } from "../../membership/1-request/changes.ts";
import { decideJoiningRole, type FormerRole } from "./joining-role.ts";
import { checkPeer } from "./peer-check.ts";
import { viewOf } from "../../membership/2-decision/reconfiguration.ts";

/** A member that was heard within this number of heartbeat intervals may still run. */
const quietHeartbeats = 5;
/** An added machine keeps its name for this time without publishing it. */
const publishMs = 60_000;

export class RejoinHandler {
  /** Set between the removal of a member and the addition of its successor. No spare must take the vote meanwhile. */
  isReplacing = false;
  readonly #context: MemberContext;
  readonly #changes: MembershipChanges;
  readonly #requests: Pick<Requests, "proposeExtension" | "whenLinearizable">;
  readonly #leadership: Pick<Leadership, "underThisLeader">;
  /** The names of the machines that were added here, until they publish them. */
  readonly #added: Map<string, { readonly id: MemberId; readonly atMs: number }> = new Map();
  #isBusy = false;
  /**
   * Since when this member leads, or infinity. A peer's silence counts from then, because only a leader hears all
   * members.
   */
  #leadsSinceMs: number = Number.POSITIVE_INFINITY;

  constructor(
    context: MemberContext,
    changes: MembershipChanges,
    requests: Pick<Requests, "proposeExtension" | "whenLinearizable">,
    leadership: Pick<Leadership, "underThisLeader">,
  ) {
    this.#context = context;
    this.#changes = changes;
    this.#requests = requests;
    this.#leadership = leadership;
  }

  /** Returns the member at the URLs of the joiner, or else the only one that has run under its name. */
  #memberOf({ name, peerUrls, start }: JoinerInfo): MemberRecord | undefined {
    const { membership, storage } = this.#context;
    const members = membership.list();
    const named = members.filter(
      (member) => member.name === name && (start !== undefined || hasPublished(storage.stateMachine, member.id)),
    );
    const atUrl = members.find((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
    return atUrl ?? (named.length === 1 ? named[0] : undefined);
  }

  /** Returns the role that an interrupted replacement has promised. */
  #promisedRole(joiner: JoinerInfo): string | undefined {
    return this.#context.storage.stateMachine.extension.get(replacingKey(joiner));
  }

  #stateOf(joiner: JoinerInfo, member: MemberRecord | undefined): JoinerStatus["state"] {
    const { clusterId, membership, storage } = this.#context;
    const { former } = joiner.start ?? {};
    if (member?.peerUrls.some((url) => joiner.peerUrls.includes(url)) === true)
      return hasPublished(storage.stateMachine, member.id) || member.id === former?.id ? "lost" : "awaited";
    if (member === undefined && this.#promisedRole(joiner) !== undefined) return "lost";
    if (former !== undefined && joiner.start?.rejoinsRemoved !== true) {
      const wasGivenUp = storage.stateMachine.extension.get(forcedKey(former.id)) !== undefined;
      const isOfOtherCluster = former.clusterId !== clusterId && joiner.start?.isLeaving !== true;
      if (isOfOtherCluster || (membership.isRemoved(former.id) && !wasGivenUp)) return "removed";
    }
    return member === undefined ? "absent" : "lost";
  }

  find(joiner: JoinerInfo): JoinerStatus {
    const { clusterId, lead, localId } = this.#context;
    const member = this.#memberOf(joiner);
    const state = this.#stateOf(joiner, member);
    return { state, clusterId, id: member?.id ?? noMember, hasLeader: lead !== noMember, isLeader: lead === localId };
  }

  /** @throws KvError if the cluster has no quorum, or refuses a step. The joiner then asks again. */
  async decide(joiner: JoinerInfo, caller: PeerCaller): Promise<JoinDecision> {
    if (this.#isBusy) return { kind: "wait", reason: "another member is being replaced" };
    this.#isBusy = true;
    try {
      await this.#leadership.underThisLeader(() => this.#requests.whenLinearizable());
      const { state } = this.find(joiner);
      const { start, peerUrls } = joiner;
      if (state === "removed" || (state === "absent" && start === undefined)) return { kind: "absent" };
      const old = this.#memberOf(joiner);
      const reason =
        (start && (this.#whyOtherUrls(joiner) ?? this.#whyNotYet(joiner, old))) ??
        this.#whyNotAdmitted(joiner, old, caller);
      if (reason !== undefined) return { kind: "wait", reason };
      if (start !== undefined) await checkPeer(this.#context, peerUrls, start.token);
      if (state === "lost" && old !== undefined) {
        const obstacle = (await this.#whyRunning(old)) ?? this.#whyNotGone(joiner, old) ?? this.#whyNoSlot(old.id);
        if (obstacle !== undefined) return obstacle;
        this.isReplacing = true;
        await this.#remove(joiner, old);
      }
      const { id } = state === "lost" || old === undefined ? await this.#add(joiner) : old;
      this.#added.set(joiner.name, { id, atMs: this.#context.clock.nowMs() });
      if (this.#promisedRole(joiner) !== undefined) await this.#promise(joiner, "");
      return { kind: "join", clusterId: this.#context.clusterId, id, members: this.#context.membership.list() };
    } finally {
      this.#isBusy = false;
      this.isReplacing = false;
    }
  }

  #matchOf(joiner: JoinerInfo, old: MemberRecord | undefined): JoinerMatch {
    if (old === undefined) return this.#promisedRole(joiner) === undefined ? "none" : "announced";
    if (this.#stateOf(joiner, old) === "awaited") return "announced";
    return joiner.peerUrls.every((url) => old.peerUrls.includes(url)) ? "own-urls" : "own-name";
  }

  #whyNotAdmitted(joiner: JoinerInfo, old: MemberRecord | undefined, caller: PeerCaller): string | undefined {
    const why = whyNotAdmitted(termsOf(this.#context.storage.stateMachine), caller, this.#matchOf(joiner, old));
    if (why === undefined) return undefined;
    return `${why}. ${announcementAdvice(viewOf(this.#context), joiner, old)}`;
  }

  /**
   * Returns why a joiner must wait if it was announced at other URLs. If it joined as an additional member, the
   * announced member would never start, and the operation would fail.
   */
  #whyOtherUrls(joiner: JoinerInfo): string | undefined {
    const { membership, storage } = this.#context;
    const edits = runningOperation(storage.stateMachine.extension)?.plan?.edits ?? [];
    const urls = missedAnnouncement(joiner, edits, membership.list())?.join();
    if (urls === undefined) return undefined;
    return `${joiner.name} was announced at ${urls}, but this machine has the peer URL ${joiner.peerUrls.join()}. Restart it with --initial-advertise-peer-urls ${shellWord(urls)}, or undo the addition, and announce the URL that it has`;
  }

  /**
   * Returns why a joiner with `quorate start` must wait: its URL or name is taken, or another joiner goes first.
   * Addresses pass from machine to machine, so only the name identifies a machine.
   */
  #whyNotYet({ name, start }: JoinerInfo, old: MemberRecord | undefined): string | undefined {
    const { clock, membership } = this.#context;
    if (old !== undefined && old.name !== "" && old.name !== name) {
      const remove = memberCommand(viewOf(this.#context), "remove", old);
      return `the peer URL of this machine belongs to ${memberText(old)}; start that member, or if it is gone, run ${remove}`;
    }
    for (const [other, { id, atMs }] of this.#added)
      if (membership.get(id)?.name !== "" || clock.nowMs() - atMs > publishMs) this.#added.delete(other);
    // Members leave the other branch one at a time, so that some keep their files in place if the network fails.
    if (start?.isLeaving === true && this.#added.size > 0 && !this.#added.has(name))
      return "another machine is still receiving the database";
    const namesake = this.#added.get(name)?.id;
    return namesake === undefined || namesake === old?.id ? undefined : `another machine is joining as ${name}`;
  }

  async #whyRunning({ id, peerUrls }: MemberRecord): Promise<JoinDecision | undefined> {
    const { clock, identity, localId, options } = this.#context;
    const runs = `member ${labelsOf(this.#context, [id])} still runs at ${peerUrls.join(",")}`;
    if (id === localId) return { kind: "refused", reason: runs };
    const result = await identity.call(id);
    const { hasConflict, heardMs } = identity.peer(id);
    const isItself = result.kind === "handshake" && result.handshake.id === id;
    if (result.kind === "unimplemented" || (isItself && !hasConflict)) return { kind: "refused", reason: runs };
    // An open, silent connection suggests a paused process. A proxy without a server would close it at once.
    const isPaused = result.kind === "unknown" && result.isOpen && result.isLate;
    if (isPaused) return { kind: "wait", reason: `${runs}, but does not answer; stop it` };
    const wasHeard = !hasConflict && heardMs > 0 && clock.nowMs() - heardMs < quietHeartbeats * options.heartbeatMs;
    return wasHeard ? { kind: "wait", reason: "the old member has just been heard" } : undefined;
  }

  onTick(): void {
    const { clock, lead, localId } = this.#context;
    this.#leadsSinceMs = lead === localId ? Math.min(this.#leadsSinceMs, clock.nowMs()) : Number.POSITIVE_INFINITY;
  }

  /**
   * Makes a joiner at another URL wait for `replace-after`. It shares only the name with `old`, which may be rebooting.
   */
  #whyNotGone({ start, peerUrls }: JoinerInfo, old: MemberRecord): JoinDecision | undefined {
    const { clock, identity, storage } = this.#context;
    if (start === undefined || start.former?.id === old.id || old.peerUrls.some((url) => peerUrls.includes(url)))
      return undefined;
    const silentMs = clock.nowMs() - Math.max(this.#leadsSinceMs, identity.peer(old.id).heardMs);
    if (silentMs >= settingsOf(storage.stateMachine.extension).replaceAfterMs) return undefined;
    const remove = memberCommand(viewOf(this.#context), "remove", old);
    return {
      kind: "wait",
      reason: `${memberText(old)} has this name at ${old.peerUrls.join()}, and may come back. This machine replaces it when it has been silent for replace-after. If it is gone for good, run ${remove}`,
    };
  }

  #whyNoSlot(old: MemberId): JoinDecision | undefined {
    const { identity, membership, storage } = this.#context;
    if (this.#changes.whyNoPending(old)?.code !== "tooManyLearners") return undefined;
    const isComing = (id: MemberId): boolean =>
      this.#context.link.activeSince(id) > 0 || identity.peer(id).heardMs === 0;
    const ids = membership.list().map(({ id }) => id);
    const pending = ids.filter((id) => id !== old && isPendingVoter(storage.stateMachine, id) && isComing(id));
    if (pending.length === 0) return undefined;
    const names = labelsOf(this.#context, pending);
    const reason =
      pending.length === 1
        ? `member ${names} holds the learner slot until it has caught up or is removed`
        : `members ${names} hold the learner slots until they have caught up or are removed`;
    return { kind: "wait", reason };
  }

  #roleOf({ id, isLearner }: MemberRecord): FormerRole {
    const { stateMachine } = this.#context.storage;
    if (isSpare(stateMachine, id)) return isPinned(stateMachine, id) ? "demoted" : "spare";
    return isLearner && !isPendingVoter(stateMachine, id) ? "learner" : "voter";
  }

  async #remove(joiner: JoinerInfo, old: MemberRecord): Promise<void> {
    const { logger, membership } = this.#context;
    await this.#promise(joiner, this.#roleOf(old), old);
    logger.log("warn", `${joiner.start ? "" : "--rejoin: "}replacing a member whose data is lost`, {
      "member-id": hexId(old.id),
    });
    try {
      await this.#changes.remove(old.id);
    } catch (error) {
      // Withdraw the recorded role. Otherwise the joiner could return after an operator has removed it.
      if (!membership.isRemoved(old.id)) await this.#promise(joiner, "", old);
      throw error;
    }
  }

  #promise(joiner: JoinerInfo, role: FormerRole | "", old?: MemberRecord): Promise<void> {
    const keys = [replacingKey(joiner), ...(old === undefined ? [] : [replacedKey(old.id)])];
    return this.#requests.proposeExtension(keys.map((key) => ({ key, value: role })));
  }

  /** Adds the joiner in its role. Next to members of etcd, a voter may get its vote at once. */
  async #add(joiner: JoinerInfo): Promise<MemberRecord> {
    const former = this.#promisedRole(joiner);
    const role = decideJoiningRole({
      former,
      isSuccessor: this.isReplacing,
      isUnderPolicy: joiner.start !== undefined && allKnowSpares(this.#context),
      isStandby: joiner.isStandby === true,
    });
    if (role === "spare") {
      const spare = await this.#changes.addSpare(joiner.peerUrls);
      if (former === "demoted") await this.#requests.proposeExtension([pinRow(spare.id, "learner")]);
      return spare;
    }
    const isLearner = role === "learner";
    if (!isLearner && this.#changes.whyNoPending() === undefined)
      return await this.#changes.addPending(joiner.peerUrls);
    return await this.#changes.add(joiner.peerUrls, isLearner);
  }
}
