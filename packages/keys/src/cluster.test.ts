/** Reads and writes against a real member under virtual time. tests/e2e/keys.test.ts runs the commands. */
import { toLeaseId } from "@quorate/base";
import { expect, test } from "vitest";
import { withMember } from "../../client/src/testing/test-members.ts";
import { applyPlan } from "./apply.ts";
import { childrenOf } from "./children.ts";
import { exportKeys } from "./export.ts";
import { doublesPrefix, doublesSlash, lacksSlash, planImport } from "./import.ts";
import { importLines } from "./preview.ts";
import { rangeOfPrefix } from "./ranges.ts";
import { historyOf } from "./history/versions.ts";

const bytes = (text) => Buffer.from(text, "latin1");
const text = (data) => Buffer.from(data).toString("latin1");
const put = async (client, key, value = "v", lease = 0n) =>
  (await client.put({ key: bytes(key), value: bytes(value), lease })).header.revision;
const numbered = (count, start = "") => Object.fromEntries(Array.from({ length: count }, (_, at) => [start + at, "v"]));

function planOf(client, prefix, pairs, more = {}) {
  const entries = Object.keys(pairs)
    .sort()
    .map((name) => ({ name: bytes(name), value: bytes(pairs[name]) }));
  return planImport(client, { prefix: bytes(prefix), file: { entries }, prunes: false, txnOpsMax: 128, ...more });
}
const importAll = async (client, prefix, file) => applyPlan(client, await planOf(client, prefix, file), "import");

async function exported(client, prefix, revision, parts = []) {
  await exportKeys(client, bytes(prefix), revision, {
    write: async (part) => void parts.push(Buffer.from(part).toString()),
  });
  return parts.join("");
}

/** Runs `act` once, before the first read that fits. */
function beforeRead(client, fits, act) {
  const range = client.range.bind(client);
  let isDone = false;
  client.range = async (request, options) => {
    if (!isDone && fits(request)) {
      isDone = true;
      await act();
    }
    return await range(request, options);
  };
}

test(
  "a listing reads one page of a large folder, and names a key that equals the prefix",
  withMember(async ({ net }) => {
    const client = net.client();
    await importAll(client, "a/", { "": "v", ...numbered(600, "big/"), big0: "v", "/x": "v" });
    const names = [];
    const rows = [];
    const read = (request) => client.range(request).then((page) => (rows.push(page.kvs.length), page));
    for await (const { children } of childrenOf(read, bytes("a/")))
      names.push(...children.map(({ key, isFolder }) => `${text(key)} ${isFolder}`));
    expect([names, rows]).toEqual([
      ["a/ false", "a// true", "a/big/ true", "a/big0 false"],
      [100, 1],
    ]);
  }),
);

test(
  "an export has the keys of one revision in the order of their bytes, and no control character",
  withMember(async ({ net }) => {
    const client = net.client();
    const pairs = { "": "", 10: "\xff\xfe", 9: "\xef\xbb\xbfa\r\n", "\x1b": "\0", "\xc3\xa9": "\xc2\x9b" };
    let revision = await put(client, "a/__proto__");
    for (const [name, value] of Object.entries(pairs)) revision = await put(client, `a/${name}`, value);
    await put(client, "a/later");
    const file = await exported(client, "a/", revision);
    expect(file.split("\n")).toEqual([
      "{",
      '  "": "",',
      '  "\\u001b": {"base64": "AA=="},',
      '  "10": {"base64": "//4="},',
      '  "9": "\\ufeffa\\r\\n",',
      '  "__proto__": "v",',
      '  "é": "\\u009b"',
      "}",
      "",
    ]);
  }),
);

test(
  "an export escapes each ASCII byte so that JSON.parse returns it, also in large values",
  withMember(async ({ net }) => {
    const client = net.client();
    const values = [
      ...Array.from({ length: 127 }, (_, at) => `a${String.fromCharCode(at + 1)}b`),
      "x".repeat(900_000),
      '"'.repeat(900_000),
    ];
    await importAll(client, "a/", Object.fromEntries(values.entries()));
    const file = await exported(client, "a/", 0);
    expect(Object.values(JSON.parse(file))).toEqual(values);
    expect(file.replaceAll("\n", "")).not.toMatch(/\p{Cc}/u);
  }),
);

test(
  "an export names a key that is not UTF-8, and does not close its JSON",
  withMember(async ({ net }) => {
    const client = net.client();
    const parts = [];
    await expect(exported(client, "a/", await put(client, "a/\xff"), parts)).rejects.toThrow('"a/\\xff" is not UTF-8');
    expect(parts.join("")).toBe("{");
  }),
);

test(
  "an import leaves keys with a lease, and never overwrites a change after its plan",
  withMember(async ({ net }) => {
    const client = net.client();
    const lease = toLeaseId((await client.leaseGrant(600)).id);
    for (const name of ["other", "same", "unnamed"]) await put(client, `a/${name}`, "v", lease);
    await put(client, "a/old");
    const plan = await planOf(client, "a/", { other: "new", same: "v", raced: "1", new: "1" }, { prunes: true });
    expect([...importLines(plan)]).toEqual([
      'skip   "a/other": it has a lease',
      'put    a/new    "1"',
      "delete a/old",
      'put    a/raced  "1"',
    ]);
    const revisionBefore = await put(client, "a/raced", "theirs");
    expect(await applyPlan(client, plan, "import")).toMatchObject({
      revisions: [revisionBefore + 1],
      skipped: [{ why: "changed" }],
    });
    expect(JSON.parse(await exported(client, "a/", 0))).toEqual({ new: "1", raced: "theirs" });
    expect((await client.leaseTimeToLive(lease, true)).keys).toHaveLength(3);
  }),
);

