import { encodeRangeRequest } from "@quorate/api";
import { type LogFields, noMember, toMemberId } from "@quorate/base";
import { Metadata, type ServerCall } from "@quorate/grpc";
import { expect, test, vi } from "vitest";
import { ApplyMetrics } from "../metrics/applies.ts";
import { RequestMetrics } from "../metrics/requests.ts";
import { ServedMember } from "../testing/served-member.ts";
import { type CallContext, frontRefusal } from "./calls.ts";
import { alarmText } from "../services/maintenance/alarms.ts";

const range = "/etcdserverpb.KV/Range";

function refusal(member: { isLearner?: boolean; lead?: bigint }, metadata: Record<string, string>): string | undefined {
  const context = {
    member: { isLearner: false, lead: toMemberId(1n), ...member },
    metrics: new RequestMetrics(new ApplyMetrics(100)),
  } as unknown as CallContext;
  const call = { path: range, metadata: new Metadata() };
  for (const [name, value] of Object.entries(metadata)) call.metadata.add(name, value);
  return frontRefusal(context, call as unknown as ServerCall)?.code;
}

test("a call whose client version is not UTF-8 is refused, after the refusals of a learner", () => {
  expect(refusal({}, { "client-api-version": "3.6" })).toBeUndefined();
  expect(refusal({}, { "client-api-version": "\xc3\xa9" })).toBeUndefined();
  expect(refusal({}, { "client-api-version": "\xff" })).toBe("invalidClientApiVersion");
  expect(refusal({ lead: noMember }, { "client-api-version": "\xff", hasleader: "true" })).toBe(
    "invalidClientApiVersion",
  );
  expect(refusal({ isLearner: true }, { "client-api-version": "\xff" })).toBe("notSupportedForLearner");
  expect(refusal({ lead: noMember }, { hasleader: "true" })).toBe("noLeader");
  expect(refusal({ lead: noMember }, { hasleader: "TRUE" })).toBeUndefined();
});

test("a RangeError of a handler is logged as an internal error with its stack, and a malformed request is not", async () => {
  const errors: (LogFields | undefined)[] = [];
  const served = await ServedMember.start([], {
    log: (level, _message, fields) => void (level === "error" && errors.push(fields)),
  });
  await expect(served.call(range, Uint8Array.of(0x0a, 0x7f))).rejects.toThrow(/^grpc: error unmarshalling request: /);
  expect(errors).toEqual([]);
  vi.spyOn(served.member.machine.kv, "range").mockImplementation(() => {
    throw new RangeError("Invalid array length");
  });
  const request = encodeRangeRequest({ key: Uint8Array.of(1), serializable: true });
  await expect(served.call(range, request)).rejects.toThrow(/^Invalid array length$/);
  const stacktrace: unknown = expect.stringContaining("calls.test.ts");
  expect(errors).toEqual([{ method: range, error: "RangeError: Invalid array length", stacktrace }]);
});

test("the text of an alarm leaves out member 0, and has the number of an unknown type", () => {
  expect(alarmText({ memberId: toMemberId(5n), alarm: 1 })).toBe("memberID:5 alarm:NOSPACE ");
  expect(alarmText({ memberId: noMember, alarm: 2 })).toBe("alarm:CORRUPT ");
  expect(alarmText({ memberId: toMemberId(5n), alarm: 7 })).toBe("memberID:5 alarm:7 ");
});
