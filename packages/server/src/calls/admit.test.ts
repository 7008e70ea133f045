import {
  AuthMethods,
  AuthorsMethods,
  encodeRangeRequest,
  KvError,
  MaintenanceMethods,
  MembershipMethods,
  TrafficMethods,
  TrustMethods,
} from "@quorate/api";
import { type LogFields, noMember, toMemberId } from "@quorate/base";
import { methodOf, type MethodPath, methods } from "@quorate/calls";
import { Metadata } from "@quorate/grpc";
import { anonymous } from "@quorate/state";
import { expect, test, vi } from "vitest";
import { ApplyMetrics } from "../metrics/applies.ts";
import { RequestMetrics } from "../metrics/requests.ts";
import { statusAlarmText } from "../status/alarm-text.ts";
import { ServedMember, TestCall } from "../testing/served-member.ts";
import { admit, clientName } from "./admit.ts";
import type { CallContext } from "./context.ts";

const range = "/etcdserverpb.KV/Range";
const redirects = { concerns: () => false };

function refusal(
  member: { mayServeClients?: boolean; lead?: bigint },
  metadata: Record<string, string>,
  path: MethodPath = range,
  message: Uint8Array = new Uint8Array(),
  clusterKeyCheck?: { reason: string },
): string | undefined {
  const context = {
    member: { mayServeClients: true, lead: toMemberId(1n), election: { isRunning: false }, ...member },
    clusterKeyCheck,
    redirects,
    users: { admit: () => anonymous },
    metrics: new RequestMetrics(new ApplyMetrics(100)),
  } as unknown as CallContext;
  const { serverCall } = new TestCall(path, message);
  for (const [name, value] of Object.entries(metadata)) serverCall.metadata.add(name, value);
  try {
    expect(admit(context, serverCall, methodOf(path))).toBe(anonymous);
    return undefined;
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    return error.code;
  }
}

test("each route of a member passes admit before its handler runs", async () => {
  const served = await ServedMember.start();
  const metadata = new Metadata().add("client-api-version", "\xff");
  const refused = served.paths.map((path) => {
    if (served.hasStream(path)) return [path, served.stream(path, metadata).failure];
    return [path, (served.begin(path, new Uint8Array(), metadata).answer as Error | undefined)?.message];
  });
  const text = new KvError("invalidClientApiVersion").message;
  expect(refused).toEqual(served.paths.map((path) => [path, text]));
  const missing = [...methods.keys()].filter((path) => !served.paths.includes(path));
  expect(missing).toEqual([]);
});

test("a learner serves only its status, the maintenance of its files, logins, samples, authors, revocations, the membership service and serializable ranges", () => {
  const admitted = [...methods.values()].filter(
    ({ path }) => refusal({ mayServeClients: false }, {}, path) === undefined,
  );
  expect(admitted.map(({ path }) => path).sort()).toEqual(
    [
      AuthorsMethods.find,
      MaintenanceMethods.status,
      MaintenanceMethods.snapshot,
      MaintenanceMethods.defragment,
      MaintenanceMethods.hash,
      MaintenanceMethods.hashKV,
      AuthMethods.authenticate,
      TrafficMethods.sample,
      TrustMethods.clients,
      ...Object.values(MembershipMethods),
    ].sort(),
  );
  expect(refusal({ mayServeClients: false }, {}, range, encodeRangeRequest({ serializable: true }))).toBeUndefined();
});

test("a member without a leader gives the status of the cluster to a client that requires a leader", () => {
  expect(refusal({ lead: noMember }, { hasleader: "true" }, MembershipMethods.status)).toBeUndefined();
  expect(refusal({ lead: noMember }, { hasleader: "true" }, MembershipMethods.plan)).toBe("noLeader");
});

test("a call whose client version is not UTF-8 is refused, after the refusals of a learner", () => {
  expect(refusal({}, { "client-api-version": "3.6" })).toBeUndefined();
  expect(refusal({}, { "client-api-version": "\xc3\xa9" })).toBeUndefined();
  expect(refusal({}, { "client-api-version": "\xff" })).toBe("invalidClientApiVersion");
  expect(refusal({ lead: noMember }, { "client-api-version": "\xff", hasleader: "true" })).toBe(
    "invalidClientApiVersion",
  );
  expect(refusal({ mayServeClients: false }, { "client-api-version": "\xff" })).toBe("notSupportedForLearner");
  expect(refusal({ lead: noMember }, { hasleader: "true" })).toBe("noLeader");
  expect(refusal({ lead: noMember }, { hasleader: "TRUE" })).toBeUndefined();
});

