import { KvError } from "@quorate/api";
import type { ApplyResult } from "@quorate/state";
import { describe, expect, test } from "vitest";
import type { Member } from "../member.ts";
import { startBeforeLag, isSwap, lagging, type Lagging, valueAt } from "../testing/lagging.ts";

/** Delivers the latest messages of `m3` to the leader, and then isolates `m3` before it receives a response. */
async function isolateAfterSending({ cluster }: Lagging): Promise<void> {
  await cluster.clock.advance(0);
  for (const other of ["m1", "m2"]) cluster.cut(other, "m3");
  await cluster.clock.advance(20);
  cluster.isolate("m3");
}

interface Result<T> {
  value: T | undefined;
  error: unknown;
  atMs: number;
}

function resultOf<T>(lag: Lagging, promise: Promise<T>): Result<T> {
  const result: Result<T> = { value: undefined, error: undefined, atMs: 0 };
  promise.then(
    (value) => {
      result.value = value;
      result.atMs = lag.cluster.clock.nowMs();
    },
    (error: unknown) => {
      result.error = error;
      result.atMs = lag.cluster.clock.nowMs();
    },
  );
  return result;
}

async function install({ cluster }: Lagging, m3: Member): Promise<void> {
  cluster.heal();
  await cluster.clock.until(() => valueAt(m3, "k59") === "v");
  await cluster.clock.advance(10);
}

describe("requests during the installation of a snapshot", () => {
  test("a proposal fails with an unknown outcome if an installed snapshot may contain it", async () => {
    const lag = await startBeforeLag();
    const { cluster } = lag;
    const m3 = cluster.node("m3").running;
    const startedMs = cluster.clock.nowMs();
    const result = resultOf<ApplyResult>(lag, cluster.put(m3, "mine", "1"));
    await isolateAfterSending(lag);
    await lag.missRows();
    expect(result.error).toBeUndefined();
    expect(result.value).toBeUndefined();
    await install(lag, m3);
    expect(valueAt(m3, "mine")).toBe("1");
    expect(result.value).toBeUndefined();
    expect(result.error).toBeInstanceOf(KvError);
    expect(result.error).toMatchObject({
      code: "timeout",
      explanation: expect.stringContaining("installed a snapshot"),
    });
    expect(result.atMs - startedMs).toBeLessThan(m3.requestTimeoutMs - 500);
    expect(m3.counters()).toMatchObject({ proposalsFailed: 1, proposalsPending: 0 });
  });

  test("a proposal during the installation of a snapshot succeeds", async () => {
    const lag = await lagging();
    const { cluster, watched } = lag;
    const m3 = cluster.node("m3").running;
    let result: Result<ApplyResult> | undefined;
    watched.onStep = (step) => {
      if (!isSwap(step)) return;
      watched.syncMs = 300;
      result = resultOf<ApplyResult>(lag, cluster.put(m3, "during", "1"));
    };
    await install(lag, m3);
    watched.syncMs = 0;
    await cluster.clock.advance(1000);
    expect(result?.error).toBeUndefined();
    expect(result?.value).toMatchObject({ kind: "put" });
    expect(valueAt(m3, "during")).toBe("1");
  });

  test("a change of members succeeds if the installed snapshot contains it", async () => {
    const lag = await startBeforeLag();
    const { cluster } = lag;
    const m3 = cluster.node("m3").running;
    await cluster.clock.advance(6000);
    const result = resultOf(lag, m3.changes.add(["http://m4:2380"], true));
    // The leader must accept the change while it still has a connection to m3.
    await cluster.clock.advance(1);
    await isolateAfterSending(lag);
    await lag.missRows();
    expect(result.value).toBeUndefined();
    await install(lag, m3);
    expect(result.error).toBeUndefined();
    expect(result.value).toMatchObject({ peerUrls: ["http://m4:2380"], isLearner: true });
    expect(m3.stateMachine.membership.list()).toHaveLength(4);
  });
});
