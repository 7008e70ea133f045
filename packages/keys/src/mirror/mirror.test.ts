/** A mirror from `a/` to `b/` of one real member. The destination reaches it under a name of its own. */
import { decodeKeyValue } from "@quorate/api";
import { expect, test } from "vitest";
import { withMember } from "../../../client/src/testing/test-members.ts";
import { collect, lost, refusal, track } from "../../../client/src/testing/test-network.ts";
import { rangeOfPrefix } from "../ranges.ts";
import { Mirror } from "./mirror.ts";

const bytes = (text) => Buffer.from(text);
const putOp = (key, value = "v") => ({ requestPut: { key: bytes(key), value: bytes(value) } });
const range = (prefix) => rangeOfPrefix(bytes(prefix));

function setUp(net) {
  const client = net.client();
  const forward = () => net.servers.get("m1");
  net.servers.set("to", { unary: (call) => forward().unary(call) });
  const lines = [];
  const pairsOf = async (prefix) => (await client.range(range(prefix))).kvs.map((row) => decodeKeyValue(row));
  return {
    client,
    lines,
    put: (key, value = "v") => client.put({ key: bytes(key), value: bytes(value) }),
    start: async (more = {}) => {
      const [source, destination] = ["m1", "to"].map((host) => net.client({ endpoints: [`${host}:2379`] }));
      const report = (line) => lines.push(line);
      const options = { prefix: bytes("a/"), newPrefix: bytes("b/"), opsMax: 128, timeoutMs: 5000, report, ...more };
      const end = track(new Mirror(source, destination, options).run());
      await net.sleep(1000);
      return { end, stop: () => source.close() };
    },
    /** Returns the pairs of the destination after a pause. */
    copied: async (ms = 3000) => {
      await net.sleep(ms);
      return (await pairsOf("b/"))
        .map(({ key, value }) => `${bytes(key).toString()}=${bytes(value).toString()}`)
        .join(" ");
    },
    /** Returns the number of changes in each revision of the destination. */
    revisionSizes: async () => {
      const { items } = collect(client.watch({ ...range("b/"), startRevision: 1 }));
      await net.sleep(3000);
      const all = items.flatMap(({ events }) => events.map(({ kv }) => kv.modRevision));
      return [...new Set(all)].map((revision) => all.filter((one) => one === revision).length);
    },
  };
}

test(
  "a mirror waits for a destination that is down or full, and reports each outage once",
  withMember(async ({ net }) => {
    const { start, put, copied, lines } = setUp(net);
    await put("a/1");
    const { end } = await start();
    net.stop("to");
    await put("a/2");
    expect(await copied(60_000)).toBe("b/1=v");
    net.on("KV/Txn", refusal("noSpace"), 5);
    net.start("to");
    expect([await copied(10_000), end.state]).toEqual(["b/1=v b/2=v", "pending"]);
    expect(lines).toEqual([expect.stringContaining("waiting for the destination"), "The destination answers again."]);
  }),
);

test(
  "a write that arrives after its retry neither replaces a newer value nor revives a deleted key",
  withMember(async ({ net }) => {
    const { start, put, copied, client } = setUp(net);
    await put("a/0");
    await start();
    const late = [];
    for (const key of ["a/1", "a/2"]) {
      net.on("KV/Txn", (call) => (late.push(call), lost), 1);
      await put(key, "old");
      await net.sleep(3000);
      await (key === "a/1" ? put(key, "new") : client.deleteRange({ key: bytes(key) }));
      await net.sleep(1000);
    }
    for (const call of late) expect((await call.forward()).ok).toBe(true);
    expect([late.length, await copied()]).toEqual([2, "b/0=v b/1=new"]);
  }),
);

test(
  "a mirror lengthens its deadline until a write passes a slow link",
  withMember(async ({ net }) => {
    const { start, put, copied } = setUp(net);
    await start();
    net.on("KV/Txn", (call) => net.sleep(30_000).then(() => (call.timeoutMs > 30_000 ? call.forward() : lost)));
    await put("a/1");
    expect(await copied(80_000)).toBe("b/1=v");
  }),
);

