import {
  decodeDefragmentRequest,
  decodeHashKVRequest,
  decodeHashRequest,
  decodeMoveLeaderRequest,
  decodeStatusRequest,
  encodeDefragmentResponse,
  encodeHashKVResponse,
  encodeHashResponse,
  encodeMoveLeaderResponse,
  encodeStatusResponse,
  KvError,
  MaintenanceMethods,
} from "@quorate/api";
import { AbortError, noMember } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { RequestMetrics } from "../../metrics/requests.ts";
import { alarmText, registerAlarm } from "./alarms.ts";
import { type CallContext, type Methods, unaryAsync } from "../../calls/calls.ts";
import type { Headers } from "../../calls/header.ts";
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
  for (const alarm of member.machine.alarms.list()) errors.push(alarmText(alarm));
  return errors;
}

/** Hashes the rows up to a revision and measures the time. */
export async function timedHash(
  member: Member,
  metrics: RequestMetrics,
  revision: number,
): Promise<Awaited<ReturnType<Member["storage"]["hashKv"]>>> {
  const startedMs = performance.now();
  const hash = await member.storage.hashKv(revision);
  metrics.onHash(performance.now() - startedMs);
  return hash;
}

/** Settings of the maintenance service. */
export interface MaintenanceOptions {
  readonly quotaBytes: number;
  /** Reports "not serving" during a defragmentation. Undefined if the feature gate is off. */
  readonly stoppedByDefrag: Serving | undefined;
}

/** `etcdserverpb.Maintenance`, except snapshots: members, database and hashes. */
export function registerMaintenance(
  server: Methods,
  context: CallContext,
  headers: Headers,
  { quotaBytes, stoppedByDefrag }: MaintenanceOptions,
): void {
  const { member } = context;
  const quota = toInt64(quotaBytes);
  const status = (): Uint8Array => {
    const { backend } = member.storage;
    const { downgrade } = member.machine;
    return encodeStatusResponse({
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
      storageVersion: member.machine.appliedState.knownStorageVersion,
      dbSizeQuota: quota,
      downgradeInfo: { enabled: downgrade.isEnabled, targetVersion: downgrade.targetVersion },
    });
  };
  // Works before it returns, so that many calls in one turn are noticed.
  unaryAsync(server, context, MaintenanceMethods.status, decodeStatusRequest, () => Promise.resolve(status()));
  unaryAsync(server, context, MaintenanceMethods.moveLeader, decodeMoveLeaderRequest, async (request, signal) => {
    try {
      await member.leadership.moveTo(request.targetId, signal);
    } catch (error) {
      if (error instanceof AbortError) throw new KvError("timeoutLeaderTransfer");
      throw error;
    }
    return encodeMoveLeaderResponse({});
  });
  // The defragmentation continues if its caller disconnects: tools give up after 5 s, and a large database takes
  // longer.
  unaryAsync(server, context, MaintenanceMethods.defragment, decodeDefragmentRequest, async () => {
    const done = member.storage.defragmentation.run();
    await (stoppedByDefrag === undefined ? done : stoppedByDefrag.pauseDuring(done));
    return encodeDefragmentResponse({});
  });
  registerAlarm(server, context, headers);
  unaryAsync(server, context, MaintenanceMethods.hash, decodeHashRequest, async () => {
    const startedMs = performance.now();
    const hash = await member.storage.hash();
    context.metrics.onStorageHash(performance.now() - startedMs);
    return encodeHashResponse({ header: headers.now(), hash });
  });
  unaryAsync(server, context, MaintenanceMethods.hashKV, decodeHashKVRequest, async (request) => {
    const result = await timedHash(member, context.metrics, request.revision);
    return encodeHashKVResponse({ header: headers.now(), ...result });
  });
}
