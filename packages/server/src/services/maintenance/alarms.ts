import {
  AlarmAction,
  type AlarmMember,
  AlarmType,
  encodeAlarmRequest,
  KvError,
  MaintenanceMethods,
} from "@quorate/api";
import type { Member, Proposer } from "@quorate/member";
import { parseVersion, RequestKind } from "@quorate/state";
import { refuse } from "../../auth/users.ts";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";

/**
 * Clients can activate alarms of any type for any member ID. Each status response lists all of them, so more would take
 * seconds.
 */
const alarmsMax = 1000;

/** @throws KvError for an alarm that would end the members of etcd 3.5 in this cluster. */
function checkType({ stateMachine }: Member, type: number): void {
  if (type === AlarmType.NOSPACE || type === AlarmType.CORRUPT) return;
  if ((parseVersion(stateMachine.membership.clusterVersion)?.minor ?? 0) >= 6) return;
  throw new KvError("notCapable", { explanation: `before version 3.6, a cluster has no alarm of type ${type}.` });
}

/** `etcdserverpb.Maintenance/Alarm`. */
export function registerAlarm(routes: ServiceRoutes, { member, headers, users }: CallContext): void {
  /** Activations of alarms that are not applied yet. */
  let activations = 0;
  const propose = async (request: Uint8Array, who: Proposer): Promise<readonly AlarmMember[]> => {
    const outcome = await member.whenProposed(RequestKind.alarm, request, who);
    return outcome.kind === "alarm" ? (outcome.response.alarms ?? []) : [];
  };
  const activate = async (type: number, request: Uint8Array, who: Proposer): Promise<readonly AlarmMember[]> => {
    if (type === AlarmType.NONE) {
      // This has no effect, but it would end members of etcd 3.4. A read needs a quorum in the same way.
      await propose(encodeAlarmRequest({ action: AlarmAction.GET }), who);
      return [];
    }
    checkType(member, type);
    if (member.stateMachine.alarms.size + activations >= alarmsMax) {
      throw new KvError("tooManyRequests", { explanation: `${alarmsMax} alarms are active; deactivate some of them.` });
    }
    activations += 1;
    return await propose(request, who).finally(() => {
      activations -= 1;
    });
  };
  routes.async(MaintenanceMethods.alarm, async ({ action, alarm }, { call, who: user }) => {
    const { message } = call;
    const who = { ...user, caller: call };
    if (action !== AlarmAction.GET) refuse(users.auth.checkAdmin(who));
    const alarms = await (action === AlarmAction.ACTIVATE ? activate(alarm, message, who) : propose(message, who));
    return { header: headers.now(), alarms: [...alarms] };
  });
}
