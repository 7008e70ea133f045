import { expect, test } from "vitest";
import { withMember } from "../../../client/src/testing/test-members.ts";
import { track } from "../../../client/src/testing/test-network.ts";
import { FakeIo } from "../testing/fake-io.ts";
import { runCtl } from "./main.ts";

/** Starts `lock` with a program that ignores SIGTERM. */
async function holding(net) {
  const times = {};
  const run = (_command, _variables, { terminate, kill }) =>
    new Promise((resolve) => {
      times.started = net.nowMs;
      terminate.addEventListener("abort", () => (times.terminated = net.nowMs));
      kill.addEventListener("abort", () => {
        times.killed = net.nowMs;
        resolve({ exitCode: 255, failure: "signal: killed" });
      });
    });
  const io = Object.assign(new FakeIo({ connect: net.connect, run }), {
    nowMs: () => net.nowMs,
    sleep: (ms, signal) => pauser.pause(ms, signal),
  });
  const pauser = net.caller();
  const end = track(runCtl(["--endpoints=m1:2379", "lock", "l", "--", "job"], io));
  await net.sleep(1000);
  expect(Object.keys(times)).toEqual(["started"]);
  return { times, end, io };
}

test(
  "lock outlasts a restart and a compaction, and stops its program at once when its key is deleted",
  withMember(async (members) => {
    const { net } = members;
    const { times, end, io } = await holding(net);
    const client = net.client();
    await client.put({ key: Buffer.from("other") });
    await client.compact({ revision: (await client.put({ key: Buffer.from("other") })).header.revision });
    members.kill("m1");
    await members.restart("m1");
    await net.sleep(30_000);
    expect(times.terminated).toBeUndefined();
    await client.deleteRange({ key: Buffer.from("l/"), rangeEnd: Buffer.from("l0") });
    const deletedMs = net.nowMs;
    await net.sleep(2000);
    expect(times.terminated - deletedMs).toBeLessThan(100);
    expect([times.killed - times.terminated, end.value]).toEqual([1000, 1]);
    expect(io.errors).toMatch(/^Error: session expired\nThe key "l\/\w+" was deleted/);
  }),
);

test(
  "lock kills its program before a lease that it cannot renew has ended",
  withMember(async ({ net }) => {
    const { times, end } = await holding(net);
    net.stop("m1");
    await net.sleep(15_000);
    expect(times.terminated - times.started).toBeGreaterThan(8500);
    expect(times.killed - times.started).toBeLessThanOrEqual(10_000);
    expect(end.value).toBe(1);
  }),
);
