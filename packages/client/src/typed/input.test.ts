import { Certificates } from "@quorate/platform/testing";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { z } from "zod";
import { bytes, connect, InputError, InvalidValueError, json, text } from "../index.ts";

// Nothing is sent: each call fails before.
const etcd = connect({ endpoints: "unix:none" });
const [keys, all] = [etcd.keyspace("k/"), etcd.keyspace("")];
const wrong = (value: unknown): never => value as never;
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
    for (const name of ["one", "two"]) files.authority(name);
    const [cert, key] = [files.read("one.pem"), files.read("one.key")];
    const tls = {
      ca: Buffer.from(`\ufeff${cert}`, "utf16le"),
      cert: cert.replaceAll("\n", "\\n"),
      key: key.replaceAll("\n", "\r\n"),
    };
    expect(connect({ tls }).client.isClosed).toBe(false);
    expect(() => connect({ tls: { cert, key: files.read("two.key") } })).toThrow(
      "does not belong to the first certificate",
    );
    expect(() => connect({ tls: { cert, key: cert } })).toThrow("no unencrypted private key");
  } finally {
    files.remove();
  }
});