test.each([
  [true, "true", range, true],
  [true, "", range, false],
  [true, "true", MembershipMethods.status, false],
  [false, "true", range, false],
])(
  "only a call that needs a leader waits for the end of an early election (%#)",
  async (isRunning, hasleader, path, waits) => {
    const who = { username: "ann", authRevision: 1 };
    const member = { mayServeClients: true, lead: isRunning ? noMember : toMemberId(1n), election: { isRunning } };
    const whenElected = vi.fn(async () => {
      await Promise.resolve();
      member.lead = toMemberId(1n);
    });
    const context = {
      member,
      whenElected,
      redirects,
      users: { admit: () => who },
      metrics: { onRequest: () => undefined },
    };
    const { serverCall } = new TestCall(path, new Uint8Array(), new Metadata().add("hasleader", hasleader));
    expect(await admit(context as unknown as CallContext, serverCall, methodOf(path))).toBe(
      path === range ? who : anonymous,
    );
    expect(whenElected).toHaveBeenCalledTimes(Number(waits));
  },
);

test("a member with a leader identifies the user of each call, and counts its kind and client version", () => {
  const onRequest = vi.fn();
  const who = { username: "ann", authRevision: 1 };
  const member = { mayServeClients: true, lead: toMemberId(1n), election: { isRunning: false } };
  const context = { redirects, member, users: { admit: () => who }, metrics: { onRequest } } as unknown as CallContext;
  for (const path of [MembershipMethods.status, MembershipMethods.watch]) {
    const { serverCall } = new TestCall(path, new Uint8Array(), new Metadata().add("client-api-version", "3.6"));
    expect(admit(context, serverCall, methodOf(path))).toBe(who);
  }
  expect(onRequest.mock.calls).toEqual([
    ["unary", "3.6"],
    ["stream", "3.6"],
  ]);
});

test.each([
  ["10.0.0.9", "", undefined, "10.0.0.9"],
  ["", "", "cron", "cron (a local socket)"],
  ["10.0.0.9", "zo\xc3\xa9", "", "user zoé (10.0.0.9)"],
  ["10.0.0.9", "u".repeat(101), "c".repeat(101), `user ${"u".repeat(100)}, ${"c".repeat(100)} (10.0.0.9)`],
])("the history names a client by its user, its own claim and its address (%#)", (address, username, claimed, name) => {
  expect(clientName({ peer: { address } } as never, { username, authRevision: 1 }, claimed)).toBe(name);
});

test("a RangeError of a handler is logged as an internal error with its stack, and a malformed request is not", async () => {
  const errors: (LogFields | undefined)[] = [];
  const served = await ServedMember.start([], {
    log: (level, _message, fields) => {
      if (level === "error") errors.push(fields);
    },
  });
  await expect(served.call(range, Uint8Array.of(0x0a, 0x7f))).rejects.toThrow(/^grpc: error unmarshalling request: /);
  expect(errors).toEqual([]);
  vi.spyOn(served.member.stateMachine.kv, "range").mockImplementation(() => {
    throw new RangeError("Invalid array length");
  });
  const request = encodeRangeRequest({ key: Uint8Array.of(1), serializable: true });
  await expect(served.call(range, request)).rejects.toThrow(/^Invalid array length$/);
  const stacktrace: unknown = expect.stringContaining("admit.test.ts");
  expect(errors).toEqual([{ method: range, error: "RangeError: Invalid array length", stacktrace }]);
});

test("the text of an alarm leaves out member 0, and has the number of an unknown type", () => {
  expect(statusAlarmText({ memberId: toMemberId(5n), alarm: 1 })).toBe("memberID:5 alarm:NOSPACE ");
  expect(statusAlarmText({ memberId: noMember, alarm: 2 })).toBe("alarm:CORRUPT ");
  expect(statusAlarmText({ memberId: toMemberId(5n), alarm: 7 })).toBe("memberID:5 alarm:7 ");
});

test("a member with an outdated cluster key answers only the calls for its status", () => {
  const paths = [range, MaintenanceMethods.snapshot, MaintenanceMethods.status, MembershipMethods.status];
  expect(paths.map((path) => refusal({}, {}, path, undefined, { reason: "old" }))).toEqual([
    "stopped",
    "stopped",
    undefined,
    undefined,
  ]);
});
