import type { Call, Clock, Scheduler } from "@quorate/base";
import type { FailContext, Routes, FairWriteQueue } from "@quorate/calls";
import type { ClusterKeyCheck } from "@quorate/machine";
import type { Member } from "@quorate/member";
import type { Requester } from "@quorate/state";
import type { AuditLog } from "../audit/audit-log.ts";
import type { OpenAccess } from "../auth/open-access.ts";
import type { Users } from "../auth/users.ts";
import type { FileLoss } from "../disk/file-loss.ts";
import type { RequestMetrics } from "../metrics/requests.ts";
import type { Traffic } from "../traffic/traffic.ts";
import type { Headers } from "./header.ts";
import type { OpenStreams } from "./open-streams.ts";
import type { Quota } from "./quota.ts";
import type { Redirects } from "./redirects.ts";
import type { Refusals } from "./refusals/refusals.ts";

/** What all calls of clients share. */
export interface CallContext extends FailContext {
  readonly member: Member;
  readonly clusterKeyCheck?: Pick<ClusterKeyCheck, "reason">;
  readonly fileLoss?: FileLoss;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly metrics: RequestMetrics;
  readonly refusals: Refusals;
  readonly redirects: Redirects;
  readonly users: Users;
  readonly access: OpenAccess;
  whenElected(): Promise<void>;
  readonly headers: Headers;
  readonly writeQueue: FairWriteQueue;
  readonly traffic: Traffic;
  /** Undefined without `--audit-log`. */
  readonly audit?: AuditLog | undefined;
  readonly quota: Quota;
  readonly streams: OpenStreams;
  readonly onWrite?: ((call: Call) => void) | undefined;
}

/** Where the services of a member register their handlers. */
export type ServiceRoutes = Routes<Requester>;
