import { AbortError, type ClusterId, type MemberId } from "@quorate/base";
import type { Member } from "@quorate/member";
import { expect, test } from "vitest";
import { ServerMetrics } from "../metrics/server-metrics.ts";
import { MemberPeerHost } from "./peer-host.ts";

test("a promotion for another member ends with its time limit, so that it does not take effect hours later", async () => {
  let aborted = false;
  const promoteAsLeader = (_id: MemberId, { signal }: { signal?: AbortSignal }): Promise<void> =>
    new Promise((_resolve, reject) => {
      signal?.addEventListener("abort", () => {
        aborted = true;
        reject(new AbortError());
      });
    });
  const member = { isLeader: true, requestTimeoutMs: 50, changes: { promoteAsLeader } } as unknown as Member;
  const host = new MemberPeerHost({
    statusView: () => new Uint8Array(),
    admitAdmin: () => Promise.resolve(),
    memberId: 1n as MemberId,
    clusterId: 1n as ClusterId,
    peerUrls: [],
    member: () => member,
    metrics: new ServerMetrics(100, () => undefined),
    versionJson: () => "{}",
  });
  expect((await host.promote(2n as MemberId)).status).toBe(500);
  expect(aborted).toBe(true);
});
