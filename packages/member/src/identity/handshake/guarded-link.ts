import type { MemberId } from "@quorate/base";
import type { Message } from "@quorate/raft";
import type { OutgoingDatabase, PeerLink } from "../../options.ts";
import type { Handshakes } from "./handshakes.ts";

/** The transport, as the parts of a member see it: a fenced member is not connected, and another timeline gets nothing. */
export class GuardedLink implements PeerLink {
  /** Set once, before the member starts. */
  handshakes: Pick<Handshakes, "find" | "urls"> | undefined;
  /** The members with which this one is in conflict. Empty in a healthy cluster. */
  blocked: ReadonlySet<MemberId> = new Set();
  readonly transport: PeerLink;

  constructor(transport: PeerLink) {
    this.transport = transport;
  }

  addPeer(id: MemberId, urls: readonly string[]): void {
    if (this.handshakes?.urls.has(id) === false) this.handshakes.urls.set(id, urls);
    this.transport.addPeer(id, urls);
  }

  updatePeer(id: MemberId, urls: readonly string[]): void {
    if (this.handshakes?.urls.has(id) === true) this.handshakes.urls.set(id, urls);
    this.transport.updatePeer(id, urls);
  }

  removePeer(id: MemberId): void {
    this.handshakes?.urls.delete(id);
    this.transport.removePeer(id);
  }

  send(messages: readonly Message[]): void {
    const { blocked } = this;
    this.transport.send(blocked.size === 0 ? messages : messages.filter(({ to }) => !blocked.has(to)));
  }

  /** Raft sends snapshots only to members whose responses it gets, and the receiver checks the sender too. */
  sendSnapshot(message: Message, database: OutgoingDatabase): void {
    this.transport.sendSnapshot(message, database);
  }

  dialError(id: MemberId): string | undefined {
    return this.transport.dialError?.(id);
  }

  isReachedBy(id: MemberId): boolean {
    return this.transport.isReachedBy?.(id) ?? true;
  }

  activeSince(id: MemberId): number {
    return this.handshakes?.find(id)?.isFenced === true ? 0 : this.transport.activeSince(id);
  }
}
