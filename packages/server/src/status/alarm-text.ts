import { type AlarmMember, AlarmType } from "@quorate/api";
import { noMember } from "@quorate/base";

/** Returns the name of an alarm type, as in `/health`. */
export function healthAlarmName(type: number): string {
  return type === AlarmType.NOSPACE ? "NOSPACE" : type === AlarmType.CORRUPT ? "CORRUPT" : "UNKNOWN";
}

/** Formats an alarm as protobuf does: without member 0, and with the number of an unknown type. */
export function statusAlarmText({ memberId, alarm }: AlarmMember): string {
  const name = alarm === AlarmType.NOSPACE || alarm === AlarmType.CORRUPT ? healthAlarmName(alarm) : String(alarm);
  return `${memberId === noMember ? "" : `memberID:${memberId} `}alarm:${name} `;
}
