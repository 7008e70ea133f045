import { Certificates } from "@quorate/platform/testing";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { z } from "zod";
import { bytes, CompactedError, connect, InputError, InvalidValueError, json, KvError, text } from "../index.ts";
import { describeArgument } from "./input.ts";
import { callerOptionsOf } from "./settings.ts";
import { LiveSession } from "./session.ts";

// Nothing is sent: each call fails before.
const etcd = connect({ endpoints: "unix:none" });
const keys = etcd.keyspace("k/");
const all = etcd.keyspace("");
const wrong = (value: unknown): never => value as never;
const resources = { resources: new Set() };
const session = new LiveSession(wrong(resources), wrong({ leaseId: 1n, signal: new AbortController().signal }));
const extra = wrong({ extra: 1 });
const work = (): void => undefined;
afterAll(() => etcd.close());
afterEach(() => void vi.unstubAllEnvs());

test.each<[string, () => unknown]>([
  ['connect has no option "hosts"; it has endpoints', () => connect(wrong({ hosts: "a" }))],
  ["an endpoint must be a string", () => connect(wrong({ endpoints: undefined }))],
  ["endpoints is empty", () => connect({ endpoints: " , " })],
  ["invalid endpoint", () => connect({ endpoints: "a:1/path" })],
  ["invalid endpoint", () => connect({ endpoints: "a:1/path", tls: {} })],
  ['"http://***@a:1"; use host:port', () => connect({ endpoints: "http://root:secret@a:1" })],
  ["tls has no effect on http://a:1", () => connect({ endpoints: "http://a:1", tls: {} })],
  ["tls.ca is a path", () => connect({ tls: { ca: "/etc/ssl/ca.pem" } })],
  ["decode it with 'base64 -d'", () => connect({ tls: { ca: btoa("-----BEGIN CERTIFICATE-----") } })],
  ["both cert and key", () => connect({ tls: { cert: "" } })],
  ["user must be { name, password }", () => connect({ user: wrong("root:secret") })],
  ["user.password must be a string", () => connect({ user: wrong({ name: "root" }) })],
  ["timeoutMs must be a number above 0", () => connect({ timeoutMs: Number.NaN })],
  ["clusterId must be a hexadecimal ID", () => connect({ clusterId: "xyz" })],
  ["the prefix of a keyspace must be a string", () => etcd.keyspace(wrong(undefined))],
  ["the codec of a keyspace must be a result of json()", () => etcd.keyspace("", wrong(json))],
  ["the codec of a keyspace must be a result of json()", () => etcd.keyspace("", wrong(z.string()))],
  ["must be a Standard Schema, but is undefined", () => json(wrong(undefined))],
  ["the key must be a string, but is 7", () => keys.get(wrong(7))],
  ["the key must be valid Unicode", () => keys.put("\ud800", "")],
  ["the key is empty", () => all.delete("")],
  ["the key must be a string", () => keys.delete(wrong(undefined))],
  ["call deleteAll()", () => keys.deletePrefix("")],
  ["call deleteAll()", () => keys.op.deletePrefix("")],
  ["must be a string, but is undefined", () => keys.deletePrefix(wrong(undefined))],
  ["pass { wholeStore: true }", () => all.deleteAll()],
  ['deleteAll has no option "prefix"', () => keys.deleteAll(wrong({ prefix: "a" }))],
  ['put has no option "ttl"', () => keys.put("a", "", wrong({ ttl: 5 }))],
  ["a promise; await it first", () => keys.put("a", "", { session: wrong(Promise.resolve()) })],
  ["takes a signal as { signal }", () => keys.get("a", wrong(AbortSignal.abort()))],
  ["the entry must be a result of get", () => keys.replace(wrong(undefined), "")],
  ["from must be an integer of at least 1, but is NaN", () => keys.watch({ from: Number.NaN })],
  ["modRevision must be an integer", () => keys.when("a").modRevision(wrong(undefined))],
  ["takes only the value", () => keys.when("a").value(...(["!=", "b"] as unknown as [string]))],
  ["op.get takes no options", () => keys.op.get(...(["a", { revision: 1 }] as unknown as [string]))],
  ['a transaction has no option "compare"', () => etcd.txn(wrong({ compare: [] }))],
  ["a condition must be like", () => etcd.txn({ if: [wrong(undefined)] })],
  ["must come from keyspace.op", () => etcd.txn(wrong(Object.fromEntries([["else", [Promise.resolve()]]])))],
  ["ttlSeconds must be an integer", () => etcd.session({ ttlSeconds: 0.5 })],
  ["the name of the election is empty", () => etcd.lead("", () => undefined)],
  ["the action of an edit must be one of", () => etcd.members.plan([wrong({ remove: "m3" })])],
  ["the options of get must be an object, but is null", () => keys.get("a", wrong(null))],
  ["the options of get must be an object, but is an array", () => keys.get("a", wrong([]))],
  ["the options of get must be an object, but is 5", () => keys.get("a", wrong(5))],
  ["signal must be an AbortSignal", () => keys.get("a", { signal: wrong(new AbortController()) })],
  ["timeoutMs must be a number above 0, but is 0", () => keys.get("a", { timeoutMs: 0 })],
  ['timeoutMs must be a number above 0, but is "5"', () => keys.get("a", { timeoutMs: wrong("5") })],
  ["revision must be an integer of at least 1", () => keys.get("a", { revision: 0 })],
  ["the codec of a keyspace", () => etcd.keyspace("", wrong({ encode: work }))],
  ["the codec of a keyspace", () => etcd.keyspace("", wrong({ decode: work }))],
  ["the entry must be a result of get", () => keys.delete(wrong({ key: "a", modRevision: 0 }))],
  ["the entry must be a result of get", () => keys.delete(wrong({ key: "a", modRevision: 1.5 }))],
  ["ttlSeconds must be an integer of at least 1", () => keys.put("a", "", { ttlSeconds: 0 })],
  ["the prefix must be a string", () => keys.count({ prefix: wrong(1) })],
  ["prefix must be a string", () => keys.list({ prefix: wrong(1) })],
  ["after must be a string", () => keys.list({ after: wrong(1) })],
  ["limit must be an integer of at least 0", () => keys.list({ limit: -1 })],
  ["revision must be an integer of at least 1", () => keys.list({ revision: 0 })],
  ["pageSize must be an integer of at least 1", () => keys.keys({ pageSize: 0 })],
  ["onInvalid must be a function", () => keys.list({ onInvalid: wrong(1) })],
  ['keys has no option "onInvalid"', () => keys.keys(wrong({ onInvalid: work }))],
  ["onInvalid must be a function", () => keys.watch({ onInvalid: wrong(1) })],
  ["a key or a prefix, but not both", () => keys.watch({ key: "a", prefix: "a" })],
  ["prefix must be a string", () => keys.follow({ prefix: wrong(1) })],
  ["onError must be a function", () => keys.follow({ onError: wrong(1) })],
  ["the key must be a string", () => keys.when(wrong(1))],
  ["the key must be a string", () => keys.op.delete(wrong(1))],
  ["the prefix to delete must be a string", () => keys.op.deletePrefix(wrong(1))],
  ["session must be the result of session()", () => keys.op.put("a", "", { session: wrong({}) })],
  ["the relation must be", () => keys.when("a").version(wrong(">="), 1)],
  ["version must be an integer, but is -1", () => keys.when("a").version(-1)],
  ["version must be an integer, but is 1.5", () => keys.when("a").version(1.5)],
  ['version must be an integer, but is ">"', () => keys.when("a").version(wrong(">"))],
  ["if must be an array of conditions", () => etcd.txn({ if: wrong(keys.when("a").exists()) })],
  ["else must be an array of operations", () => etcd.txn({ else: wrong(keys.op.get("a")) })],
  ["the first argument of atomically must be a function", () => etcd.atomically(wrong(undefined))],
  ["the work of lead must be a function", () => etcd.lead("e", wrong(undefined))],
  ["value must be a string", () => etcd.lead("e", work, { value: wrong(1) })],
  ["ttlSeconds must be an integer", () => etcd.lead("e", work, { ttlSeconds: 0 })],
  ["onError must be a function", () => etcd.lead("e", work, { onError: wrong(1) })],
  ["the name of the election must be a string", () => etcd.leader(wrong(1))],
  ["the name of the lock is empty", () => session.lock("")],
  ['mode must be "read" or "write"', () => session.lock("l", { mode: wrong("shared") })],
  ["permits must be an integer of at least 1", () => session.lock("l", { permits: 0 })],
  ["a mode or permits, but not both", () => etcd.withLock("l", work, { mode: "read", permits: 2 })],
  ["label must be a string", () => etcd.withLock("l", work, { label: wrong(1) })],
  ["the work of withLock must be a function", () => etcd.withLock("l", wrong({}))],
  ["ttlSeconds must be an integer", () => etcd.withLock("l", work, { ttlSeconds: 0 })],
  ['lock has no option "ttlSeconds"', () => session.lock("l", wrong({ ttlSeconds: 5 }))],
  ["ttlSeconds must be an integer", () => etcd.services.register("s", { address: "a" }, { ttlSeconds: 0 })],
  ["onStale must be a function", () => keys.follow({ onStale: wrong(true) })],
  ['the event must be "change"', () => etcd.connection.on(wrong("connected"), work)],
  ["the listener must be a function", () => etcd.connection.on("change", wrong(undefined))],
  ["the name of the service is empty", () => etcd.services.list("")],
  ["the address is empty", () => session.register("s", { address: "", id: "a" })],
  ["the id is empty", () => session.register("s", { address: "a", id: "" })],
  ["the path of the snapshot is empty", () => etcd.maintenance.saveSnapshot("")],
  ["the revision must be an integer above 0", () => etcd.maintenance.compact(0)],
  ["the revision must be an integer above 0", () => etcd.maintenance.compact(1.5)],
  ["the edits must be an array", () => etcd.members.apply(wrong({}))],
  ["the member of an edit is empty", () => etcd.members.plan([{ action: "remove", member: "" }])],
  [
    'the edit remove has no option "zone"',
    () => etcd.members.plan([wrong({ action: "remove", member: "m", zone: "z" })]),
  ],
  ["peerUrls must be an array", () => etcd.members.plan([wrong({ action: "add", member: "m" })])],
  ["onProgress must be a function", () => etcd.members.apply([], { onProgress: wrong(1) })],
  ["tls.ca must be the content of a PEM file", () => connect({ tls: { ca: wrong(1) } })],
  ["tls.renewed must be a function", () => connect({ tls: { renewed: wrong(1) } })],
  ["user.name is empty", () => connect({ user: { name: "", password: "secret" } })],
  ["followMembers must be true or false", () => connect({ followMembers: wrong("no") })],
  ["clusterId must be a hexadecimal ID", () => connect({ clusterId: wrong(7) })],
  ["requestBytesMax must be an integer", () => connect({ requestBytesMax: 0 })],
  ...Object.entries({
    tls: () => connect({ tls: extra }),
    user: () => connect({ user: extra }),
    count: () => keys.count(extra),
    list: () => keys.list(extra),
    delete: () => keys.delete("a", extra),
    deletePrefix: () => keys.deletePrefix("a", extra),
    watch: () => keys.watch(extra),
    follow: () => keys.follow(extra),
    "op.put": () => keys.op.put("a", "", extra),
    txn: () => etcd.txn({}, extra),
    atomically: () => etcd.atomically(work, extra),
    session: () => etcd.session(extra),
    check: () => session.check(extra),
    lock: () => session.lock("l", extra),
    tryLock: () => session.tryLock("l", extra),
    register: () => session.register("s", { address: "a" }, extra),
    "an instance": () => session.register("s", extra),
    lead: () => etcd.lead("e", work, extra),
    withLock: () => etcd.withLock("l", work, extra),
    lockStatus: () => etcd.lockStatus("l", extra),
    "services.register": () => etcd.services.register("s", { address: "a" }, extra),
    leader: () => etcd.leader("e", extra),
    "services.list": () => etcd.services.list("s", extra),
    "services.follow": () => etcd.services.follow("s", extra).next(),
    saveSnapshot: () => etcd.maintenance.saveSnapshot("b", extra),
    compact: () => etcd.maintenance.compact(1, extra),
    "members.status": () => etcd.members.status(extra),
    "members.plan": () => etcd.members.plan([], extra),
    "members.apply": () => etcd.members.apply([], extra),
    "the new member": () => etcd.members.replace("m", extra),
  }).map(([name, call]): [string, () => unknown] => [`${name} has no option "extra"`, call]),
])("wrong input gets an InputError with the text %j", async (message, call) => {
  const error: unknown = await (async () => call())().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(InputError);
  expect(String(error)).toContain(message);
  expect(String(error)).not.toContain("secret");
});

