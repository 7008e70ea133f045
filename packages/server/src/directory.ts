import type { Logger, Scheduler } from "@quorate/base";
import type { ClusterDirectory, PromoteAnswer, RemoteCluster, RemoteVersions } from "@quorate/member";
import {
  callIdentity,
  type DialSettings,
  fetchMembers,
  fetchVersions,
  findRunning,
  LeaseQueries,
  postPromote,
  type QueryOptions,
  sameUrls,
} from "@quorate/peer";
import { etcdVersion } from "./flags/index.ts";

/** Time for which a host name that does not resolve is tried again. */
const resolveMs = 5000;

/** Sends queries to other members over their peer URLs. */
export function createDirectory(scheduler: Scheduler, logger: Logger, dial: DialSettings): ClusterDirectory {
  const options = (timeoutMs: number): QueryOptions => ({ timeoutMs, logger, ...dial });
  const leaseQueries = new LeaseQueries(dial);
  return {
    lease: async (urls, path, body, timeoutMs) => await leaseQueries.ask(urls, path, body, timeoutMs),
    identity: async (urls, body, timeoutMs) => await callIdentity(urls, body, options(timeoutMs)),
    members: async (urls, timeoutMs): Promise<RemoteCluster> =>
      await fetchMembers(urls, { ...options(timeoutMs), scheduler }),
    versions: async (urls, timeoutMs): Promise<RemoteVersions | undefined> =>
      await fetchVersions(urls, options(timeoutMs)),
    runsAs: async (urls, who, timeoutMs) =>
      (await findRunning(urls, { ...who, serverVersion: etcdVersion }, options(timeoutMs))) !== undefined,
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
