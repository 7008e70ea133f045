import { AlarmAction, decodeAlarmResponse, encodeAlarmRequest, MaintenanceMethods } from "@quorate/api";
import { toMemberId } from "@quorate/base";
import { expect, test } from "vitest";
import { ServedMember } from "../../testing/served-member.ts";

test("clients cannot activate more than 1,000 alarms, because each status response lists all of them", async () => {
  const served = await ServedMember.start();
  const call = (action: number, member: number): Promise<Uint8Array> => {
    const request = encodeAlarmRequest({ action, memberId: toMemberId(BigInt(member)), alarm: 7 });
    return served.call(MaintenanceMethods.alarm, request);
  };
  await Promise.all(Array.from({ length: 1000 }, (_, i) => call(AlarmAction.ACTIVATE, i + 1)));
  await expect(call(AlarmAction.ACTIVATE, 5000)).rejects.toThrow("etcdserver: too many requests");
  expect(decodeAlarmResponse(await call(AlarmAction.GET, 0)).alarms).toHaveLength(1000);
  await call(AlarmAction.DEACTIVATE, 7);
  await call(AlarmAction.ACTIVATE, 5000);
});
