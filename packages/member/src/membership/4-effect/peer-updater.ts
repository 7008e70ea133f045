import { hexId, LogLimit, type MemberId } from "@quorate/base";
import type { MembershipEffect } from "@quorate/state";
import type { RemoteMember } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";

const effectMessages = {
  added: "added member",
  promoted: "promote member",
  demoted: "demoted member",
  updated: "updated member",
} as const;

/** Tells the transport about the peers whenever the members change. */
export class PeerUpdater {
  readonly #context: MemberContext;
  readonly #log: LogLimit;
  /** The peers of the transport. */
  readonly #peers: Map<MemberId, readonly string[]> = new Map();
  /** URLs at which members were found, but that the cluster has not recorded yet. */
  readonly #redirects: Map<MemberId, readonly string[]> = new Map();

  constructor(context: MemberContext) {
    this.#context = context;
    this.#log = new LogLimit(context.logger, context.clock);
  }

  /**
   * @param remotes members of the cluster that this member joins. It needs their messages before its log contains them.
   */
  start(remotes: readonly RemoteMember[]): void {
    for (const { id, peerUrls } of remotes) this.#addPeer(id, peerUrls);
    this.#addPeers();
    this.#context.cloneGuard.onFreed = () => this.#addPeers();
  }

  #addPeer(id: MemberId, urls: readonly string[]): void {
    if (this.#context.cloneGuard.blocks(urls)) return;
    if (!this.#peers.has(id)) this.#peers.set(id, urls);
    this.#context.link.addPeer(id, urls);
  }

  #removePeer(id: MemberId): void {
    this.#peers.delete(id);
    this.#context.link.removePeer(id);
  }

  #addPeers(): void {
    const { localId } = this.#context;
    for (const member of this.#context.membership.list()) {
      if (member.id !== localId) this.#addPeer(member.id, this.#redirects.get(member.id) ?? member.peerUrls);
    }
  }

  /** Makes the transport call a member at `urls` until its next update. Undefined restores the stored URLs. */
  redirect(id: MemberId, urls: readonly string[] | undefined): void {
    const member = this.#context.membership.get(id);
    if (urls === undefined) this.#redirects.delete(id);
    else this.#redirects.set(id, urls);
    if (member === undefined) return;
    const wanted = urls ?? member.peerUrls;
    if (!this.#peers.has(id)) return this.#addPeer(id, wanted);
    if (this.#context.cloneGuard.blocks(wanted)) return;
    this.#peers.set(id, wanted);
    this.#context.link.updatePeer(id, wanted);
  }

  /** Called after a snapshot replaced the state. The connections to unchanged members stay. */
  replacePeers(): void {
    const { membership } = this.#context;
    for (const [id, urls] of this.#peers) {
      const wanted = membership.get(id) && (this.#redirects.get(id) ?? membership.get(id)?.peerUrls);
      if (wanted?.join() !== urls.join()) this.#removePeer(id);
    }
    this.#addPeers();
  }

  /** Called when a membership change is applied. */
  onChange(effect: MembershipEffect): void {
    const { localId, clusterId } = this.#context;
    const own = { "cluster-id": hexId(clusterId), "local-member-id": hexId(localId) };
    if (effect.kind === "removed") {
      this.#log.log("info", "removed member", { ...own, "removed-remote-peer-id": hexId(effect.id) });
      if (effect.id !== localId) this.#removePeer(effect.id);
      return;
    }
    const { member } = effect;
    this.#log.log("info", effectMessages[effect.kind], {
      ...own,
      "added-peer-id": hexId(member.id),
      "added-peer-peer-urls": [...member.peerUrls],
      "added-peer-is-learner": member.isLearner,
    });
    if (member.id === localId) return;
    if (effect.kind === "added") this.#addPeer(member.id, member.peerUrls);
    else if (effect.kind === "updated") this.redirect(member.id, undefined);
  }
}
