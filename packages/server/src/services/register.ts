import { type ResponseLimiter, type CallServer, type Random, writeWindowBytes } from "@quorate/base";
import { Routes, FairWriteQueue } from "@quorate/calls";
import { LockQueue } from "@quorate/locks";
import type { ServerConfig } from "@quorate/config";
import { OpenAccess } from "../auth/open-access.ts";
import type { Passwords } from "../auth/passwords.ts";
import { admit } from "../calls/admit.ts";
import type { CallContext } from "../calls/context.ts";
import { electionWait } from "../calls/election-wait.ts";
import { Headers } from "../calls/header.ts";
import { OpenStreams } from "../calls/open-streams.ts";
import { Quota } from "../calls/quota.ts";
import { Redirects } from "../calls/redirects.ts";
import { registerAuth } from "./auth.ts";
import { registerAuthors } from "./authors.ts";
import { registerHealth } from "./health/health.ts";
import { Serving } from "./health/serving.ts";
import { KvService } from "./kv/kv.ts";
import { registerRangeStream } from "./kv/range-stream.ts";
import { registerLease } from "./lease.ts";
import { registerElection } from "./locks/election.ts";
import { registerLock } from "./locks/lock.ts";
import { registerAlarm } from "./maintenance/alarms.ts";
import { registerDowngrade } from "./maintenance/downgrade.ts";
import { registerMaintenance } from "./maintenance/maintenance.ts";
import { registerSnapshot } from "./maintenance/snapshot.ts";
import { registerCluster } from "./members/cluster.ts";
import { registerMembership, type StatusSources } from "./members/membership.ts";
import { registerTraffic } from "./traffic-samples.ts";
import { registerTrust } from "./trust.ts";
import { watchOptions } from "./watch/watch-options.ts";
import { registerWatch } from "./watch/watch.ts";

/** What the services need of their server. */
export interface ServiceParts
  extends Omit<CallContext, "access" | "headers" | "quota" | "redirects" | "streams" | "writeQueue" | "whenElected">,
    StatusSources {
  readonly config: ServerConfig;
  readonly random: Random;
  readonly answers: ResponseLimiter;
  readonly passwords: Passwords;
}

/**
 * Registers all services for clients.
 *
 * @returns the streaming calls. Close them when the server closes.
 */
export function registerServices(servers: readonly CallServer[], parts: ServiceParts): OpenStreams {
  const { member, config } = parts;
  const access = new OpenAccess(member, parts.users, (error) => parts.onFatal?.(error));
  const streams = new OpenStreams(member, parts, access);
  const context: CallContext = {
    ...parts,
    access,
    headers: new Headers(member),
    quota: new Quota(member),
    streams,
    redirects: new Redirects(member, streams, parts.logger),
    writeQueue: new FairWriteQueue(parts.scheduler, writeWindowBytes(parts.member.options.memory)),
    whenElected: electionWait(member),
  };
  member.storage.events.onQuotaExceeded = () => context.quota.raiseNoSpace();
  const routes = new Routes(servers, context, (call, method) => admit(context, call, method));
  const serving = new Serving();
  const contest = new LockQueue(member, context);
  new KvService(context, parts.answers).register(routes);
  registerWatch(routes, context, parts, watchOptions(config));
  registerLease(routes, context);
  registerAuth(routes, context, parts.passwords);
  registerRangeStream(routes, context);
  registerCluster(routes, context);
  registerMembership(routes, context, parts);
  registerTrust(routes, parts.ring);
  registerMaintenance(routes, context, {
    quotaBytes: config.quotaBackendBytes,
    stoppedByDefrag: config.featureGates.StopGRPCServiceOnDefrag ? serving : undefined,
  });
  registerTraffic(routes, context);
  registerAuthors(routes, context);
  registerAlarm(routes, context);
  registerDowngrade(routes, context);
  registerSnapshot(routes, context);
  registerHealth(routes, context, serving);
  registerLock(routes, context, contest);
  registerElection(routes, context, contest);
  return streams;
}
