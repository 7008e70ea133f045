import type { Random } from "@quorate/base";
import type { AnswerMemory } from "@quorate/grpc";
import type { ServerConfig } from "../flags/index.ts";
import type { StatusMonitor } from "../status/monitor.ts";
import type { CallContext, Methods } from "../calls/calls.ts";
import { registerCluster } from "./members/cluster.ts";
import { Contest } from "./contest.ts";
import { registerDowngrade } from "./maintenance/downgrade.ts";
import { registerElection } from "./locks/election.ts";
import { afterEarlyElection } from "../calls/election-wait.ts";
import { Headers } from "../calls/header.ts";
import { registerHealth } from "./health/health.ts";
import { KvService } from "./kv/kv.ts";
import { registerLease } from "./lease.ts";
import { registerLock } from "./locks/lock.ts";
import { registerMaintenance } from "./maintenance/maintenance.ts";
import { registerMembership } from "./members/membership.ts";
import { OpenStreams } from "../calls/open-streams.ts";
import { Serving } from "./health/serving.ts";
import { registerSnapshot } from "./maintenance/snapshot.ts";
import { registerWatch } from "./watch/watch.ts";
import { watchOptions } from "./watch/watch-options.ts";

/** What the services need in addition to the context of their calls. */
export interface ServiceParts {
  readonly config: ServerConfig;
  readonly random: Random;
  readonly answers: AnswerMemory;
  readonly status: StatusMonitor;
}

/**
 * Registers all services for clients.
 *
 * @returns the streaming calls. Close them when the server closes.
 */
export function registerServices(
  methods: Methods,
  context: CallContext,
  { config, random, answers, status }: ServiceParts,
): OpenStreams {
  const { member, clock } = context;
  const server = afterEarlyElection(methods, context);
  const headers = new Headers(member);
  const kv = new KvService(context, headers, answers);
  kv.register(server);
  member.storage.events.onQuotaExceeded = () => kv.raiseNoSpace();
  registerCluster(server, context, headers);
  const serving = new Serving();
  registerMaintenance(server, context, headers, {
    quotaBytes: config.quotaBackendBytes,
    stoppedByDefrag: config.featureGates.StopGRPCServiceOnDefrag ? serving : undefined,
  });
  registerDowngrade(server, context, headers);
  registerSnapshot(server, context);
  const streams = new OpenStreams(member, clock);
  registerMembership(methods, context, status, streams);
  registerHealth(server, context, serving, streams);
  registerWatch(server, context, headers, streams, random, watchOptions(config));
  registerLease(server, context, headers, kv, streams);
  const contest = new Contest(context, kv, streams);
  registerLock(server, context, headers, contest);
  registerElection(server, context, headers, contest, streams);
  return streams;
}
