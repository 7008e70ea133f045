import { encodePutRequest } from "@quorate/api";
import { largestLimits, utf8Encode } from "@quorate/base";
import { EntryType, MessageType, newEntry, newMessage } from "@quorate/raft";
import { encodeRaftRequest, RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import type { Member } from "../member.ts";
import { MemoryCluster } from "../testing/cluster.ts";

test("while large messages fill the memory for checks, no other one is accepted on this channel, but later again", async () => {
  const memory = { ...largestLimits, streamedChecks: 3_500_000 };
  const cluster = await MemoryCluster.start(3, { overrides: { memory } });
  const leader = cluster.leader() as Member;
  const follower = cluster.up().find((member) => member !== leader) as Member;
  const body = encodePutRequest({ key: utf8Encode("a"), value: new Uint8Array(1_000_000) });
  const data = encodeRaftRequest(RequestKind.put, body, { origin: 1, serial: 5, username: "", authRevision: 0 });
  const send = (channel: "streamed" | "posted"): unknown => {
    const entries = [newEntry(EntryType.normal, 0, 0, data)];
    return leader.receive({ ...newMessage(MessageType.prop, leader.id, follower.id, 0), entries }, channel);
  };
  for (let round = 0; round < 2; round++) {
    const refusals = [...Array.from({ length: 5 }, () => send("streamed")), send("posted")];
    expect(leader.memoryUsed()).toMatchObject({ streamedChecks: 3 * data.length, postedChecks: data.length });
    const full = "too many large messages arrive";
    expect(await cluster.settle(Promise.all(refusals))).toEqual([
      undefined,
      undefined,
      undefined,
      full,
      full,
      undefined,
    ]);
  }
});
