import {
  AlarmAction,
  type AlarmMember,
  AlarmType,
  decodeAlarmRequest,
  encodeAlarmRequest,
  encodeAlarmResponse,
  KvError,
  MaintenanceMethods,
} from "@quorate/api";
import { noMember } from "@quorate/base";
import type { Member } from "@quorate/member";
import { parseVersion, RequestKind } from "@quorate/state";
import { type CallContext, type Methods, proposed, unaryAsync } from "../../calls/calls.ts";
import type { Headers } from "../../calls/header.ts";

/** Returns the name of an alarm type, as in `/health`. */
export function alarmName(type: number): string {
  return type === AlarmType.NOSPACE ? "NOSPACE" : type === AlarmType.CORRUPT ? "CORRUPT" : "UNKNOWN";
}

/** Formats an alarm as protobuf does: without member 0, and with the number of an unknown type. */
export function alarmText({ memberId, alarm }: AlarmMember): string {
  const name = alarm === AlarmType.NOSPACE || alarm === AlarmType.CORRUPT ? alarmName(alarm) : String(alarm);
  return `${memberId === noMember ? "" : `memberID:${memberId} `}alarm:${name} `;
}

/**
 * Clients can activate alarms of any type for any member ID. Each status response lists all of them, so more would take
 * seconds.
 */
const alarmsMax = 1000;

/** @throws KvError for an alarm that would end the members of etcd 3.5 in this cluster. */
function checkType({ machine }: Member, type: number): void {
  if (type === AlarmType.NOSPACE || type === AlarmType.CORRUPT) return;
  if ((parseVersion(machine.membership.clusterVersion)?.minor ?? 0) >= 6) return;
  throw new KvError("notCapable", { explanation: `before version 3.6, a cluster has no alarm of type ${type}.` });
}

/** `etcdserverpb.Maintenance/Alarm`. */
export function registerAlarm(server: Methods, context: CallContext, headers: Headers): void {
  const { member } = context;
  /** Activations of alarms that are not applied yet. */
  let activations = 0;
  const propose = async (request: Uint8Array): Promise<readonly AlarmMember[]> => {
    const outcome = await proposed(member, RequestKind.alarm, request);
    return outcome.kind === "alarm" ? (outcome.response.alarms ?? []) : [];
  };
  const activate = async (type: number, request: Uint8Array): Promise<readonly AlarmMember[]> => {
    if (type === AlarmType.NONE) {
      // This has no effect, but it would end members of etcd 3.4. A read needs a quorum in the same way.
      await propose(encodeAlarmRequest({ action: AlarmAction.GET }));
      return [];
    }
    checkType(member, type);
    if (member.machine.alarms.size + activations >= alarmsMax) {
      throw new KvError("tooManyRequests", { explanation: `${alarmsMax} alarms are active; deactivate some of them.` });
    }
    activations += 1;
    return await propose(request).finally(() => {
      activations -= 1;
    });
  };
  unaryAsync(
    server,
    context,
    MaintenanceMethods.alarm,
    decodeAlarmRequest,
    async ({ action, alarm }, _signal, call) => {
      const alarms = await (action === AlarmAction.ACTIVATE ? activate(alarm, call.message) : propose(call.message));
      return encodeAlarmResponse({ header: headers.now(), alarms: [...alarms] });
    },
  );
}