test.each([
  [text(), 7, "without a codec such as json(), it must be a string"],
  [bytes(), "a", "it must be a Uint8Array"],
  [json(), undefined, "JSON has no undefined"],
  [json(), { a: [Number.NaN] }, "JSON has no NaN"],
  [json(), { a: new Map() }, "JSON has no Map"],
  [json(), { a: new Set() }, "no Set"],
  [json(), [Promise.resolve()], "it contains a promise"],
  [text(), "\ud800", "it must be valid Unicode"],
  [{ encode: () => "a", decode: work }, 1, "the result of encode must be a Uint8Array"],
  [
    json({
      "~standard": { validate: () => ({ issues: [{ message: "one", path: ["a", { key: 0 }] }, { message: "two" }] }) },
    }),
    1,
    'cannot write the value for key "k/a": a.0: one; two',
  ],
  [json(), 1n, "BigInt"],
  [json(z.object({ at: z.date() })), { at: new Date() }, "at: "],
  [json(z.string().refine(async () => false, "is taken")), "a", "is taken"],
])("a value that could not be read again is refused with its key: %#", async (codec, value, why) => {
  const error: unknown = await etcd
    .keyspace("k/", wrong(codec))
    .put("a", wrong(value))
    .catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(InvalidValueError);
  expect(error).toMatchObject({ key: "k/a", message: expect.stringContaining(why) });
});

