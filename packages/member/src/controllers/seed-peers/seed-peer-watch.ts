/**
 * A member with `quorate start` keeps asking its seed peers, because its stored members may be out of date.
 * It learns where they have moved, or that the cluster has gone on without it.
 */
import { hexId, isLoopbackUrl, type Job, type MemberId, noMember, LogThrottle } from "@quorate/base";
import { isUnlistedLoopback, loopbackAdvice } from "../../peer-rpc/reach.ts";
import { type ReportFromUrl, callersMax } from "../../peer-rpc/reports.ts";
import { fetchReport } from "../../peer-rpc/peer-discovery.ts";
import type { PeersPort } from "../../options.ts";
import type { MemberContext } from "../../context.ts";
import type { SelfStop } from "../../stop-reason.ts";
import { branchOutcomeOf } from "../../identity/split-brain/decide.ts";
import type { AddressChange } from "../addresses/address-change.ts";
import { decideOnSeedPeer } from "./decision.ts";

/** With a leader, a member asks at this interval, and only the seed peers that are no members. */
const idleIntervalMs = 10_000;

export class SeedPeerWatch {
  readonly #context: MemberContext;
  readonly #peers: PeersPort;
  readonly #addresses: Pick<AddressChange, "list">;
  readonly #onStop: (reason: SelfStop) => void;
  readonly #logThrottle: LogThrottle;
  /** For each member, the last process whose address was checked. */
  readonly #checked: Map<MemberId, string> = new Map();
  /** The URLs of the members that have asked this one since the last round. `--peers` may not have them. */
  #callers: readonly string[] = [];
  /** For each seed peer, the peer URLs of the member that has last answered there. */
  #answering: Map<string, readonly string[]> = new Map();
  readonly #job: Job;
  /** When the last round has ended. The pause after it depends on whether there is a leader now. */
  #sinceMs: number = Number.NEGATIVE_INFINITY;

