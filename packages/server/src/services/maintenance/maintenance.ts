import { encodeStatusResponse, KvError, MaintenanceMethods, type StatusResponse } from "@quorate/api";
import { AbortError, noMember } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";
import { statusAlarmText } from "../../status/alarm-text.ts";
import type { Serving } from "../health/serving.ts";

const int64Max = 2n ** 63n - 1n;

/**
 * Converts the value of a flag to a 64-bit integer. The largest values were rounded up when they were converted to
 * numbers.
 */
function toInt64(value: number): bigint {
  const exact = BigInt(value);
  return exact > int64Max ? int64Max : exact;
}

/** Returns the errors of a status response. */
function statusErrors(member: Member): string[] {
  const errors = member.lead === noMember ? ["etcdserver: no leader"] : [];
  for (const alarm of member.stateMachine.alarms.list()) errors.push(statusAlarmText(alarm));
  return errors;
}

/** Settings of the maintenance service. */
export interface MaintenanceOptions {
  readonly quotaBytes: number;
  /** Reports "not serving" during a defragmentation. Undefined if the feature gate is off. */
  readonly stoppedByDefrag: Serving | undefined;
}

/** `etcdserverpb.Maintenance`, except snapshots: members, database and hashes. */
export function registerMaintenance(
  routes: ServiceRoutes,
  { member, headers, metrics }: CallContext,
  { quotaBytes, stoppedByDefrag }: MaintenanceOptions,
): void {
  const quota = toInt64(quotaBytes);
  const status = (): StatusResponse => {
    const { backend } = member.storage;
    const { downgrade } = member.stateMachine;
    // Scripts compare the sizes before and after their writes.
    backend.commitPostponed();
    return {
      header: headers.now(),
      version: member.version,
      dbSize: backend.size(),
      leader: member.lead,
      raftIndex: member.committed,
      raftTerm: member.term,
      raftAppliedIndex: member.applied,
      errors: statusErrors(member),
      dbSizeInUse: backend.sizeInUse(),
      isLearner: member.isLearner && !member.isPendingVoter,
      storageVersion: member.stateMachine.appliedState.knownStorageVersion,
      dbSizeQuota: quota,
      downgradeInfo: { enabled: downgrade.isEnabled, targetVersion: downgrade.targetVersion },
    };
  };
  // Encodes before it returns, so that the time of many calls in one turn is noticed.
  routes.unary(MaintenanceMethods.status, (_request, call) => call.respond(encodeStatusResponse(status())));
  routes.async(MaintenanceMethods.moveLeader, async (request, { signal }) => {
    try {
      await member.settings.chooseLeader(request.targetId, signal);
    } catch (error) {
      if (error instanceof AbortError) throw new KvError("timeoutLeaderTransfer");
      throw error;
    }
    return {};
  });
  // The defragmentation continues if its caller disconnects: tools give up after 5 s, and a large database takes
  // longer.
  routes.async(MaintenanceMethods.defragment, async () => {
    const done = member.storage.defragmentation.run();
    await (stoppedByDefrag === undefined ? done : stoppedByDefrag.pauseDuring(done));
    return {};
  });
  routes.async(MaintenanceMethods.hash, async () => {
    const startedMs = performance.now();
    const hash = await member.storage.hash();
    metrics.onStorageHash(performance.now() - startedMs);
    return { header: headers.now(), hash };
  });
  routes.async(MaintenanceMethods.hashKV, async (request) => {
    const result = await metrics.timeHash(() => member.storage.hashKv(request.revision));
    return { header: headers.now(), ...result };
  });
}
