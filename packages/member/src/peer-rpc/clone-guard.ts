/**
 * Keeps a clone from calling the cluster of its original. A directory that starts at another address has moved, or is a
 * clone, and only its `--peers` tell which. So with `quorate start`, it calls no stored URL until its own seed peers
 * lead there. A set of clones finds only itself.
 *
 * The barred URLs are stored, because a clone that has recorded its address no longer looks moved.
 */
import type { Storage } from "@quorate/datadir";
import type { Handshake } from "./handshake.ts";

const addressOf = (url: string): string => url.replace(/^\w+:/, "");
const overlap = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((url) => b.map(addressOf).includes(addressOf(url)));

export class CloneGuard {
  /** Called when URLs may be called again. */
  onFreed: () => void = () => undefined;
  readonly #storage: Storage;
  readonly #fail: (error: unknown) => void;

  /** @param hasPeers whether the command is `quorate start`. */
  constructor(storage: Storage, hasPeers: boolean, fail: (error: unknown) => void) {
    this.#storage = storage;
    this.#fail = fail;
    const { advertisePeerUrls } = storage.options;
    const stored = storage.logged.members.find(({ id }) => id === storage.memberId)?.peerUrls;
    if (hasPeers && stored !== undefined && !overlap(stored, advertisePeerUrls))
      this.#set(this.#stored().filter((url) => !advertisePeerUrls.includes(url)));
    else if (!hasPeers || overlap(this.urls, advertisePeerUrls)) this.#set([]);
  }

  get urls(): readonly string[] {
    return this.#storage.identity.record.leftUrls ?? [];
  }

  blocks(urls: readonly string[]): boolean {
    return urls.some((url) => this.urls.includes(url));
  }

  /** The URLs of the members. Until the log of the start is applied, those in the log count too. */
  #stored(): string[] {
    const { initial, logged, stateMachine } = this.#storage;
    const isBehind = stateMachine.appliedState.index < (initial.entries.at(-1)?.index ?? 0);
    const members = [...stateMachine.membership.list(), ...(isBehind ? logged.members : [])];
    return [...new Set(members.flatMap(({ peerUrls }) => peerUrls))];
  }

  #set(leftUrls: readonly string[]): void {
    if (leftUrls.join() === this.urls.join()) return;
    this.#storage.identity.save({ leftUrls }).catch(this.#fail);
    this.onFreed();
  }

  /** Allows all stored URLs again if `--peers` names one of the barred ones. */
  onSeedPeers(seedPeers: readonly string[]): void {
    this.#set(overlap(seedPeers, this.urls) ? [] : this.urls.filter((url) => this.#stored().includes(url)));
  }

  /** Allows the URLs that a peer calls. The peer must be a seed peer, or expect this member at its new address. */
  onConfirmingPeer({ clusterId, branch }: Handshake): void {
    if (clusterId !== this.#storage.clusterId) return;
    const called = branch.members.flatMap(({ peerUrls }) => peerUrls);
    this.#set(this.urls.filter((url) => !called.includes(url) || branch.leftUrls.includes(url)));
  }
}