test("endpoints are read as environment files pass them on", () => {
  vi.stubEnv("ETCDCTL_ENDPOINTS", '\ufeff"http://a:1, http://b:1,"\r');
  expect(connect().client.endpoints).toEqual(["http://a:1", "http://b:1"]);
  expect(connect({ endpoints: ["a:1,b:1", " a:1 "] }).client.endpoints).toEqual(["a:1", "b:1"]);
});

test("certificates are read as editors and variables keep them, and a wrong key is named", () => {
  const files = new Certificates();
  try {
    for (const name of ["one", "two"]) files.createCa(name);
    const cert = files.read("one.pem");
    const key = files.read("one.key");
    const tls = {
      ca: Buffer.from(`\ufeff${cert}`, "utf16le"),
      cert: cert.replaceAll("\n", "\\n"),
      key: key.replaceAll("\n", "\r\n"),
    };
    expect(connect({ tls }).client.isClosed).toBe(false);
    expect(callerOptionsOf({ tls: { ca: cert, serverName: "n" } }).tls).toEqual({
      ca: expect.stringContaining(cert),
      serverName: "n",
    });
    expect(() => connect({ tls: { cert, key: files.read("two.key") } })).toThrow(
      "does not belong to the first certificate",
    );
    expect(() => connect({ tls: { cert, key: cert } })).toThrow("no unencrypted private key");
  } finally {
    files.remove();
  }
});

