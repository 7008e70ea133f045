import {
  decodeHistoryResponse,
  decodeOperation,
  decodePlan,
  encodeApplyRequest,
  encodeCheckPeerRequest,
  encodeOperationRequest,
  encodePlanRequest,
  MembershipMethods,
  newMemberEdit,
  newOperation,
} from "@quorate/api";
import { expect, test, vi } from "vitest";
import { ServedMember } from "../../testing/served-member.ts";

const edits = [{ ...newMemberEdit(), action: "add", member: "m2", peerUrls: ["http://m2:2380"] }];

test("a client plans, starts, watches and cancels an operation, and finds it in the history", async () => {
  const served = await ServedMember.start();
  const { plan, apply, watch, cancel, history, checkPeer } = MembershipMethods;
  expect(decodePlan(await served.call(plan, encodePlanRequest({ edits }))).after?.voters).toContain("m2");
  await expect(served.call(checkPeer, encodeCheckPeerRequest({ peerUrls: ["http://m2:2380"] }))).rejects.toThrow();
  await served.call(apply, encodeApplyRequest({ id: "op", edits, requestedBy: "ann" }));
  const stream = served.stream(watch);
  stream.send(encodeOperationRequest({}));
  stream.halfClose();
  await served.clock.advance(300);
  expect(decodeOperation(await served.call(cancel, encodeOperationRequest({ id: "op" }))).state).toBe("cancelled");
  await served.clock.until(() => stream.isEnded);
  const last = decodeOperation(stream.answers.at(-1) as Uint8Array);
  expect(last).toMatchObject({ id: "op", state: "cancelled", requestedBy: "ann (127.0.0.1)" });
  expect(decodeHistoryResponse(await served.call(history, new Uint8Array())).operations).toEqual([last]);
});

test("a watch of an operation sends only changes, skips them while its client does not read, and always sends the end", async () => {
  const served = await ServedMember.start();
  const get = vi.spyOn(served.member.operations, "get");
  const show = async (stepsDone: number, state = "running"): Promise<void> => {
    get.mockResolvedValue({ ...newOperation(), id: "op", state, stepsDone });
    await served.clock.advance(200);
  };
  await show(1);
  const stream = served.stream(MembershipMethods.watch);
  const abandoned = served.stream(MembershipMethods.watch);
  for (const one of [stream, abandoned]) {
    one.send(encodeOperationRequest({}));
    one.halfClose();
  }
  abandoned.cancel();
  await show(1);
  stream.reads = false;
  for (const step of [2, 3, 4]) await show(step);
  stream.drain();
  stream.reads = false;
  await show(4);
  // A state of a newer release counts as an end.
  await show(5, "superseded");
  expect([
    stream.answers.map((answer) => decodeOperation(answer).stepsDone),
    stream.isEnded,
    abandoned.answers,
  ]).toEqual([[1, 2, 4, 5], true, []]);
  expect(get.mock.calls.slice(0, 3).map(([id]) => id)).toEqual(["", "", "op"]);
});
