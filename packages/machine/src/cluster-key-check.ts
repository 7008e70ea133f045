/** Keeps a machine from serving while its copy of the cluster key accepts credentials that the cluster refuses. */
import { type MemberId, LogThrottle, sleepOn } from "@quorate/base";
import { type ReportFromUrl, type KeyTrust, type MemberOptions, type MemberPorts, ofKind } from "@quorate/member";
import type { Storage } from "@quorate/datadir";
import { type StartPorts, startPortsOf } from "./start-ports.ts";

const pauseMs = 1000;
const warnMs = 10_000;

export interface OutdatedKey {
  readonly kind: "newer-key";
  /** The name of a member with a newer file. */
  readonly member: string;
  /** A revocation that this machine's key lacks. Undefined if that member has dropped a generation instead. */
  readonly revocation: string | undefined;
}

export function findOutdatedKey(own: KeyTrust, reports: readonly ReportFromUrl[]): OutdatedKey | undefined {
  const known = new Set(own.flatMap(({ revocations }) => revocations));
  for (const { handshake, trust = [] } of ofKind(reports, "member")) {
    const shared = trust.findIndex((theirs) => own.some(({ fingerprint }) => fingerprint === theirs.fingerprint));
    if (shared < 0) continue;
    const needed = trust.slice(shared).flatMap(({ revocations }) => revocations);
    const revocation = needed.find((one) => !known.has(one));
    const hasDropped = trust[0]?.fingerprint === own[1]?.fingerprint;
    if (revocation !== undefined || hasDropped) return { kind: "newer-key", member: handshake.name, revocation };
  }
  return undefined;
}

export function outdatedKeyText({ clusterKey }: MemberOptions, { member, revocation }: OutdatedKey): string {
  const fault =
    revocation === undefined ? "trusts a generation that was dropped" : `lacks the revocation of ${revocation}`;
  return `The cluster key of this machine is outdated: it ${fault}. Copy the file in --cluster-key of the member ${member} to ${clusterKey?.file} on this machine.`;
}

/**
 * Makes a member with data refuse clients while a majority of the voters has a newer key file. So one stray file cannot
 * stop the service. The member always takes part in Raft, because its vote may be needed at any time.
 */
export class ClusterKeyCheck {
  /** Why the member must refuse clients, as of the last look. */
  reason: string | undefined;
  readonly #options: MemberOptions;
  readonly #ports: StartPorts;
  readonly #storage: Storage;
  /** The voters at this member's start. The list is fixed, so that their removal does not end a refusal. */
  readonly #voters: readonly MemberId[];
  /** The last report from each URL. It still counts after that member has stopped answering. */
  readonly #reports: Map<string, ReportFromUrl> = new Map();

  constructor(options: MemberOptions, ports: MemberPorts, storage: Storage) {
    this.#options = options;
    this.#ports = startPortsOf(options, ports);
    this.#storage = storage;
    this.#voters = storage.logged.members.flatMap(({ id, isLearner }) => (isLearner ? [] : id));
  }

  /** Compares the key with those of the other members. */
  async poll(): Promise<void> {
    const { clusterKey } = this.#options;
    if (clusterKey === undefined) return;
    const { memberId, logged, stateMachine } = this.#storage;
    const known = [...logged.members, ...stateMachine.membership.list()];
    const urls = new Set(known.flatMap(({ id, peerUrls }) => (id === memberId ? [] : peerUrls)));
    await Promise.all([...urls].map((url) => this.#poll(url)));
    const members = ofKind([...this.#reports.values()], "member");
    const reportsOf = (id: MemberId): ReportFromUrl[] => members.filter(({ handshake }) => handshake.id === id);
    const newer = this.#voters.flatMap((id) => findOutdatedKey(clusterKey.trust(), reportsOf(id)) ?? []);
    const outdated = 2 * newer.length > this.#voters.length ? newer[0] : undefined;
    this.reason = outdated && outdatedKeyText(this.#options, outdated);
  }

  async #poll(url: string): Promise<void> {
    const result = await this.#ports.rpc.call([url], "report", { trust: true });
    if (result.kind !== "answer" || result.value.kind !== "member") return;
    if (result.value.handshake.clusterId === this.#storage.clusterId) this.#reports.set(url, { ...result.value, url });
  }

  /** Resolves when the member may serve clients, or has stopped. */
  async whenCurrent(hasStopped: () => boolean): Promise<void> {
    const { clock, logger } = this.#ports;
    const logThrottle = new LogThrottle(() => clock.nowMs(), warnMs);
    while (this.reason !== undefined) {
      if (logThrottle.passes("outdated"))
        logger.log("warn", "this member waits for a newer cluster key", { reason: this.reason });
      await sleepOn(clock, pauseMs);
      if (hasStopped()) return;
      await this.poll();
    }
  }
}
