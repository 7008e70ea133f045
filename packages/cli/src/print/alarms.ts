import { type AlarmMember, alarmName, AlarmType } from "@quorate/api";

/** Formats an alarm like Go's protobuf library: without fields that are 0, and with a space after each field. */
export function alarmText({ memberId, alarm }: AlarmMember): string {
  const member = memberId === 0n ? "" : `memberID:${BigInt.asUintN(64, memberId)} `;
  return `${member}${alarm === AlarmType.NONE ? "" : `alarm:${alarmName(alarm)} `}`;
}
