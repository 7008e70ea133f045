import { decodeLeaseCheckpointRequest } from "@quorate/api";
import { toLeaseId } from "@quorate/base";
import type { LeaseState, ApplyResult } from "@quorate/state";
import { expect, test } from "vitest";
import { LeaseCheckpoints } from "./lease-checkpoints.ts";
import type { Waiter } from "../requests/pending-proposals.ts";

const id = toLeaseId(7n);
const applied: ApplyResult = { kind: "done", revision: 1 };

/** The checkpoints of one lease of 600 s. The test applies the entries of the log. */
class CheckpointTest {
  lease: LeaseState = { id, ttlSeconds: 600, remainingTtlSeconds: 0 };
  readonly log: { remainingTtl: number; waiter: Waiter<ApplyResult> }[] = [];
  readonly checkpoints = new LeaseCheckpoints({ leaseCheckpoints: true }, this, (body, waiter) => {
    const [checkpoint] = decodeLeaseCheckpointRequest(body).checkpoints;
    this.log.push({ remainingTtl: checkpoint?.remainingTtl ?? -1, waiter });
  });
  /** While this is set, it collects the work for the next turn. Otherwise each call has a turn of its own. */
  turn: (() => void)[] | undefined;

  nextTurn(run: () => void): void {
    if (this.turn === undefined) run();
    else this.turn.push(run);
  }

  /** Applies the oldest entry. With `lost`, the proposer does not receive the outcome. */
  async apply(lost = false): Promise<void> {
    const entry = this.log.shift();
    if (entry === undefined) throw new Error("the log is empty");
    this.lease = { ...this.lease, remainingTtlSeconds: entry.remainingTtl };
    if (!lost) entry.waiter.settle(applied);
    // Let the waiters continue.
    for (let i = 0; i < 5; i++) await Promise.resolve();
  }

  /** Starts a renewal. `isDone` becomes true at its end. */
  renew(): { isDone: boolean } {
    const renewal = { isDone: false };
    const done = (): void => {
      renewal.isDone = true;
    };
    this.checkpoints
      .clearCheckpoint(() => this.lease)
      .then(done, (error: unknown) => {
        throw error;
      });
    return renewal;
  }
}

test("leases of more than five minutes have a checkpoint every five minutes", () => {
  const { checkpoints } = new CheckpointTest();
  expect(checkpoints.nextAt(300_000, 50)).toBe(Number.POSITIVE_INFINITY);
  expect(checkpoints.nextAt(300_001, 50)).toBe(300_050);
  const off = new LeaseCheckpoints({ leaseCheckpoints: false }, new CheckpointTest(), () => undefined);
  expect(off.nextAt(600_000, 50)).toBe(Number.POSITIVE_INFINITY);
});

test("a renewal needs a log entry only if there is a checkpoint, and this entry clears the checkpoint", async () => {
  const setup = new CheckpointTest();
  const free = setup.renew();
  await Promise.resolve();
  expect([free.isDone, setup.log.length]).toEqual([true, 0]);
  setup.checkpoints.add({ id, endMs: 300_000 });
  setup.checkpoints.send(500);
  expect(setup.log.map(({ remainingTtl }) => remainingTtl)).toEqual([300]);
  await setup.apply();
  const renewal = setup.renew();
  expect(setup.log.map(({ remainingTtl }) => remainingTtl)).toEqual([0]);
  await setup.apply();
  expect([renewal.isDone, setup.log.length, setup.lease.remainingTtlSeconds]).toEqual([true, 0, 0]);
});

test("a renewal also clears a checkpoint that is not applied yet, so that the next leader does not end the lease too early", async () => {
  const setup = new CheckpointTest();
  setup.checkpoints.add({ id, endMs: 300_000 });
  setup.checkpoints.send(0);
  const renewals = [setup.renew(), setup.renew()];
  await setup.apply(true);
  expect(renewals.some(({ isDone }) => isDone)).toBe(false);
  // The renewal also clears a checkpoint that is proposed before its end.
  setup.checkpoints.add({ id, endMs: 300_000 });
  setup.checkpoints.send(1000);
  while (setup.log.length > 0) await setup.apply();
  expect(renewals.every(({ isDone }) => isDone)).toBe(true);
  expect(setup.lease.remainingTtlSeconds).toBe(0);
});

test("a lease that has ended gets no checkpoint, because 0 would mean its full time", () => {
  const setup = new CheckpointTest();
  setup.checkpoints.add({ id, endMs: 1000 });
  setup.checkpoints.send(1000);
  expect(setup.log).toEqual([]);
});

test("the first renewal after a change of the leader clears checkpoints that only other members know", async () => {
  const setup = new CheckpointTest();
  setup.checkpoints.inherit(setup.lease);
  const first = setup.renew();
  expect([first.isDone, setup.log.map(({ remainingTtl }) => remainingTtl)]).toEqual([false, [0]]);
  await setup.apply();
  const second = setup.renew();
  await Promise.resolve();
  expect([first.isDone, second.isDone, setup.log.length]).toEqual([true, true, 0]);
});

test("a renewal that waits for the next turn fails if its leader steps down, and proposes nothing", async () => {
  const setup = new CheckpointTest();
  setup.turn = [];
  setup.checkpoints.inherit(setup.lease);
  const renewal = setup.checkpoints.clearCheckpoint(() => setup.lease);
  setup.checkpoints.clear();
  for (const run of setup.turn) run();
  await expect(renewal).rejects.toMatchObject({ code: "notPrimaryLessor" });
  expect(setup.log).toEqual([]);
});

test("a withdrawal clears the checkpoint of a long lease that this leader has forgotten in a restart", () => {
  const { checkpoints, log, lease } = new CheckpointTest();
  checkpoints.withdraw({ all: () => [{ ...lease, ttlSeconds: 300 }].values() });
  expect(log).toEqual([]);
  checkpoints.clear();
  checkpoints.withdraw({ all: () => [lease].values() });
  expect(log.map(({ remainingTtl }) => remainingTtl)).toEqual([0]);
});

test("a withdrawal also clears a checkpoint that is not applied yet, and is repeated only after a failure", () => {
  const { checkpoints, log, lease } = new CheckpointTest();
  const leases = { all: () => [lease].values() };
  checkpoints.add({ id, endMs: 300_000 });
  checkpoints.send(0);
  checkpoints.add({ id, endMs: 200_000 });
  for (let i = 0; i < 2; i++) checkpoints.withdraw(leases);
  expect(log.map(({ remainingTtl }) => remainingTtl)).toEqual([300, 0]);
  log[1].waiter.fail(new Error("timeout"));
  checkpoints.withdraw(leases);
  checkpoints.send(0);
  expect(log.map(({ remainingTtl }) => remainingTtl)).toEqual([300, 0, 0]);
});