test(
  "a mirror copies a large transaction, a nested one and the deletion of a range as one revision each",
  withMember(async ({ net }) => {
    const { start, put, client, revisionSizes, copied, lines } = setUp(net);
    await start();
    await client.txn({ success: ["a/x", "a/y"].map((key) => putOp(key, "v".repeat(500_000))) });
    const inner = (at) => Array.from({ length: 50 }, (_, i) => putOp(`a/${at}-${i}`));
    await net.sleep(1000);
    await client.txn({ success: [0, 1, 2, 3].map((at) => ({ requestTxn: { success: inner(at) } })) });
    await net.sleep(1000);
    await put("b/2-own");
    await client.deleteRange(range("a/"));
    expect([await copied(), await revisionSizes(), lines]).toEqual(["b/2-own=v", [2, 200, 1, 202], []]);
  }),
);

test(
  "a mirror copies a value that has just fitted the source",
  withMember(async ({ net }) => {
    const { start, put, revisionSizes, lines } = setUp(net);
    await start();
    let length = 2 ** 20 - 16;
    while (!(await put("a/1", "v".repeat(length)).catch(() => false))) length -= 4;
    expect([await revisionSizes(), lines]).toEqual([[1], []]);
  }),
);

test(
  "a mirror names a revision that it must split, and fails for a key that the destination refuses",
  withMember(async ({ net }) => {
    const { start, put, client, revisionSizes, lines } = setUp(net);
    const { end } = await start();
    const limit = (call) => (call.host === "to" && call.message.length > 1000 ? refusal("requestTooLarge") : undefined);
    for (const method of ["KV/Txn", "KV/Put"]) net.on(method, limit);
    await client.txn({ success: ["a/1", "a/2"].map((key) => putOp(key, "v".repeat(600))) });
    await put("a/3", "v".repeat(2000));
    expect([await revisionSizes(), lines]).toEqual([
      [1, 1],
      [expect.stringContaining("revision 2 is copied in parts")],
    ]);
    expect(end.error.message).toContain('refuses the key "b/3"');
  }),
);

test(
  "a restarted mirror writes only differences, names deleted keys, and prunes them unless the source is empty",
  withMember(async ({ net }) => {
    const { start, put, client, copied, lines, revisionSizes } = setUp(net);
    for (const key of ["a/1", "a/2", "a/3", "a/4"]) await put(key);
    await (await start()).stop();
    await put("a/3", "new");
    for (const key of ["a/1", "a/4"]) await client.deleteRange({ key: bytes(key) });
    await (await start()).stop();
    expect([await copied(), await revisionSizes()]).toEqual(["b/1=v b/2=v b/3=new b/4=v", [4, 1]]);
    expect(lines).toEqual([
      "Only at the destination: b/1",
      "Only at the destination: b/4",
      expect.stringContaining("--prune"),
    ]);
    await (await start({ prunes: true })).stop();
    const { end } = await start({ prunes: true, prefix: bytes("typo/") });
    expect([await copied(), end.error.message]).toEqual(["b/2=v b/3=new", expect.stringContaining("has no keys")]);
  }),
);

test(
  "a mirror compares all keys again if the source has compacted its position",
  withMember(async ({ net }) => {
    const { start, put, client, copied, lines } = setUp(net);
    await put("a/1");
    await start({ prunes: true });
    net.onStream = () => lost;
    for (const { server } of net.openStreams) server.fail(lost.status, lost.message);
    await client.deleteRange({ key: bytes("a/1") });
    await put("a/2");
    await client.compact({ revision: (await put("a/3")).header.revision });
    net.onStream = undefined;
    expect(await copied()).toBe("b/2=v b/3=v");
    expect(lines).toContainEqual(expect.stringContaining("has compacted"));
  }),
);

test(
  "a mirror stops if its source goes back to an older revision",
  withMember(async (members) => {
    const { start, put, copied } = setUp(members.net);
    const restore = members.backUp();
    const { end } = await start();
    await put("a/1");
    await copied();
    await restore();
    await members.net.sleep(10_000);
    expect(end.error.message).toContain("has gone back from revision 2 to 1");
  }),
);

test(
  "after a compaction, a mirror does not replace a value by one that is older than its position",
  withMember(async ({ net }) => {
    const { start, put, client, copied } = setUp(net);
    await put("a/1", "old");
    const { end } = await start();
    net.onStream = () => lost;
    for (const { server } of net.openStreams) server.fail(lost.status, lost.message);
    // A restore of the source with a raised revision leaves this state.
    await put("b/1", "newer");
    await put("other");
    await client.compact({ revision: (await put("other")).header.revision });
    net.onStream = undefined;
    expect([await copied(), end.error.message]).toEqual(["b/1=newer", expect.stringContaining("b/1 differs")]);
  }),
);
