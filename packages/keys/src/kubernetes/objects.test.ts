import { expect, test } from "vitest";
import { hasUnknownFormat, isMarkedForDeletion, objectOf } from "./objects.ts";

const stored = (value, key = "/registry/pods/shop/web") => ({
  key: Buffer.from(key),
  value: Buffer.from(value, "latin1"),
});
const field = (number, text) =>
  String.fromCharCode(...(number < 16 ? [number * 8 + 2] : [number * 8 + 2, 1]), text.length) + text;

test.each([
  ["k8s\0\x0a\x01x\x12\x07\x0a\x05\x0a\x01n\x4a\0", true],
  ["k8s\0\x0a\x01x\x12\x07\x0a\x03\x0a\x01n\x4a\0", false],
  ["k8s\0\x12\x7f", false],
  ['{"metadata":{"deletionTimestamp":"2026-01-01T00:00:00Z"}}', true],
  ['{"metadata":{"deletionTimestamp":null}}', false],
  ['{"spec":{"deletionTimestamp":"x"}}', false],
  ['{"metadata":{"deletionTimestamp"', false],
  ['a "deletionTimestamp"', false],
])("the value %j has Kubernetes' mark for deletion: %s", (value, expected) => {
  expect(isMarkedForDeletion(stored(value))).toBe(expected);
});

test.each([
  ["/k/example.com/widgets/shop/web", true],
  ["/k/example.com/gadgets/web", true],
  ["/k/namespaces/shop", true],
  ["manifests/web.json", false],
])("JSON with a deletion mark under the key %s counts as an object: %s", (key, expected) => {
  expect(isMarkedForDeletion(stored('{"metadata":{"deletionTimestamp":"now"}}', key))).toBe(expected);
});

test("protobuf and JSON give the same kind, newest manager and node ports", () => {
  const manager = (name, seconds) => field(17, field(1, name) + field(4, `\x08${String.fromCharCode(seconds)}`));
  const content =
    field(1, manager("kubelet", 9) + manager("helm", 3)) + field(2, field(1, "\x28\x07") + field(1, "\x28\0"));
  const managedFields = [
    { manager: "kubelet", time: "2026-01-01T00:00:09Z" },
    { manager: "helm", time: "2026-01-01T00:00:03Z" },
  ];
  const json = { kind: "Service", metadata: { managedFields }, spec: { ports: [{ nodePort: 7 }, {}] } };
  for (const value of [`k8s\0${field(1, field(2, "Service"))}${field(2, content)}`, JSON.stringify(json)]) {
    const object = objectOf(stored(value));
    expect([object.kind, object.lastManager, object.texts("nodePorts")]).toEqual(["Service", "kubelet", ["7"]]);
  }
});

test.each([
  ["protobuf", `k8s\0${field(2, field(1, ""))}${field(3, "")}`, false],
  ["JSON", '{"metadata":{}}', false],
  ["an encrypted value", "k8s:enc:aescbc:v1:key:\0", false],
  ["protobuf with a content encoding", `k8s\0${field(2, "x")}${field(3, "gzip")}`, true],
  ["another prefix", "k8s:other:\0", true],
  ["CBOR", "\xd9\xd9\xf7\xa0", true],
  ["YAML", "apiVersion: v1\n", true],
])("the format of %s is judged", (_, value, isUnknown) => {
  expect(hasUnknownFormat(stored(value).value)).toBe(isUnknown);
});
