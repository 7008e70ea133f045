import { utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { ctlAdvice, keyArguments } from "./advice.ts";
import { errorTable, KvError, type KvErrorCode } from "./errors.ts";
import { refusalDetails } from "./refusal-details.ts";
import { decodeStatusDetails } from "./status-details.ts";
import { ownUserAgent } from "./user-agent.ts";

function sent(error: KvError, userAgent = ownUserAgent): Uint8Array {
  return refusalDetails(userAgent, error.status, error)?.statusDetails ?? new Uint8Array();
}

test("each error code is sent with at least one sentence and with its reason", () => {
  for (const code of Object.keys(errorTable) as KvErrorCode[]) {
    const error = new KvError(code);
    expect({ code, ...decodeStatusDetails(sent(error)) }).toEqual({
      code,
      explanation: expect.stringMatching(/^[A-Z]\S*( \S+){4,}\.$/) as unknown,
      reason: error.reason,
      details: {},
    });
  }
});

test("the default explanation of an error is encoded only once", () => {
  expect(sent(new KvError("leaseNotFound"))).toBe(sent(new KvError("leaseNotFound")));
});

test("a learner's refusal has no details for gRPC for Go, because etcd's client compares the whole status", () => {
  const error = new KvError("notSupportedForLearner");
  expect(sent(error, "grpc-go/1.71.1")).toHaveLength(0);
  expect(decodeStatusDetails(sent(error, "grpc-node-js/1.13.0")).reason).toBe("NOT_SUPPORTED_FOR_LEARNER");
  expect(decodeStatusDetails(sent(new KvError("noLeader"), "grpc-go/1.71.1")).reason).toBe("NO_LEADER");
});

test("the details of a huge refusal fit into trailers of 8 KiB, and keep the next step and the short values", () => {
  const explanation = `Start ${"é".repeat(50_000)}. Run this.`;
  const bytes = sent(new KvError("timeout", { explanation, details: { a: "1", long: "x".repeat(9000), z: "2" } }));
  expect((bytes.length * 4) / 3).toBeLessThan(7000);
  const received = decodeStatusDetails(bytes);
  expect(received.explanation).toMatch(/^Start é.* Run this\.$/);
  expect(received.details).toEqual({ a: "1", z: "2" });
});

test("an advised command quotes what a shell would interpret", () => {
  expect(ctlAdvice(["http://a:1", "http://[::1]:2"], "get", "it's $HOME")).toBe(
    "`quoratectl --endpoints 'http://a:1,http://[::1]:2' get 'it'\\''s $HOME'`",
  );
});

test.each(["-k", "a`b", "a\nb", "\0", "é", "k".repeat(201)])("the key %j does not appear in a command", (key) => {
  expect(keyArguments(utf8Encode(key), new Uint8Array())).toBeUndefined();
  expect(keyArguments(utf8Encode("k"), utf8Encode(key))).toBeUndefined();
});
