import { silentLogger } from "@quorate/base";
import { expect, test } from "vitest";
import { decodeChanges, encodeChanges } from "../format/events.ts";
import { noMark } from "../format/names.ts";
import { newMetrics } from "./metrics.ts";
import { Shipper } from "./shipper.ts";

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
  const shipper = new Shipper(context, "h", { last: 1, mark: noMark }, { of: async () => new Map() });
  for (const times of [[1], [2, 2, 9, 3, 4]]) {
    for (const atMs of times) shipper.add({ revision: shipper.received + 1, atMs, changes: encodeChanges(changes) });
    await shipper.run(signal);
  }
  expect(segments).toEqual([[1], [2, 2, 9], [3, 4], [1, 2, 2, 9]]);
});
