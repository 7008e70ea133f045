import {
  AuthMethods,
  decodeTrafficResponse,
  encodeAuthenticateRequest,
  encodePutRequest,
  encodeRangeRequest,
  encodeTrafficRequest,
  encodeTxnRequest,
  KVMethods,
  TrafficMethods,
} from "@quorate/api";
import { textOfBytes, utf8Encode } from "@quorate/base";
import { clientOf } from "@quorate/calls";
import { expect, test } from "vitest";
import { ServedMember } from "../testing/served-member.ts";
import { requestContentOf, firstKeyOf } from "./request-content.ts";
import { prefixesOf, TrafficSample } from "./sample.ts";

const key = utf8Encode("a\n");
const value = utf8Encode("secret");
const requestPut = { key, value };

test.each([
  ["a put", KVMethods.put, encodePutRequest(requestPut), 1, 'key:"a\\n" value_size:6'],
  ["a malformed put", KVMethods.put, encodePutRequest(requestPut).subarray(0, 8), 1, 'key:"a\\n"'],
  [
    "a range",
    KVMethods.range,
    encodeRangeRequest({ key, rangeEnd: Uint8Array.of(255), limit: 5 }),
    0,
    'key:"a\\n" range_end:"\\xff" limit:5',
  ],
  [
    "a transaction",
    KVMethods.txn,
    encodeTxnRequest({ compare: [{ key, value }], failure: [{ requestTxn: { success: [{ requestPut }] } }] }),
    1,
    'compare:<key:"a\\n"> failure:<request_txn:<success:<request_put:<key:"a\\n" value_size:6>>>>',
  ],
])("the content of %s has its keys, but no value", (_, path, request, count, text) => {
  expect(requestContentOf(path, request)).toEqual({ count, text, bytes: request.length });
  expect([...firstKeyOf(path, request)]).toEqual([...key]);
});

test("the content of a login shows nothing, and that of a large transaction is short", () => {
  const login = encodeAuthenticateRequest({ name: "a", password: "secret" });
  expect(requestContentOf(AuthMethods.authenticate, login)).toEqual({ count: -1, bytes: -1, text: "" });
  const success = Array.from({ length: 128 }, () => ({ requestPut: { key: utf8Encode("k".repeat(5000)) } }));
  const { count, text } = requestContentOf(KVMethods.txn, encodeTxnRequest({ success }));
  expect([count, text.length < 2500, text.at(-1)]).toEqual([128, true, "…"]);
});

test.each([
  ["user ä", { commonName: "app" }, "\xc3\xa4"],
  ["certificate app", { commonName: "app" }, ""],
  ["certificate json", { shownName: "json" }, ""],
  ["::1", { commonName: "" }, ""],
  ["a local socket", { address: "" }, ""],
])("a client is named %s", (name, peer, user) => {
  expect(clientOf({ address: "::1", port: 5, ...peer }, user)).toBe(name);
});

test.each([
  ["", []],
  ["flat", ["flat"]],
  ["a/b", ["a/", "a/b"]],
  ["/a/b/c/d", ["/a/", "/a/b/", "/a/b/c/"]],
])("the key %j counts for %j", (text, prefixes) => {
  expect(prefixesOf(text)).toEqual(prefixes);
});

test("a sample finds a heavy client and its prefix that come after thousands of others", () => {
  const sample = new TrafficSample();
  for (let i = 0; i < 10_000; i++) {
    const name = i >= 5000 && i % 10 === 0 ? "heavy" : String(i);
    sample.addClient(name, { calls: 1 });
    sample.addKey(`${name}/${i}`, { calls: 1 });
  }
  const { total, clients, prefixes } = sample.toResponse();
  expect(total?.calls).toBe(10_000);
  const summaries = [clients, prefixes].map((rows) => [rows.length, textOfBytes(rows[0].name), rows[0].calls]);
  expect(summaries).toEqual([
    [100, "heavy", 500],
    [100, "heavy/", 500],
  ]);
});

test("a member limits its samples, and stops counting when they end, are cancelled, or the server stops", async () => {
  const served = await ServedMember.start();
  const { samples } = served.metrics.calls.traffic;
  const begin = (durationMs: number) => served.begin(TrafficMethods.sample, encodeTrafficRequest({ durationMs }));
  for (const wrong of [0, 60_001]) await expect(served.answerTo(begin(wrong))).rejects.toThrow("from 1 to 60000");
  const [short, cancelled, long] = [begin(100), ...Array.from({ length: 7 }, () => begin(60_000))];
  await expect(served.answerTo(begin(1))).rejects.toThrow("too many requests");
  cancelled.cancel();
  expect(decodeTrafficResponse(await served.answerTo(short)).header?.memberId).toBe(served.member.id);
  expect(samples.size).toBe(6);
  served.streams.close();
  await expect(served.answerTo(long)).rejects.toThrow("stopped");
  expect(samples.size).toBe(0);
});
