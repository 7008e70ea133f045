import { type MemberHealth, newMemberHealth, newResponseHeader } from "@quorate/api";
import { toMemberId } from "@quorate/base";
import { expect, test } from "vitest";
import { podArrival } from "./pod-arrival.ts";

const podUrl = "https://q-0.q.shop.svc:2380";

function arrivalOf(url: string, other: Partial<MemberHealth>, link: { isActive: boolean; isReached: boolean }) {
  const self = { ...newMemberHealth(), id: toMemberId(1n), state: "healthy" };
  const members = [self, { ...self, id: toMemberId(2n), name: "q-1", ...other }];
  return podArrival(
    [url],
    { read: async () => ({ header: { ...newResponseHeader(), memberId: self.id }, members }) },
    { activeSince: () => Number(link.isActive), isReachedBy: (id) => id !== self.id && link.isReached },
  );
}

test.each([
  ["a pod waits for a member that only the leader hears", podUrl, {}, false, true],
  ["a pod waits for a member that catches up", podUrl, { state: "catching-up" }, false, true],
  ["a pod waits for a member that only this pod hears", podUrl, { state: "unreachable" }, true, true],
  ["a pod does not wait for a member that is down", podUrl, { state: "unreachable" }, false, false],
  ["a pod does not wait for a fenced member", podUrl, { state: "fenced" }, true, false],
  ["a pod does not wait for a standby", podUrl, { isStandby: true }, true, false],
  ["a machine does not wait to be reached", "https://m1:2380", {}, true, false],
])("%s", async (_, url, other, isActive, waits) => {
  const reason = await arrivalOf(url, other, { isActive, isReached: false })();
  expect(reason).toBe(waits ? `these members do not reach ${url} yet: q-1` : undefined);
});

test("a pod that was reached once stays ready while another one restarts", async () => {
  const link = { isActive: true, isReached: false };
  const check = arrivalOf(podUrl, {}, link);
  expect(await check()).toContain("q-1");
  for (link.isReached of [true, false]) expect(await check()).toBeUndefined();
});