test.for([
  ["p/shop", "db", true, true],
  ["p/shop", "db", false, false],
  ["p/shop", "/other", true, false],
  ["p/shop/", "other", true, false],
  ["p/sho", "db", true, false],
  ["p/", "other", true, false],
  ["", "other", true, false],
])("an import below %j of the name %j with prunes=%s lacks a slash: %s", ([prefix, name, prunes, expected]) =>
  withMember(async ({ net }) => {
    const client = net.client();
    for (const key of ["/a", "p//a", "p/shop/db", "p/shopping/cart"]) await put(client, key);
    const file = { entries: [{ name: bytes(name), value: bytes("v") }] };
    const request = { prefix: bytes(prefix), file, prunes, txnOpsMax: 128 };
    expect(lacksSlash(request, await planImport(client, request))).toBe(expected);
  })(),
);

test.for([
  ["p/shop/", "/db", true, true],
  ["p/shop/", "/db", false, false],
  ["p/shop/", "/other", true, false],
  ["p/shop", "/db", true, false],
  ["q/", "/a", true, false],
])("an import below %j of the name %j with prunes=%s doubles a slash: %s", ([prefix, name, prunes, expected]) =>
  withMember(async ({ net }) => {
    const client = net.client();
    for (const key of ["p/shop/db", "q//a", "q/a"]) await put(client, key, "old");
    const file = { entries: [{ name: bytes(name), value: bytes("v") }] };
    const request = { prefix: bytes(prefix), file, prunes, txnOpsMax: 128 };
    expect(doublesSlash(request, await planImport(client, request))).toBe(expected);
  })(),
);

test.for([
  ["app/", ["app/db"], true, true],
  ["app", ["app/db", "app/new"], true, true],
  ["app/", ["app/db"], false, false],
  ["app/", ["app/new"], true, false],
  ["app/", ["app/db", "other"], true, false],
  ["", ["app/new"], true, false],
])("an import below %j of the names %j with prunes=%s doubles the prefix: %s", ([prefix, names, prunes, expected]) =>
  withMember(async ({ net }) => {
    const client = net.client();
    await put(client, "app/db");
    const file = { entries: names.map((name) => ({ name: bytes(name), value: bytes("v") })) };
    const request = { prefix: bytes(prefix), file, prunes, txnOpsMax: 128 };
    expect(doublesPrefix(request, await planImport(client, request))).toBe(expected);
  })(),
);

test(
  "an interrupted import names its revisions, and the next plan has the rest",
  withMember(async ({ net }) => {
    const client = net.client();
    const stop = new AbortController();
    const plan = await planOf(client, "a/", numbered(300));
    const applying = applyPlan(client, plan, "import", { signal: stop.signal, onProgress: () => stop.abort() });
    await expect(applying).rejects.toMatchObject({
      message: expect.stringContaining("after 1 of 3"),
      revisions: [2],
    });
    expect((await planOf(client, "a/", numbered(300))).transactions.flat()).toHaveLength(300 - 128);
  }),
);

test(
  "an import plans again after a compaction in the middle of its read",
  withMember(async ({ net }) => {
    const client = net.client();
    await importAll(client, "a/", numbered(50));
    beforeRead(
      client,
      ({ limit }) => limit > 32,
      async () => client.compact({ revision: await put(client, "a/0", "new") }),
    );
    expect([...importLines(await planOf(client, "a/", numbered(50)))]).toEqual(['put    a/0  "new" -> "v"']);
  }),
);

const historyText = ({ versions }) => versions.map(({ type, kv }) => `${kv.modRevision} ${type} ${text(kv.key)}`);

test(
  "a history has deletions, and each value at the compacted revision once",
  withMember(async ({ net }) => {
    const client = net.client();
    for (const key of ["a/x", "a/x", "a/y"]) await put(client, key);
    await client.compact({ revision: 4 });
    await client.deleteRange(rangeOfPrefix(bytes("a/")));
    const history = await historyOf(client, rangeOfPrefix(bytes("a/")), { silenceMs: 60_000 });
    expect(historyText(history)).toEqual(["5 delete a/x", "5 delete a/y", "4 put a/y", "3 put a/x"]);
    expect(history).toMatchObject({ compactRevision: 4, isComplete: true, omitted: 0 });
    const short = await historyOf(client, rangeOfPrefix(bytes("a/")), { silenceMs: 60_000, bytesMax: 900 });
    expect([historyText(short), short.omitted]).toEqual([["5 delete a/x", "5 delete a/y"], 2]);
  }),
);

test(
  "a history begins again after a compaction in the middle of its search",
  withMember(async ({ net }) => {
    const client = net.client();
    await client.compact({ revision: await put(client, "k") });
    await put(client, "k");
    beforeRead(
      client,
      ({ limit }) => limit > 0,
      async () => client.compact({ revision: await put(client, "other") }),
    );
    const history = await historyOf(client, { key: bytes("k") }, { silenceMs: 60_000 });
    expect([historyText(history), history.compactRevision]).toEqual([["3 put k"], 4]);
  }),
);
