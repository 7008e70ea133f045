import { decodeWatchResponse } from "@quorate/api";
import { expect, test } from "vitest";
import { type TestMembers, withMember } from "../../client/src/testing/test-members.ts";
import { hang, unimplemented } from "../../client/src/testing/test-network.ts";
import { rangeOfPrefix } from "./ranges.ts";
import { mayStaySilent } from "./search.ts";
import { lastDeletions } from "./undo/last-deletions.ts";

const quorate = (state: string) => ({ isForeign: false, state });

test.each([
  [quorate("healthy"), 3_600_000, 0, true],
  [quorate("catching-up"), 5000, 0, true],
  [quorate("unreachable"), 5000, 100_000, false],
  [{ isForeign: true, state: "healthy" }, 5000, 0, false],
  [undefined, 45_000, 100_000, true],
  [undefined, 50_000, 100_000, false],
  [undefined, 5000, 1000, false],
  [undefined, 60_000, 1e9, false],
])("a search at %j that is silent for %d ms, with %d filtered revisions left, goes on: %s", (...row) => {
  const [member, silentMs, filteredRevisions, expected] = row;
  expect(mayStaySilent({ member, silentMs, filteredRevisions })).toBe(expected);
});

/** The member creates the watch at once, and finds the deletion only after a minute. */
async function slowSearch({ net }: TestMembers) {
  const client = net.client();
  const key = Buffer.from("app/k");
  await client.put({ key, value: key });
  await client.deleteRange({ key });
  const timers = [];
  const server = net.servers.get("m1");
  net.servers.set("m1", {
    ...server,
    stream: (stream) => {
      const send = stream.write.bind(stream);
      stream.write = (message) => {
        if (decodeWatchResponse(message).created) return send(message);
        const copy = message.slice();
        timers.push(client.time.later(60_000, () => send(copy)));
        return true;
      };
      return server.stream(stream);
    },
  });
  const startMs = net.nowMs;
  const { deletions, isComplete } = await lastDeletions(client, [rangeOfPrefix(Buffer.from("app/"))], 5000);
  for (const timer of timers) timer.cancel();
  return { keys: deletions.map((one) => one.key), isComplete, seconds: Math.round((net.nowMs - startMs) / 1000) };
}

test(
  "the search for deletions outlasts a long silence of a member that answers",
  withMember(async (members) => {
    expect(await slowSearch(members)).toEqual({ keys: ["app/k"], isComplete: true, seconds: 60 });
  }),
);

test(
  "the search for deletions gives up when its member stops answering",
  withMember(async (members) => {
    const startMs = members.net.nowMs;
    members.net.on("KV/Range", () => (members.net.nowMs > startMs + 12_000 ? hang() : undefined));
    const { seconds, ...result } = await slowSearch(members);
    expect(result).toEqual({ keys: [], isComplete: false });
    expect(seconds).toBeLessThanOrEqual(25);
  }),
);

test(
  "the search in a short history of etcd keeps its timeout",
  withMember(async (members) => {
    members.net.on("Membership/Status", unimplemented);
    expect(await slowSearch(members)).toEqual({ keys: [], isComplete: false, seconds: 5 });
  }),
);
