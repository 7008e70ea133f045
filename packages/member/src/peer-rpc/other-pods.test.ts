import { expect, test } from "vitest";
import { isOfOtherService, isOtherPod } from "./other-pods.ts";

const urlOf = (host) => `http://${host}:2380`;
const reportsOf = (host, peerUrls = [urlOf(host)]) => [
  { kind: "waiting", peerUrls },
  { kind: "member", handshake: { peerUrls } },
  { kind: "etcd", members: [{ peerUrls }] },
];

test.each([
  ["q-0.q.a.svc", "q-0.q.a.svc.cluster.local", false],
  ["q-0.q.a.svc", "q-0.q", false],
  ["10.0.0.1", "q-0.q.a.svc", false],
  ["q-0.q.a.svc", "q-1.q.a.svc", true],
  ["q-0.q.a.svc", "q-0.q.b.svc", true],
])("an answer at %s from %s is that of another pod: %s", (asked, host, expected) => {
  for (const report of reportsOf(host)) expect(isOtherPod(urlOf(asked), report)).toBe(expected);
});

test.each([
  [["q.a.svc"], "q-1.q.a.svc", false],
  [["q.a.svc"], "10.0.0.1", false],
  [["q.a.svc", "q.b.svc"], "q-1.q.b.svc", false],
  [["q.a.svc"], "q-1.q.b.svc", true],
  [["q.a.svc"], "other-1.other.a.svc", true],
])("for a pod of q.a.svc with the seed peers %j, %s is of another Service: %s", (hosts, host, expected) => {
  for (const report of reportsOf(host)) expect(isOfOtherService([urlOf("q-0.q.a.svc")], hosts, report)).toBe(expected);
});
