/** Keeps a machine from serving while its copy of the cluster key accepts credentials that the cluster refuses. */
import { type MemberId, sleepOn } from "@quorate/base";
import { type At, ofKind } from "../asking/reports.ts";
import type { Storage } from "../data-dir/storage.ts";
import type { KeyTrust, MemberOptions, MemberPorts } from "../options.ts";
import { startPortsOf } from "./start-ports.ts";

const pauseMs = 1000;
const roundsPerWarning = 10;

export interface OutdatedKey {
  readonly kind: "newer-key";
  /** The name of a member with a newer file. */
  readonly member: string;
  /** One that is missing. Undefined if that member has dropped a generation instead. */
  readonly revocation: string | undefined;
}

export function findOutdatedKey(own: KeyTrust, reports: readonly At[]): OutdatedKey | undefined {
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

/** For a member that has its data. It waits only if a majority of the voters has a newer file: they do not need its vote. */
export async function awaitCurrentKey(
  options: MemberOptions,
  ports: MemberPorts,
  { memberId, clusterId, machine: { membership } }: Storage,
): Promise<void> {
  if (options.clusterKey === undefined) return;
  const { clock, logger, machines } = startPortsOf(options, ports);
  const urls = membership.list().flatMap(({ id, peerUrls }) => (id === memberId ? [] : peerUrls));
  const { voters } = membership.confState();
  // The last report of a member counts also after it has fallen silent.
  const reports = new Map<string, At>();
  const ask = async (url: string): Promise<void> => {
    const result = await machines.ask([url], "report", { trust: true });
    if (result.kind === "answer" && result.value.kind === "member" && result.value.handshake.clusterId === clusterId)
      reports.set(url, { ...result.value, url });
  };
  for (let round = 0; ; round++) {
    await Promise.all(urls.map(ask));
    const own = options.clusterKey.trust();
    const members = ofKind([...reports.values()], "member");
    const reportsOf = (id: MemberId): At[] => members.filter(({ handshake }) => handshake.id === id);
    const newer = voters.flatMap((id) => findOutdatedKey(own, reportsOf(id)) ?? []);
    const [outdated] = newer;
    if (outdated === undefined || 2 * newer.length <= voters.length) return;
    if (round % roundsPerWarning === 0)
      logger.log("warn", "this member waits for a newer cluster key", { reason: outdatedKeyText(options, outdated) });
    await sleepOn(clock, pauseMs);
  }
}
