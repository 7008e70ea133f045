/** What a history asks of a real member. */
import { expect, test, vi } from "vitest";
import { withMember } from "../../../client/src/testing/test-members.ts";
import { judgeScan } from "../scan-cost.ts";
import { historyOf } from "./versions.ts";

const key = Buffer.from("k");
const silenceMs = 60_000;
const revisionsOf = ({ versions }) => versions.map(({ kv }) => kv.modRevision);
const downFrom = (first, length) => Array.from({ length }, (_, at) => first - at);
const putMany = (client, length, value = Buffer.from("v")) =>
  Promise.all(Array.from({ length }, () => client.put({ key, value })));

test.for([
  [16e6, "3.6.0", [true], false, 0],
  [17e6, "3.6.0", [true], true, 60_000],
  [17e6, "3.4.23", [true], true, 0],
  [17e6, "3.6.0", [false, true, false], true, 60_000],
  [17e6, "3.6.0", [false, false], false, 60_000],
  [17e6, "3.6.0", undefined, true, 60_000],
  [undefined, "", undefined, true, 0],
])("a scan of %s bytes at version %s with the etcd members %j is harmful: %s", ([used, version, etcd, harms, wait]) => {
  const cost = judgeScan(
    used && { dbSize: 1e9, dbSizeInUse: used, version },
    etcd && { members: etcd.map((isForeign) => ({ isForeign })) },
  );
  expect([cost.warning !== undefined, cost.silenceMs]).toEqual([harms, wait]);
});

test(
  "a history that must not scan reads a key back to its creation or the compaction, without a watch",
  withMember(async ({ net }) => {
    const client = net.client();
    const watch = vi.spyOn(client, "watch");
    const read = async () => {
      const history = await historyOf(client, { key }, { silenceMs, confirmScan: () => false });
      return [revisionsOf(history), history.unsearchedBefore, history.compactRevision];
    };
    await putMany(client, 1);
    await client.deleteRange({ key });
    expect(await read()).toEqual([[], 4, 0]);
    await putMany(client, 4);
    expect(await read()).toEqual([[7, 6, 5, 4], 4, 0]);
    await client.compact({ revision: 6 });
    expect(await read()).toEqual([[7, 6], undefined, 6]);
    expect(watch).not.toHaveBeenCalled();
  }),
);

test(
  "the newest versions of a busy key cost one read each, and no watch",
  withMember(async ({ net }) => {
    const client = net.client();
    await putMany(client, 200);
    const [watch, range] = [vi.spyOn(client, "watch"), vi.spyOn(client, "range")];
    const history = await historyOf(client, { key }, { silenceMs, versionsMax: 5 });
    expect([revisionsOf(history), history.omitted]).toEqual([downFrom(201, 5), 195]);
    expect([watch.mock.calls.length, range.mock.calls.length]).toEqual([0, 8]);
  }),
);

/** A store with a million revisions, of which `first` to `last` have written the key. It counts the sent events. */
function oldStore(first, last) {
  const header = { revision: 1e6 };
  const timer = () => ({ cancel: () => undefined });
  const store = {
    sent: 0,
    time: { later: timer, every: timer },
    range: async () => ({ header, kvs: [] }),
    status: async () => ({ header, version: "3.7.0" }),
    async *watch({ startRevision }) {
      for (let from = Math.max(first, startRevision); from <= last; from += 1000) {
        const events = Array.from({ length: Math.min(1000, last - from + 1) }, (_, at) => ({
          type: "put",
          kv: { key, value: key, createRevision: first, modRevision: from + at, version: from + at - first + 1 },
        }));
        store.sent += events.length;
        yield { header, events };
      }
      yield { header, events: [] };
    },
  };
  return store;
}

test.for([
  [2, 1e6, 50],
  [2, 400_000, 50],
  [300_000, 900_000, 20_000],
  [2, 9000, 20_000],
])("a scan of the versions %i to %i reads little more than the newest %i", async ([first, last, versionsMax]) => {
  const store = oldStore(first, last);
  const history = await historyOf(store, { key }, { silenceMs, versionsMax });
  const count = Math.min(versionsMax, last - first + 1);
  expect([revisionsOf(history), history.omitted]).toEqual([downFrom(last, count), last - first + 1 - count]);
  expect(store.sent).toBeLessThan(count + 40_000);
});

test(
  "a deleted key with many versions in two lives gets each version once, and few watches",
  withMember(async ({ net }) => {
    const client = net.client();
    for (const count of [200, 60]) {
      for (let i = 0; i < count; i += 20) await putMany(client, 20, Buffer.alloc(20_000));
      await client.deleteRange({ key });
    }
    const watch = vi.spyOn(client, "watch");
    expect(revisionsOf(await historyOf(client, { key }, { silenceMs, versionsMax: 200 }))).toEqual(downFrom(263, 200));
    expect(watch).toHaveBeenCalledTimes(2);
  }),
);

test(
  "a history counts exactly what it omits, also after a compaction, unless a scan harms the cluster",
  withMember(async ({ net }) => {
    const client = net.client();
    for (let i = 0; i < 300; i++) await client.put({ key: Buffer.from(`k${i % 250}`), value: Buffer.alloc(50_000) });
    await client.deleteRange({ key: Buffer.from("k0") });
    const read = async (options) => {
      const all = { silenceMs, bytesMax: 1e6, countsOmitted: true, ...options };
      const { versions, omitted, isOmittedExact } = await historyOf(client, { key, rangeEnd: Buffer.from("l") }, all);
      return { kept: versions.length, omitted, isOmittedExact };
    };
    expect(await read()).toEqual({ kept: 20, omitted: 281, isOmittedExact: true });
    for (const options of [{ confirmScan: () => true }, { countsOmitted: false }]) {
      const bound = await read(options);
      expect(bound).toMatchObject({ kept: 20, isOmittedExact: false });
      expect(bound.omitted).toBeLessThan(281);
    }
    expect(await read({ confirmScan: () => true, bytesMax: 1e9 })).toEqual({
      kept: 301,
      omitted: 0,
      isOmittedExact: true,
    });
    // This drops the first versions of ten keys.
    await client.compact({ revision: 261 });
    expect(await read()).toEqual({ kept: 20, omitted: 271, isOmittedExact: true });
  }),
);

test.for([2, 4, 6])("a history gives only a lower bound if a compaction comes before its watch number %i", (number) =>
  withMember(async ({ net }) => {
    const client = net.client();
    for (let i = 0; i < 300; i++) await client.put({ key: Buffer.from(`k${i % 50}`), value: Buffer.alloc(50_000) });
    const watch = client.watch.bind(client);
    let watches = 0;
    vi.spyOn(client, "watch").mockImplementation(async function* (...args) {
      if (++watches === number) await client.compact({ revision: 200 });
      yield* watch(...args);
    });
    const options = { silenceMs, bytesMax: 1e6, countsOmitted: true };
    const history = await historyOf(client, { key, rangeEnd: Buffer.from("l") }, options);
    expect(history).toMatchObject({ compactRevision: 200, isOmittedExact: false });
    expect(revisionsOf(history)).toEqual(downFrom(301, 19));
    expect(history.omitted).toBeLessThan(300 - 19);
  })(),
);
