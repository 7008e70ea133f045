import { KvError } from "@quorate/api";
import type { MemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import type { MemberRecord } from "@quorate/state";
import { describe, expect, test } from "vitest";
import { Leadership } from "./leadership.ts";
import { partialContext } from "../testing/context.ts";

const local = 1n as MemberId;
const other = 2n as MemberId;

/** Returns a leader of two members and its log messages. The test decides when another member becomes leader. */
function leader(members: readonly MemberId[] = [local, other]) {
  const clock = new VirtualClock();
  const messages: string[] = [];
  const transfers: MemberId[] = [];
  const world = { otherActiveSinceMs: 1, otherMatch: 5, lead: local };
  const records = members.map(
    (id): MemberRecord => ({ id, name: `${id}`, peerUrls: [], clientUrls: [], isLearner: false }),
  );
  const context = partialContext({
    clock,
    logger: { log: (_level: string, message: string) => messages.push(message) },
    node: {
      role: "leader",
      lastIndex: 5,
      propose: () => undefined,
      status: () => ({ progress: [{ id: other, match: world.otherMatch }] }),
      transferLeader: (target: MemberId) => transfers.push(target),
    },
    identity: { peer: () => ({ trust: "trusted" }) },
    link: { activeSince: () => world.otherActiveSinceMs },
    localId: local,
    options: { electionMs: 1_000 },
    membership: {
      confState: () => ({ voters: members }),
      list: () => records,
      get: (id: MemberId) => records.find((record) => record.id === id),
    },
    get lead() {
      return world.lead;
    },
  });
  return { clock, messages, transfers, world, leadership: new Leadership(context, () => true) };
}

/** Returns the duration of a leadership transfer in virtual milliseconds. */
async function duration(clock: VirtualClock, transfer: Promise<void>): Promise<number> {
  let done = false;
  const onEnd = (): void => {
    done = true;
  };
  transfer.then(onEnd, onEnd);
  await clock.until(() => done, 10_000);
  return clock.nowMs();
}

describe("stopping a leader", () => {
  test("a stopping leader waits until its successor is elected, and then 100 ms for proposals that still arrive", async () => {
    const { clock, messages, transfers, world, leadership } = leader();
    const transfer = leadership.transferBeforeStop();
    await clock.advance(190);
    world.lead = other;
    expect(await duration(clock, transfer)).toBe(300);
    expect(transfers).toEqual([other]);
    expect(messages).toContain("leadership transfer finished");
  });

  test("a stopping leader stops waiting for its successor about one election timeout after the transfer started", async () => {
    const { clock, messages, leadership } = leader();
    expect(await duration(clock, leadership.transferBeforeStop())).toBeLessThanOrEqual(1_600);
    expect(messages).toContain("leadership transfer failed");
  });

  test("a stopping leader does not wait for a successor that has stopped too", async () => {
    const { clock, messages, world, leadership } = leader();
    const transfer = leadership.transferBeforeStop();
    await clock.advance(100);
    world.otherActiveSinceMs = 0;
    expect(await duration(clock, transfer)).toBeLessThan(200);
    expect(messages).toContain("leadership transfer failed");
  });

  test("a stopping leader starts no leadership transfer if no voter stores its last entry within an election timeout", async () => {
    const { clock, transfers, world, leadership } = leader();
    world.otherMatch = 4;
    expect(await duration(clock, leadership.transferBeforeStop())).toBe(1000);
    expect(transfers).toEqual([]);
  });

  test("a stopping leader does not transfer the leadership if it was removed or is the only member", async () => {
    for (const members of [[other], [local]]) {
      const { clock, transfers, leadership } = leader(members);
      expect(await duration(clock, leadership.transferBeforeStop())).toBeLessThan(50);
      expect(transfers).toEqual([]);
    }
  });
});

describe("leadership transfers while a member stops", () => {
  test("a stopping member fails current and later requests to move the leader", async () => {
    const { clock, leadership } = leader();
    const moving = leadership.transferTo(other);
    const outcome = expect(moving).rejects.toMatchObject({ code: "stopped" });
    await clock.advance(10_000);
    leadership.stop(new KvError("stopped"));
    await outcome;
    await expect(leadership.transferTo(other)).rejects.toMatchObject({ code: "stopped" });
  });

  test("a leadership transfer ends without an error when the member stops meanwhile", async () => {
    const { clock, messages, leadership } = leader();
    const transfer = leadership.transferBeforeStop();
    await clock.advance(100);
    leadership.stop(new KvError("stopped"));
    expect(await duration(clock, transfer)).toBeLessThan(200);
    expect(messages).toContain("leadership transfer failed");
  });
});

describe("a leader with a slow disk", () => {
  /** Returns the leader of voters 1 to 3 and learner 4. `matches` are the last matching entries of these members. */
  function slowLeader(matches: readonly number[], active: readonly bigint[] = [2n, 3n, 4n]) {
    const transfers: MemberId[] = [];
    const clock = new VirtualClock();
    const commit = matches.slice(0, 3).sort((a, b) => a - b)[1];
    const status = {
      progress: matches.map((match, i) => ({ id: BigInt(i + 1), match })),
    };
    const context = partialContext({
      clock,
      membership: { confState: () => ({ voters: [1n, 2n, 3n] }) },
      identity: { peer: () => ({ trust: "trusted" }) },
      node: {
        role: "leader",
        lastIndex: commit,
        commit,
        status: () => status,
        transferLeader: (target: MemberId) => transfers.push(target),
      },
      link: { activeSince: (id: MemberId) => (active.includes(id) ? 1 : 0) },
      localId: local,
      lead: local,
      options: { electionMs: 1_000, heartbeatMs: 100 },
    });
    const leadership = new Leadership(context, () => true);
    const stallUntil = (ms) => {
      while (clock.nowMs() < ms) {
        clock.advanceSync(100);
        leadership.onTick(0);
      }
    };
    return { transfers, stallUntil };
  }

  test("a leader with a slow disk transfers the leadership to the voter with the most entries on disk, and pauses after a failed attempt", () => {
    const { transfers, stallUntil } = slowLeader([5, 7, 9, 11]);
    stallUntil(1_000);
    expect(transfers).toEqual([]);
    stallUntil(1_100);
    expect(transfers).toEqual([3n]);
    stallUntil(3_100);
    // The third member did not take over, perhaps because it is installing a snapshot.
    expect(transfers).toEqual([3n, 2n]);
    stallUntil(5_100);
    expect(transfers).toEqual([3n, 2n, 3n]);
  });

  test("a leader with a slow disk stays leader if no connected voter has more entries on disk", () => {
    for (const { matches, active } of [
      { matches: [5, 5, 5, 11], active: [2n, 3n, 4n] },
      { matches: [5, 4, 9, 5], active: [2n, 4n] },
    ]) {
      const { transfers, stallUntil } = slowLeader(matches, active);
      stallUntil(60_000);
      expect(transfers).toEqual([]);
    }
  });
});
