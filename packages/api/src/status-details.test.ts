import { expect, test } from "vitest";
import { KvError } from "./errors.ts";
import { decodeStatusDetails, encodeStatusDetails } from "./status-details.ts";

test("an explanation is encoded as LocalizedMessage in a google.rpc.Status, byte for byte", () => {
  const typeUrl = Buffer.from("type.googleapis.com/google.rpc.LocalizedMessage").toString("hex");
  const any = `0a2f${typeUrl}12070a02656e120178`;
  expect(Buffer.from(encodeStatusDetails(9, "m", { explanation: "x" })).toString("hex")).toBe(`080912016d1a3a${any}`);
});

test("reason and details are encoded as ErrorInfo in a google.rpc.Status, byte for byte", () => {
  const hex = (text: string): string => Buffer.from(text).toString("hex");
  const info = `0a09${hex("NO_QUORUM")}1207${hex("quorate")}1a060a01611201311a060a0162120132`;
  const any = `0a28${hex("type.googleapis.com/google.rpc.ErrorInfo")}1224${info}`;
  const encoded = encodeStatusDetails(9, "m", { reason: "NO_QUORUM", details: { a: "1", b: "2" } });
  expect(Buffer.from(encoded).toString("hex")).toBe(`080912016d1a50${any}`);
});

test("explanation, reason and details of an error survive encoding and decoding", () => {
  const explained = { explanation: "start «m2»", reason: "NO_QUORUM", details: { missing: "mü,m3", e: "" } } as const;
  const error = new KvError("timeout", explained);
  expect(decodeStatusDetails(encodeStatusDetails(error.status, error.message, error))).toEqual(explained);
});

test("the default reason of an error is its code in upper snake case", () => {
  expect(new KvError("leaseTtlTooLarge")).toMatchObject({ reason: "LEASE_TTL_TOO_LARGE", details: {} });
});