test("connect guards its cluster and follows the members by default, and passes on its other options", () => {
  vi.stubEnv("ETCDCTL_ENDPOINTS", undefined);
  const defaults = {
    endpoints: ["127.0.0.1:2379"],
    tls: undefined,
    user: undefined,
    oneCluster: true,
    followMembers: true,
    namesLastError: true,
  };
  expect(callerOptionsOf({})).toStrictEqual(defaults);
  const options = { user: { name: "u", password: "" }, timeoutMs: 1, followMembers: false, requestBytesMax: 1 };
  expect(callerOptionsOf({ ...options, clusterId: " 1f " })).toEqual({ ...defaults, ...options, oneCluster: 0x1fn });
  expect(callerOptionsOf({ clusterId: 7n }).oneCluster).toBe(7n);
});

test.each([
  ["x".repeat(81), `"${"x".repeat(80)}"`],
  [work, "a function"],
  [{ password: "secret" }, "an object"],
  [["secret"], "an array"],
  [null, "null"],
])("a wrong argument is shown without its content: %#", (value, expected) => {
  expect(describeArgument(value)).toBe(expected);
});

test("operations can be mapped over keys, although map passes an index", () => {
  expect(["a", "b"].map((key, at) => keys.op.get(...([key, at] as unknown as [string])).key)).toEqual(["a", "b"]);
});

test.each<[unknown, string, unknown]>([
  [json(), '{"a":null,"b":{},"c":1}', { a: null, b: {}, c: 1 }],
  [json(z.object({ a: z.number() })), '{"a":1}', { a: 1 }],
  [text(), "\ufffd", "\ufffd"],
])("a codec writes a valid value, and reads it from a part of a larger array: %#", async (codec, stored, value) => {
  const typed = codec as ReturnType<typeof json<unknown>>;
  expect(String(await typed.encode(value))).toBe(stored);
  expect(await typed.decode(new TextEncoder().encode(`x${stored}x`).subarray(1, -1))).toEqual(value);
});

test("json reads a value after a byte order mark, and a value that has a method then is not awaited", () => {
  expect(json().decode(Buffer.from("\ufeff1"))).toBe(1);
  const result = { value: 1, then: work };
  expect(json({ "~standard": { validate: () => result } }).decode(Buffer.from("1"))).toBe(1);
});

test("instanceof accepts the errors of another copy of the client, but a subclass only its own", () => {
  class OwnError extends InputError {}
  const ofOtherCopy = { [Symbol.for("quorate.InputError")]: true };
  const values: unknown[] = [ofOtherCopy, new InputError("a"), new OwnError("a"), new Error("a"), null, "a"];
  expect(values.map((value) => value instanceof InputError)).toEqual([true, true, true, false, false, false]);
  expect(values.map((value) => value instanceof OwnError)).toEqual([false, false, true, false, false, false]);
  expect([new CompactedError(1) instanceof KvError, new KvError("compacted") instanceof CompactedError]).toEqual([
    true,
    false,
  ]);
  expect(Reflect.get(new InputError("a"), Symbol.for("quorate.InputError"))).toBe(true);
});