  constructor(
    context: MemberContext,
    peers: PeersPort,
    addresses: Pick<AddressChange, "list">,
    onStop: (reason: SelfStop) => void,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#addresses = addresses;
    this.#onStop = onStop;
    this.#job = context.tasks.job();
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs());
    context.identity.setSeedPeers([]);
    addresses.list(context.options.name, context.options.advertisePeerUrls);
  }

  get #isLed(): boolean {
    const { lead, link, localId } = this.#context;
    return lead !== noMember && (lead === localId || link.activeSince(lead) > 0);
  }

  onAsked(from: readonly string[]): void {
    this.#callers = [...new Set([...this.#callers, ...from])].slice(-callersMax);
  }

  onTick(): void {
    const { clock, options } = this.#context;
    this.#listMoves();
    if (clock.nowMs() - this.#sinceMs < (this.#isLed ? idleIntervalMs : options.electionMs)) return;
    this.#job.run(() => this.#poll());
  }

  async #poll(): Promise<void> {
    const { clock, cloneGuard, rpc, membership, options, storage } = this.#context;
    const stored = [...membership.list(), ...storage.remotes].flatMap(({ peerUrls }) => peerUrls);
    const listed = await this.#peers.seedPeers();
    cloneGuard.onSeedPeers(listed);
    this.#answering = new Map(listed.map((url) => [url, this.#answering.get(url) ?? []]));
    this.#publishSeedPeers();
    const seedPeers = [...new Set([...listed, ...this.#callers])];
    this.#callers = [];
    // A request to a caller has no `from`. Otherwise the two members would call each other back for ever.
    const questionFor = (url: string) => ({
      confirm: true,
      from: listed.includes(url) ? options.advertisePeerUrls : [],
    });
    const urls = this.#isLed
      ? seedPeers.filter((url) => !stored.includes(url))
      : [...new Set([...seedPeers, ...stored])];
    await Promise.all(urls.map(async (url) => this.#take(await fetchReport(rpc, url, questionFor(url)))));
    this.#sinceMs = clock.nowMs();
    this.#warnOfLeftUrls();
    this.#warnOfLoopback(listed);
  }

  #publishSeedPeers(): void {
    this.#context.identity.setSeedPeers([...new Set([...this.#answering].flat(2))]);
  }

  #warnOfLeftUrls(): void {
    const { cloneGuard, logger } = this.#context;
    if (this.#isLed || cloneGuard.urls.length === 0 || !this.#logThrottle.passes("left")) return;
    logger.log(
      "warn",
      "this directory has started at another address, and calls only the members to which --peers leads",
      {
        "not-called": [...cloneGuard.urls],
        advice: "if this member has moved, add a member of its cluster to --peers",
      },
    );
  }

  #warnOfLoopback(listed: readonly string[]): void {
    const { logger, options } = this.#context;
    const urls = options.advertisePeerUrls;
    const isFound = [...this.#answering.values()].some((at) => at.length > 0) && listed.every(isLoopbackUrl);
    if (isFound || !urls.every((url) => isUnlistedLoopback(url, listed)) || !this.#logThrottle.passes("loopback"))
      return;
    logger.log("warn", "other machines cannot join this member", { advice: loopbackAdvice(urls.join()) });
  }

  /** Passes on the peer URLs of members that have moved, as their handshakes show them. */
  #listMoves(): void {
    const { identity, membership } = this.#context;
    for (const { id, name, peerUrls } of membership.list()) {
      const { handshake, hasConflict } = identity.peer(id);
      if (handshake === undefined || hasConflict || name === "" || this.#checked.get(id) === handshake.runId) continue;
      // This also ends the search at an address that the member has left again.
      if (handshake.peerUrls.join() !== peerUrls.join() || this.#checked.has(id))
        this.#addresses.list(name, handshake.peerUrls);
      this.#checked.set(id, handshake.runId);
    }
  }

  async #take(seedPeer: ReportFromUrl): Promise<void> {
    const { identity, cloneGuard, logger, membership } = this.#context;
    const own = await identity.handshake();
    if (own === undefined || seedPeer.kind !== "member") return;
    const { handshake, url } = seedPeer;
    if (this.#answering.has(url)) {
      this.#answering.set(url, handshake.peerUrls);
      this.#publishSeedPeers();
      cloneGuard.onConfirmingPeer(handshake);
    }
    if (identity.branches.onHandshake(handshake, seedPeer)) {
      // Tell the peer that it must join this branch. `BranchWatch` does not call such a peer, and a firewall may keep
      // the peer from asking here, so it would keep serving.
      if (branchOutcomeOf(handshake, own) === "joins")
        await fetchReport(this.#context.rpc, url, { against: own, met: [] });
      return;
    }
    switch (
      decideOnSeedPeer({ own, hasLeader: this.#isLed, seedPeer, hasRemovedIt: membership.isRemoved(handshake.id) })
    ) {
      case "none":
        return;
      case "greet":
        // Another process of this member may run where the seed peer expects it.
        this.onAsked(seedPeer.members.find(({ id }) => id === own.id)?.peerUrls ?? []);
        if (identity.peer(handshake.id).handshake?.runId !== handshake.runId)
          await identity.exchangeHandshakes([url], {}, handshake.id);
        return;
      case "ended":
        return this.#onStop({
          kind: "conflict",
          message: `${handshake.name} has a quorum without this member`,
          isFinal: true,
        });
      case "twin": {
        const message = `This member also runs at ${url}, with a copy of this data directory. This directory stays out from now on. To go on with it instead, stop the other process for good, and start this one once with --trust-copy. If both have served, each may have writes that the other lacks, so keep both directories.`;
        await this.#context.storage.identity.save({ refusedFor: url });
        return this.#onStop({ kind: "conflict", message, isFinal: false });
      }
      case "warn":
        if (!this.#logThrottle.passes(url)) return;
        logger.log("error", "a seed peer serves another cluster or timeline", {
          url,
          "remote-cluster-id": hexId(handshake.clusterId),
          advice:
            "if --peers is right, stop the branch that you do not want, and move its data directories away; its machines then join the other branch",
        });
    }
  }
}
