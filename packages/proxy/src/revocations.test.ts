import { encodeClientTrustResponse, Status, TrustMethods } from "@quorate/api";
import { VirtualClock } from "@quorate/base/testing";
import { Caller } from "@quorate/client";
import {
  clientCredentials,
  createGeneration,
  toldTrustOf,
  userRevocation,
  withRevocation,
} from "@quorate/platform/cluster-key";
import { X509Certificate } from "node:crypto";
import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { withRevocations } from "./revocations.ts";
import { contextFor } from "./testing/context.ts";
import { ScriptedMembers } from "./testing/world.ts";

const key = [await createGeneration(1)] as const;
const revoking = withRevocation(key, userRevocation("ann"));
const [ann, bob] = await Promise.all(
  ["ann", "bob"].map(async (user) => new X509Certificate((await clientCredentials(key, user)).cert)),
);

/** @param told the key of each member, or the status with which it fails. */
async function start(told) {
  const members = new ScriptedMembers();
  members.handlers[TrustMethods.clients] = (call) => {
    const own = told[/m\d/.exec(call.endpoint)[0]];
    if (typeof own === "number") call.fail(own, "failed");
    else call.answer(encodeClientTrustResponse(toldTrustOf(own)));
  };
  const clock = new VirtualClock();
  const caller = new Caller({ endpoints: ["m1", "m2"], connect: members.connect, followMembers: false });
  const files = {};
  const policy = await withRevocations({ material: () => files }, { ...contextFor({}, { clock }), caller }, {});
  const nextRounds = () => {
    const endMs = clock.nowMs() + 2500;
    return clock.until(() => clock.nowMs() >= endMs);
  };
  return { policy, nextRounds, refusals: () => [ann, bob].map((one) => policy.material().refusalOf(one)) };
}

test("a proxy closes the connections of credentials that one member revokes, and keeps the others", async () => {
  const told = { m1: key, m2: key };
  const { policy, nextRounds, refusals } = await start(told);
  expect(refusals()).toEqual([undefined, undefined]);
  const connections = [ann, bob].map((certificate) => ({ certificate, socket: new PassThrough() }));
  for (const connection of connections) policy.follow(connection);
  told.m2 = revoking;
  await nextRounds();
  expect(connections.map(({ socket }) => socket.destroyed)).toEqual([true, false]);
  Object.assign(told, { m1: Status.unavailable, m2: Status.unavailable });
  await nextRounds();
  expect(refusals()).toEqual([expect.stringContaining("is revoked"), undefined]);
});

test.for([
  [revoking, expect.stringContaining("is revoked")],
  [Status.unimplemented, undefined],
])("a proxy accepts no certificate until a member has answered: %#", async ([answer, ofAnn]) => {
  const told = { m1: Status.unavailable, m2: Status.deadlineExceeded };
  const { nextRounds, refusals } = await start(told);
  expect(refusals()).toEqual(Array(2).fill(expect.stringContaining("no member has told")));
  told.m2 = answer;
  await nextRounds();
  expect(refusals()).toEqual([ofAnn, undefined]);
});
