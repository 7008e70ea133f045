import { encodeKeyValue } from "@quorate/api";
import { silentLogger } from "@quorate/base";
import { expect, test } from "vitest";
import { decodeChanges, encodeChanges } from "../format/events.ts";
import { noMark } from "../format/names.ts";
import { LeaseTimes } from "./lease-times.ts";
import { newMetrics } from "./metrics.ts";
import { Shipper } from "./shipper.ts";

const noUsers = { onReceived: () => undefined, stamp: async (revisions) => revisions };

test("the times in a segment never fall, also in a merged one, when the clock is set back", async () => {
  const changes = [true, false].map((isDeletion) => ({ isDeletion, row: Buffer.from("row") }));
  const segments: number[][] = [];
  const writeEvents = async (_timeline, { revisions }) => {
    segments.push(revisions.map(({ atMs }) => atMs));
    expect(decodeChanges(revisions[0].changes)).toEqual(changes);
    return { last: revisions.at(-1).revision, mark: noMark };
  };
  const signal = AbortSignal.abort();
  const target = { writeEvents, recipients: [] };
  const context = { target, metrics: newMetrics(), logger: silentLogger, signal, intervalMs: 1000 };
  const leases = { of: async () => new Map(), onShipped: () => undefined };
  const shipper = new Shipper(context, "h", { last: 1, mark: noMark }, leases, noUsers);
  for (const times of [[1], [2, 2, 9, 3, 4]]) {
    for (const atMs of times) shipper.add({ revision: shipper.received + 1, atMs, changes: encodeChanges(changes) });
    await shipper.run(signal);
  }
  expect(segments).toEqual([[1], [2, 2, 9], [3, 4], [1, 2, 2, 9]]);
});

test("the agent forgets an idle lease, but none that is in use or waits for its upload", async () => {
  let isClusterLost = false;
  const leaseTimeToLive = async () => (isClusterLost ? Promise.reject(new Error("lost")) : { grantedTtl: 9 });
  const times = new LeaseTimes({ leaseTimeToLive }, () => undefined);
  const writeEvents = async (_timeline, { revisions }) => ({
    last: revisions.at(-1).revision,
    lastMs: revisions.at(-1).atMs,
    mark: noMark,
  });
  const signal = AbortSignal.abort();
  const context = { target: { writeEvents, recipients: [] }, metrics: newMetrics(), logger: silentLogger, signal };
  const shipper = new Shipper({ ...context, intervalMs: 1000 }, "h", { last: 1, mark: noMark }, times, noUsers);
  const putsAt = (minute, ...leases) => {
    const rows = leases.map((lease) => encodeKeyValue({ key: Buffer.from(`${lease}`), version: 2, lease }));
    const changes = encodeChanges(rows.map((row) => ({ isDeletion: false, row })));
    return { revision: shipper.received + 1, atMs: minute * 60_000, changes };
  };
  const [idle, used, waiting] = [1n, 2n, 3n];
  await times.of([putsAt(30, waiting)]);
  for (const [minute, ...leases] of [
    [0, idle, used, waiting],
    [8, used],
    [16, 0n],
  ]) {
    shipper.add(putsAt(minute, ...leases));
    await shipper.run(signal);
  }
  isClusterLost = true;
  expect([...(await times.of([putsAt(30, idle, used, waiting)])).values()]).toEqual([0, 9, 9]);
});
