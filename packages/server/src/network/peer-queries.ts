import type { Logger, Scheduler } from "@quorate/base";
import type { PeerRpcPort, PromoteAnswer } from "@quorate/member";
import {
  callIdentity,
  type DialSettings,
  fetchMembers,
  fetchVersions,
  findRunning,
  keptConnections,
  LeaseQueries,
  postPromote,
  type QueryOptions,
  sameUrls,
} from "@quorate/peer";
import { etcdVersion } from "@quorate/config";

/** Time for which a host name that does not resolve is tried again. */
const resolveMs = 5000;

/** Sends queries to other members over their peer URLs. */
export function createPeerQueries(scheduler: Scheduler, logger: Logger, dial: DialSettings): PeerRpcPort {
  const options = (timeoutMs: number): QueryOptions => ({ timeoutMs, logger, ...dial });
  const leaseQueries = new LeaseQueries(dial);
  const kept = keptConnections(dial);
  return {
    lease: async (urls, path, body, timeoutMs) => await leaseQueries.ask(urls, path, body, timeoutMs),
    identity: (urls, body, timeoutMs, over, member) =>
      callIdentity(urls, body, { ...options(timeoutMs), ...(over === "kept" && { kept }) }, member),
    members: (urls, timeoutMs) => fetchMembers(urls, { ...options(timeoutMs), kept, scheduler }),
    versions: (urls, timeoutMs) => fetchVersions(urls, { ...options(timeoutMs), kept }),
    runsAs: (urls, who, timeoutMs) => findRunning(urls, { ...who, serverVersion: etcdVersion }, options(timeoutMs)),
    sameUrls: async (a, b) => await sameUrls(a, b, { clock: scheduler.clock, timeoutMs: resolveMs }),
    promote: async (urls, id, timeoutMs, token): Promise<PromoteAnswer> => {
      const answer = await postPromote(urls, id, {
        ...options(timeoutMs),
        ...(token !== undefined && { authorization: token }),
      });
      if (answer === undefined) throw new Error(`no answer from ${urls.join(",")}`);
      return answer;
    },
  };
}
