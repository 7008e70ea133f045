/** Active alarms, as the status commands read and name them. */
import { toMemberId } from "@quorate/base";
import { type AlarmMember, AlarmType, type StatusResponse } from "./gen/rpc.gen.ts";

/** Returns the name of an alarm type, or its number if it is unknown. */
export function alarmName(type: number): string {
  return Object.entries(AlarmType).find(([, number]) => number === type)?.[0] ?? String(type);
}

/** Clients can also raise alarms of unknown types, which have no effect. */
export const stopsWrites = ({ alarm }: AlarmMember): boolean =>
  alarm === AlarmType.NOSPACE || alarm === AlarmType.CORRUPT;

/** Returns `known`, and the alarms that etcd's status lists as texts. Each appears once. */
export function alarmsOfStatuses(
  statuses: readonly Pick<StatusResponse, "errors">[],
  known: readonly AlarmMember[] = [],
): AlarmMember[] {
  const listed = statuses
    .flatMap(({ errors }) => errors)
    .flatMap((text) => {
      const name = /alarm:\s*(\w+)/.exec(text)?.[1];
      if (name !== "NOSPACE" && name !== "CORRUPT") return [];
      return {
        memberId: toMemberId(BigInt.asUintN(64, BigInt(/memberID:\s*(\d+)/.exec(text)?.[1] ?? 0))),
        alarm: AlarmType[name],
      };
    });
  return [...new Map([...known, ...listed].map((one) => [`${one.memberId} ${one.alarm}`, one])).values()];
}
